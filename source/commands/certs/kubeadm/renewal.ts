// `certs renew` on a cluster that kubeadm made: each master from its own files, one at a time.
import { certificatesOn } from '../../../cluster/certificates/certificates';
import { hasQuorum, peerStates, wayOn } from '../../../cluster/certificates/peers';
import { apiserverHealthyOn } from '../../../cluster/etcd/health';
import type { ClusterRecord } from '../../../cluster/record/record';
import { isMet } from '../../../engine/condition';
import type { HostReader } from '../../../engine/host';
import { sequence, stageSequence } from '../../../engine/schedule';
import type { Stage } from '../../../engine/step';
import { namesOf, type Master } from '../../../inputs/master';
import type { Work } from '../../../installer';
import { etcdFacts } from '../../../kubernetes/etcd/version';
import { renewControlPlane, renewEnd } from '../../../steps/renewal/control-plane';
import { withSoonDue, type Renewal } from '../../../steps/renewal/due';
import { renewKubelet, renewOwn } from '../../../steps/renewal/own';
import { backInService, readingOnce } from '../../../steps/renewal/revive';
import { readNode, readWorkers, renewWorkers, type Reach } from '../../../steps/renewal/workers';
import { summaryOf } from '../../../steps/verify/summary';
import { withoutQuorum, type SshState } from '../renew/examine-ssh';
import { workerNotes } from '../renew/notes';
import { noneLeftOut } from '../renew/stages-ssh';
import { readRenewal } from '../renewal';
import { awaitServing, keepFiles, onMaster, restartStackedEtcd, saveStage, unreachedDatabase } from './steps';

export interface KubeadmRenewal {
  readonly own: Renewal;
  /** The masters that have something to renew or to finish, this one first. */
  readonly due: readonly Renewal[];
  readonly isContinued: boolean;
  /** The masters whose API is healthy. They must stay so. */
  readonly serving: readonly Master[];
  readonly database: string | undefined;
  readonly ssh: SshState | undefined;
  /** What this run leaves to the operator. */
  readonly notes: readonly string[];
}

type Selection = Pick<Renewal['choice'], 'all' | 'uses'>;

export async function examineKubeadms(
  host: HostReader,
  record: ClusterRecord,
  selection: Selection,
  reach: Reach | undefined,
): Promise<KubeadmRenewal> {
  const { here, masters, settings } = record;
  const [own, peers, database, answers] = await Promise.all([
    readRenewal(host, record, selection),
    peerStates(host, record),
    unreachedDatabase(host, record),
    Promise.all(masters.map(one => isMet(host, apiserverHealthyOn(one)))),
  ]);
  const serving = masters.filter((_, at) => answers[at]);
  const blocked = serving.length === 0 && !hasQuorum(peers);
  const others = await Promise.all(
    settings.others.flatMap(other => {
      const there = reach && readingOnce(reach(other));
      // Each master is renewed as if it were alone.
      const alone = { ...record, here: other, settings: { ...settings, others: [] } };
      return there ? [readNode(host, there, other, () => readRenewal(there, alone, selection))] : [];
    }),
  );
  const found = [own, ...others.flatMap(one => ('why' in one ? [] : [one]))];
  const leftOut = others.flatMap(one => ('why' in one ? [one] : []));
  const renewal = { ...own.renewal, blocked };
  const workers = reach && (await readWorkers(host, record, reach));
  const elsewhere = `The certificates of ${namesOf(settings.others)} are not checked: run the same command there, one master at a time, or add --ssh.`;
  return {
    ...{ own: renewal, serving, database },
    due: found
      .filter(({ started, due }) => started || due > 0)
      .map(({ renewal: one }) => ({ ...one, blocked, choice: withSoonDue(one.choice) })),
    isContinued: found.some(({ started }) => started),
    ssh: reach && {
      ...{ reach, renewal, expired: [], notes: [] },
      leftOut: { masters: leftOut, workers: workers?.leftOut ?? [] },
      refused: blocked ? await withoutQuorum(host, renewal, leftOut) : undefined,
    },
    notes: reach || peers.length === 0 ? [] : blocked ? wayOn(peers, here) : [elsewhere],
  };
}

export function planKubeadms(state: KubeadmRenewal): Work {
  const { own, ssh, notes, database, isContinued } = state;
  if (ssh?.refused !== undefined) return { stages: [], refused: ssh.refused };
  const copied = `etcd accepts no client, so its snapshot is a copy of ${database ?? ''}.`;
  return {
    stages: stageSequence(...masterStages(state), ssh === undefined ? [] : workersStage(ssh)),
    renewal: isContinued ? 'continues' : 'begins',
    notes: [...(database === undefined ? [] : [copied]), ...notes],
    summarize: async host =>
      summaryOf(host, own.settings, own.here, [
        ...notes,
        ...(ssh ? [] : await workerNotes(host, own)),
        ...(await nextNotes(host, own)),
      ]),
  };
}

/**
 * While no API answers, nothing is waited for until all masters have their files. Each renewal ends only with the run,
 * so that a run which continues it does not renew a master twice.
 */
function masterStages({ own, due, serving, database, ssh }: KubeadmRenewal): readonly Stage[] {
  if (due.length === 0) return [];
  const { here, blocked, settings } = own;
  const masters = due.map((one, at): Stage => {
    const done = due.slice(0, at + 1).map(({ here: master }) => master);
    const healthy = [
      ...done,
      ...serving.filter(({ hostname }) => done.every(other => other.hostname !== hostname)),
    ];
    const etcd = restartStackedEtcd(one.here, database === undefined ? serving : [], () =>
      Promise.resolve(one.mark),
    );
    const steps = sequence(
      ...[keepFiles(one), renewOwn(one), renewKubelet(one)],
      etcdFacts(settings).rereadsCertificates ? [] : etcd,
      renewControlPlane(one),
    );
    return {
      id: `renew-${one.here.hostname}`,
      title: `Renew ${one.here.hostname}`,
      steps: sequence(onMaster(here, one.here, steps), blocked ? [] : awaitServing(one.here, healthy)),
    };
  });
  const isBack = blocked && ssh !== undefined;
  const ends = due.map(one => {
    const end = isBack ? sequence(backInService(one), renewEnd({ ...one, blocked: false })) : [renewEnd(one)];
    return onMaster(here, one.here, end);
  });
  return [
    saveStage(own, database),
    ...masters,
    { id: 'end', title: 'Check the masters', steps: sequence(...ends) },
  ];
}

function workersStage(ssh: SshState): Stage {
  const steps = sequence(renewWorkers(ssh.renewal, ssh.reach), noneLeftOut(ssh));
  return { id: 'workers', title: 'Renew the workers', steps };
}

async function nextNotes(host: HostReader, { settings }: Renewal): Promise<readonly string[]> {
  const next = (await certificatesOn(host, new Date())).find(({ place }) => place.use === 'admin.conf');
  return [
    ...(next === undefined
      ? []
      : [
          `${next.place.path} is valid until ${next.facts.expires.toISOString().slice(0, 10)}. If it was renewed, replace your copies of it.`,
        ]),
    ...(settings.renewsCertificates
      ? []
      : [
          'To renew automatically from now on, run `kube-el7-install certs renew --install-timer` on each master.',
        ]),
  ];
}
