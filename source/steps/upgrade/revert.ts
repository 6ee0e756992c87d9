import { posix } from 'node:path';
import { etcdRequest } from '../../cluster/access';
import { readRecord, recordOf } from '../../cluster/record/record';
import { fatal, type Finding } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { parseObject, text } from '../../engine/json';
import { stageSequence, sequence } from '../../engine/schedule';
import type { Step, Stage } from '../../engine/step';
import { listed, stamp } from '../../engine/format';
import { BUNDLE, BUNDLE_REGISTRY, KUBELET_CONFIG, SNAPSHOTS } from '../../hosts/paths';
import { tagOf } from '../../inputs/images';
import { namesOf, type Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import type { Recipe, Work } from '../../installer';
import { kubeletVersionOf } from '../../kubernetes/masters/node';
import { runtimeOf } from '../../runtime';
import { packages } from '../node/packages';
import { compareVersions, latestVersion } from '../../versions/table';
import { registryOf } from '../node/runtime';
import { summarize } from '../verify/summary';
import { verifiedSnapshots } from '../etcd/snapshot';
import { unfinishedAttempt } from '../../snapshots/attempt';
import { examineRestore, planRestore } from '../restore/planner';
import type { RollBackRequest } from '../restore/request';
import { lostMasters } from './lost-masters';
import { packageSourcesOn } from '../../packages/sources';
import { isKeptLate, readKept, replacedIn, restoreHere } from './backup';
import { nodesOf } from './api';
import { revertsKubelet, type Upgrade } from './upgrade';
import { settingsAt } from '../../inputs/settings-at';
import { inlineShell } from '../../engine/shell';
import { removeSource } from '../node/package-sources';
import { takeLease } from '../shared/lease';
import { pullImages } from '../node/pull-images';
import { awaitMasters, restoreKubelet } from './node';
import { restoreObjects } from './restore-objects';
import { sharedStages } from './shared-stages';

/** The rollback of an unfinished upgrade; `since` is when the upgrade started. */
interface Back {
  readonly back: Upgrade;
  readonly since: string;
}

/** How to revert an upgrade; or why that is not possible, and what to do instead. */
export async function wayBack(host: HostReader): Promise<Back | Finding> {
  const [record, kept] = await Promise.all([readRecord(host), readKept(host)]);
  // The copies are removed once the cluster has recorded the new version.
  if (record === undefined || kept?.from !== record.settings.kubeVersion) {
    return fatal(
      'the last run here upgraded the cluster, which cannot be reverted: the new version is recorded, or the upgrade was started on another master',
      'If the upgrade is not complete, run it again: it continues. To revert it, run undo where it was started.',
    );
  }
  const { from, to, since, attempted = to } = kept;
  const complete = `Complete it: \`kube-el7-install upgrade ${to}\``;
  const settings: Settings = { ...record.settings, images: { ...record.settings.images, ...kept.images } };
  const before = settingsAt(settings, to);
  const etcd = tagOf(settings.images.etcd);
  const format = await etcdFormat(host, record.masters);
  if (format === undefined && before.images.etcd !== settings.images.etcd) {
    return fatal(
      `no member of etcd answers, so it is not known whether etcd ${etcd} can read their data`,
      'Run kube-el7-install doctor, and repair etcd first.',
    );
  }
  if (format !== undefined && compareVersions(format, releaseOf(etcd)) > 0) {
    return fatal(
      `all members of etcd have been upgraded: their data has the format of ${format}, which etcd ${etcd} cannot read`,
      complete,
    );
  }
  const registry = await registryOf(host, settings.registry, runtimeOf(settings));
  // The record does not have it; yum must not look elsewhere for the older packages.
  const yum = registry.address === BUNDLE_REGISTRY ? { yumRepository: `file://${BUNDLE}/rpms` } : {};
  const back: Upgrade = {
    ...record,
    before,
    settings: { ...settings, registry, ...yum, packageSources: await packageSourcesOn(host) },
    isBack: true,
    attempted,
  };
  const newer = (await nodesOf(host, record))
    .filter(node => compareVersions(releaseOf(kubeletVersionOf(node)), releaseOf(from)) > 0)
    .map(({ metadata }) => metadata.name);
  const isOnlyHere = newer.length === 1 && newer[0] === record.here.hostname;
  if (newer.length === 0 || (isOnlyHere && revertsKubelet(back, await lostMasters(host, back))))
    return { since, back };
  return fatal(
    `${listed(newer)}: the kubelet is newer than ${from}, and does not work with an older apiserver`,
    complete,
  );
}

/** "3.5" of "3.5.6-0" */
function releaseOf(version: string): string {
  return /^v?(\d+\.\d+)/.exec(version)?.[1] ?? '0';
}

/**
 * The cluster version of etcd: the minor version that all members have reached; undefined if none answers.
 * An older etcd cannot use their data (etcd documentation, "Upgrade etcd from 3.4 to 3.5").
 */
async function etcdFormat(host: HostReader, masters: readonly Master[]): Promise<string | undefined> {
  const answers = await Promise.all(
    masters.map(({ address }) => host.request(etcdRequest(address, '/version', { port: 'clients' }))),
  );
  const found = answers.flatMap(answer =>
    'body' in answer ? text(parseObject(answer.body)?.['etcdcluster']) : [],
  );
  return latestVersion(...found.filter(version => version !== '').map(releaseOf));
}

export const ROLLING_BACK = fatal(
  "the masters are reverted, but the rollback of etcd's data is incomplete",
  'Continue it: `kube-el7-install undo --roll-back-data`',
);

export const NO_SNAPSHOT = {
  code: 'no-snapshot',
  message: `The snapshot from before the upgrade is not in ${SNAPSHOTS} on this host.`,
  hint: 'Run undo without --roll-back-data. If you have a copy, then run: `kube-el7-install snapshot restore FILE --roll-back-data`',
} as const;

export const REVERTED = `the control plane's manifests, ${KUBELET_CONFIG} on this host, CoreDNS, kube-proxy, and the ConfigMaps of kubeadm and the kubelet`;

const STARTED_ELSEWHERE =
  "The upgrade was started on another master. CoreDNS, kube-proxy and kubeadm's configuration are reverted only by undo on that master.";

const EARLIER_BUNDLE =
  'Each host pulls from its own bundle. Before you continue, unpack the earlier one on all other masters and workers: `kube-el7-install bundle unpack FILE`';

/**
 * Plans the rollback. `end` gives the last steps for an upgrade that started at the given time.
 * `withData` also restores etcd from the snapshot taken before the upgrade.
 */
export async function backWork(
  host: HostReader,
  end: (since: string) => readonly Step[],
  withData = false,
): ReturnType<Recipe['work']> {
  const continued = await rollingBack(host);
  if (continued !== undefined) {
    if (!withData) return { stages: [], notes: [`${ROLLING_BACK.message}. ${ROLLING_BACK.fix ?? ''}`] };
    return withRollBack(host, { stages: [] }, end(continued.since));
  }
  const found = await wayBack(host);
  if (!('back' in found)) return { stages: [], notes: [found.message] };
  const { back, since } = found;
  const { before, settings } = back;
  const [lost, saved] = await Promise.all([lostMasters(host, back), snapshotBefore(host)]);
  const reverts = `Reverts the masters from Kubernetes ${before.kubeVersion} to ${settings.kubeVersion}. This also reverts later edits of ${REVERTED}. Copies are kept in ${replacedIn(since)}.`;
  const bundled = settings.registry.address === BUNDLE_REGISTRY ? [EARLIER_BUNDLE] : [];
  if (withData) {
    const first = { stages: backStages(back, lost, []), notes: [reverts, ...bundled] };
    return withRollBack(host, first, end(since));
  }
  const elsewhere = (await isKeptLate(host, settings.kubeVersion)) ? [STARTED_ELSEWHERE] : [];
  const data =
    saved === undefined
      ? elsewhere
      : [
          `To revert etcd's data too, and lose everything that was written since the upgrade began, run this afterwards: ${inlineShell`kube-el7-install snapshot restore ${posix.basename(saved.snapshotPath)} --roll-back-data`}`,
        ];
  const keepsEtcd = lost.length > 0 && before.images.etcd !== settings.images.etcd;
  const left = keepsEtcd
    ? [
        `If etcd was upgraded on some masters, it is not reverted there: no member may stop while the state of ${namesOf(lost)} is not known.`,
        ...data,
      ]
    : data;
  return {
    stages: backStages(back, lost, end(since)),
    summarize: async () => ({ ...(await summarize(host, settings, back.here)), notes: left }),
    notes: [`${reverts} Your other objects stay as they are now.`, ...bundled, ...left],
  };
}

/** The upgrade counts as reverted only at the end, so that the same command continues an interrupted run. */
async function withRollBack(host: HostReader, first: Work, end: readonly Step[]): Promise<Work> {
  const target = await snapshotBefore(host);
  if (target === undefined)
    return { stages: [], refused: NO_SNAPSHOT, notes: [`${NO_SNAPSHOT.message} ${NO_SNAPSHOT.hint}`] };
  const data = planRestore(await examineRestore(host, await recordOf(host), target));
  if (data.refused !== undefined) return data;
  // The rollback ends the lease.
  const leased = first.stages.map(one => ({
    ...one,
    steps: one.steps.filter(({ id }) => id !== 'lease-end'),
  }));
  return {
    ...data,
    stages: stageSequence(...leased, ...data.stages, { id: 'end', title: 'End', steps: end }),
    notes: [...(data.notes ?? []), ...(first.notes ?? [])],
  };
}

/** The snapshot from before the unfinished upgrade. A run that continued it may have saved a later one, with parts of the new version. */
export async function snapshotBefore(host: HostReader): Promise<RollBackRequest | undefined> {
  const [kept, attempt] = await Promise.all([readKept(host), unfinishedAttempt(host)]);
  if (kept === undefined) return undefined;
  const reverted = kept.attempted ?? kept.to;
  if (attempt?.rollsBack === 'undo') return { kind: 'roll-back', snapshotPath: attempt.source, reverted };
  if (await isKeptLate(host, kept.from)) return undefined;
  const began = stamp(new Date(kept.since));
  const name = verifiedSnapshots((await host.list(SNAPSHOTS)) ?? [])
    .filter(one => one.endsWith(`-before-upgrade-${kept.to}`))
    .filter(one => one.slice(0, began.length) <= began)
    .at(-1);
  return name === undefined
    ? undefined
    : { kind: 'roll-back', snapshotPath: `${SNAPSHOTS}/${name}.db`, reverted };
}

/** An interrupted run that had reverted the masters, and had begun with etcd's data. */
export async function rollingBack(host: HostReader) {
  return (await unfinishedAttempt(host))?.rollsBack === 'undo' ? readKept(host) : undefined;
}

/** Reverts an upgrade that the cluster has not recorded yet. Restores this host first, then updates the others as in an upgrade. */
export function backStages(back: Upgrade, lost: readonly Master[], end: readonly Step[]): readonly Stage[] {
  const { here, settings } = back;
  const [masters, etcd, network, verify] = sharedStages(back, lost);
  return stageSequence(
    {
      id: 'here',
      title: `Restore ${here.hostname}`,
      steps: sequence(
        pullImages('control-plane', `the images of ${settings.kubeVersion}`, settings),
        restoreHere(back),
        takeLease(back, 'undo'),
        restoreObjects(back),
        packages(settings),
        removeSource(settings, back.attempted ?? back.before.kubeVersion),
      ),
    },
    masters,
    etcd,
    network,
    {
      id: 'nodes',
      title: 'Restore the kubelet',
      steps: revertsKubelet(back, lost)
        ? sequence(
            settings.others.length < 2 ? [] : awaitMasters(settings.others, here),
            restoreKubelet(back),
          )
        : [],
    },
    verify,
    { id: 'end', title: 'End', steps: end },
  );
}
