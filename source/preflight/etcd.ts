import { posix } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { dataFault, hasFinished } from '../cluster/etcd/data';
import { confirmedLinks, linksReport } from '../cluster/etcd/links';
import { type EtcdView, alarmReport, etcdView } from '../cluster/etcd/view';
import { answerOf, answersByName } from '../cluster/etcd/answers';
import { metricsFault } from '../cluster/record/manifest-edits';
import { readRecord } from '../cluster/record/record';
import {
  notChecked,
  fatal,
  check,
  ok,
  warning,
  type Check,
  type Findings,
  orOk,
  refusing,
} from '../engine/check';
import type { HostReader } from '../engine/host';
import { readText } from '../hosts/ask';
import { ETCD_CLUSTER_MANIFEST, ETCD_INIT_MANIFEST } from '../hosts/paths';
import { releaseOf } from '../inputs/images';
import { masterHere } from '../inputs/own-address';
import type { Settings } from '../inputs/settings';
import { allMasters } from '../kubernetes/kubeadm/api-endpoint';
import { nearlyFullText } from '../kubernetes/etcd/cluster';
import { nearlyFullFix } from '../cluster/access';
import { imageIn } from '../formats/static-pod';
import { faultIn } from '../kubernetes/etcd/version';

/** Checks the etcd to install, and the one that runs here: known bugs, alarms, and its quota. */
export function etcd(settings: Settings): Check {
  return check('etcd', 'etcd', async host => {
    const found = [await faults(host, settings), await state(host, settings)];
    return orOk(found, `${posix.basename(settings.images.etcd)}: no known bug`);
  });
}

/** For commands that restart members: the others must reach each other meanwhile. */
export const etcdLinks = check('etcd-links', 'etcd connections', async host => {
  const { masters = [] } = (await readRecord(host)) ?? {};
  if (masters.length < 3) return ok('no broken connection is reported');
  const reportOf = (view: EtcdView) => linksReport(confirmedLinks(view, masters));
  const view = await etcdView(host, masters);
  if (masters.every(one => answerOf(view, one).roundTripMs === undefined))
    return notChecked(
      "the connections between etcd's members",
      'none of them answers',
      'See `kube-el7-install doctor`.',
    );
  // A member that has just started connects to one after the other.
  const report = reportOf(view) && reportOf(await delay(1000).then(() => etcdView(host, masters)));
  return report === undefined ? ok('no broken connection is reported') : refusing(report);
});

/** A run keeps the cluster's image, and changes only that of a single master. */
async function faults(host: HostReader, { images, facts, kubeVersion }: Settings): Promise<Findings> {
  const running = await runningImage(host);
  const [wanted, runs] = [faultIn(images.etcd), faultIn(running ?? '')];
  const name = posix.basename(images.etcd);
  const instead = `Remove ETCD_IMAGE: the default is etcd ${facts.tags.etcd}, which the registry must have.`;
  return [
    releaseOf(images.etcd) === undefined
      ? notChecked(`the known bugs of ${name}`, 'its tag names no release', instead)
      : [],
    wanted === undefined || running === images.etcd ? [] : warning(`${name}: ${wanted.what}`, instead),
    runs === undefined
      ? []
      : warning(
          `etcd runs here with ${posix.basename(running ?? '')}: ${runs.what}`,
          `\`kube-el7-install upgrade ${kubeVersion}\` replaces it with etcd ${facts.tags.etcd}, and keeps the version of Kubernetes.`,
        ),
  ];
}

async function runningImage(host: HostReader): Promise<string | undefined> {
  for (const path of [ETCD_CLUSTER_MANIFEST, ETCD_INIT_MANIFEST]) {
    const image = imageIn(await readText(host, path));
    if (image !== undefined) return image;
  }
  return undefined;
}

/** Nothing if etcd was not started here. */
async function state(host: HostReader, settings: Settings): Promise<Findings> {
  if ((await runningImage(host)) === undefined && !(await hasFinished(host))) return [];
  const own = await masterHere(host, settings);
  const fault = await dataFault(host, own, settings.others);
  if (fault !== undefined) return refusing(fault);
  // A run writes the manifest of a single master again.
  const edit = settings.others.length === 0 ? undefined : await metricsFault(host);
  if (edit !== undefined) return fatal(edit.message, edit.fix);
  const all = allMasters(settings, own);
  const view = await etcdView(host, all);
  const nearly = nearlyFullText(answersByName(view, all));
  return [
    view.alarms.length === 0 ? [] : refusing(alarmReport(view, all)),
    view.alarms.length > 0 || nearly === ''
      ? []
      : warning(`etcd's quota is almost used up: ${nearly}`, nearlyFullFix(own)),
  ];
}
