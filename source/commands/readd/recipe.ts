import { apiAccess } from '../../cluster/access';
import { OWN, type Diagnosis } from '../../cluster/diagnosis';
import { etcdMembers } from '../../cluster/observers/etcd-members';
import { masters } from '../../cluster/observers/masters';
import { recordedSettings, readRecord, recordOf, type ClusterRecord } from '../../cluster/record/record';
import { withNetworkNotes } from '../../cluster/network/network-faults';
import { caution } from '../../engine/check';
import type { Summary } from '../../engine/event';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { sequence, stageSequence } from '../../engine/schedule';
import { present, readText } from '../../hosts/ask';
import { KEPT_PROGRAM, LAUNCHER, RENEWAL_TIMER } from '../../hosts/paths';
import type { Loaded } from '../../inputs/load';
import type { Settings } from '../../inputs/settings';
import type { Arguments, Work, Recipe } from '../../installer';
import { kindsOf, quorumOf, quorumText } from '../../kubernetes/etcd/cluster';
import { askNodes } from '../../kubernetes/masters/node';
import { otherRun } from '../../preflight/other-run';
import { isLauncher, keepProgram, renewalTimer } from '../../steps/renewal/automatic-renewal';
import { summaryOf } from '../../steps/verify/summary';
import { restoreStages } from '../../steps/restore/stages';
import { unfinishedAttempt, attemptFor } from '../../snapshots/attempt';
import { keysFor } from '../../snapshots/encryption';
import { defragCheck } from '../../steps/etcd/maintenance';
import { laterNodesNotes } from '../../steps/restore/later-nodes';
import { ageNotes } from '../../snapshots/snapshot-age';
import { masterNamed, savedMasters } from '../../snapshots/snapshot-masters';
import { findSources } from '../../snapshots/sources';
import { giveUpStages } from '../../steps/restore/give-up';
import { restoreNotes } from '../../steps/restore/start';
import { settled, sourceOf, verdictCheck } from './check';
import { keepalivedRestarts } from '../../preflight/keepalived';
import { examine } from '../../diagnosis/examine';
import { clearStages, readdStages } from '../../steps/masters';
import { type Readd, readdOf, withHolder } from '../../steps/masters/replacement';

/**
 * Determines the work of readd-member on this cluster. If all members are healthy, only the end remains:
 * whatever an interrupted run has left to do, and the verification.
 */
export async function recoveryWork(host: HostReader, args: Arguments): Promise<Work> {
  const [record, diagnosis] = await Promise.all([
    readRecord(host),
    args.planOnly ? examine(host, args.snapshot, args.words) : settled(host, args),
  ]);
  if (record === undefined || diagnosis === undefined) return refusal();
  const givesUp =
    diagnosis.verdict === 'give-up' ? args.acceptDataLoss !== true : args.giveUpRestore === true;
  if (givesUp) return giveUpWork(host, record, diagnosis);
  if (diagnosis.verdict === 'quorum-lost')
    return restoreWork(host, record, diagnosis, args, await copiedHost(host));
  if (!['readd', 'whole'].includes(diagnosis.verdict)) return refusal(diagnosis);
  // The selected masters need no repair; the others are not changed.
  if (diagnosis.verdict === 'whole' && !diagnosis.members.every(({ condition }) => condition === 'well'))
    return { stages: [], notes: [diagnosis.summary] };
  const readd = await withHolder(host, readdOf(record, diagnosis));
  const observers = [
    etcdMembers([readd.here, ...readd.settings.others]),
    masters(readd.settings, readd.here),
  ];
  const { summary, postponed } = diagnosis;
  const quorum = `Quorum: ${diagnosis.quorum.join('; ')}.`;
  if (postponed !== undefined) {
    return {
      stages: stageSequence(...clearStages(readd)),
      observers,
      summarize: () => summaryOf(host, readd.settings, readd.here, [clearedText(readd), postponed, quorum]),
      notes: [summary, quorum, postponed],
    };
  }
  return {
    stages: readdStages(readd),
    observers,
    summarize: () =>
      withNetworkNotes(host, readd, summaryOf(host, readd.settings, readd.here, backNotes(readd, diagnosis))),
    notes: [summary, quorum],
  };
}

/** A run comes after successful checks, so the state has changed since then. A plan may come without them. */
function refusal(diagnosis?: Pick<Diagnosis, 'summary' | 'hint'>): Work {
  const summary = diagnosis?.summary ?? 'this host has no record of a cluster any more.';
  const refused: FailureReport = {
    code: 'recovery-refused',
    message: `The state of etcd's members has changed since the checks: ${summary}`,
    hint: `${diagnosis?.hint ?? ''} Nothing was changed. Run the same command again.`.trim(),
  };
  return { stages: [], refused, notes: [summary] };
}

/** Restores what an aborted restore has hidden. */
async function giveUpWork(host: HostReader, record: ClusterRecord, diagnosis: Diagnosis): Promise<Work> {
  const attempt = await unfinishedAttempt(host);
  if (attempt === undefined || diagnosis.mayGiveUp !== true) return refusal(diagnosis);
  const { settings, here } = record;
  return {
    stages: giveUpStages(record, attempt),
    observers: [etcdMembers([here, ...settings.others])],
    summarize: () => summaryOf(host, settings, here, [GIVEN_UP]),
    notes: [diagnosis.summary],
  };
}

const GIVEN_UP =
  'The restore was aborted: etcd here has its previous data. Check its members again: `kube-el7-install readd-member --plan`.';

/** A host that replaces a lost master, and so has none of its timers. */
interface NewHost {
  /** Whether it is to renew certificates automatically. The other masters get the program for that from it. */
  readonly renews: boolean;
}

/**
 * A new host with copies of a master's directories has the kept program, but not its launcher.
 * After an interrupted restore, it may have only the timer.
 */
async function copiedHost(host: HostReader): Promise<NewHost | undefined> {
  const found = await present(host, [KEPT_PROGRAM, RENEWAL_TIMER, LAUNCHER]);
  // npm may have put a command of that name there.
  const isNew = found.includes(RENEWAL_TIMER)
    ? !found.includes(LAUNCHER)
    : found.includes(KEPT_PROGRAM) && !isLauncher(await readText(host, LAUNCHER));
  return isNew ? { renews: true } : undefined;
}

const NO_SCHEDULES =
  'Schedules for snapshots and `doctor` were lost with the hosts. If you had them, set them up again: `kube-el7-install snapshot schedule`, `kube-el7-install doctor --install-timer`.';

/** Restores the cluster from one of the sources; nothing if that was not confirmed. */
export async function restoreWork(
  host: HostReader,
  record: ClusterRecord,
  diagnosis: Pick<Diagnosis, 'summary' | 'hint' | 'sources'>,
  args: Arguments,
  newHost?: NewHost,
): Promise<Work> {
  const source = sourceOf(diagnosis, args);
  if (source === undefined || args.acceptDataLoss !== true) return refusal(diagnosis);
  const { settings, here } = record;
  const { missing, notes: aboutKeys = [] } = source.id === OWN ? {} : await keysFor(host, record, source.id);
  if (missing !== undefined) {
    const hint = 'Add that key to the end of `keys` in that file again, or choose a later snapshot.';
    return {
      stages: [],
      refused: { code: 'restore-key-missing', message: `${source.id} ${missing}.`, hint },
    };
  }
  const { masters: saved = [], notes: aboutMasters = [] } =
    source.id === OWN || newHost !== undefined ? {} : await savedMasters(host, record, source.id);
  const earlier = masterNamed(saved, here.hostname)?.address ?? here.address;
  // The DaemonSet would not accept the node as that master.
  if (earlier !== here.address) {
    const message = `In ${source.id}, ${here.hostname} has the address ${earlier}, but this host has ${here.address}.`;
    const hint = `Choose a later snapshot. Or restore this one on a prepared host that has the name ${here.hostname} and the address ${earlier}.`;
    return { stages: [], refused: { code: 'restore-other-address', message, hint } };
  }
  const aboutAge = source.id === OWN ? [] : await ageNotes(host, record, source.id);
  const { known, estimated } = await findSources(host, record, source.id, { chosen: true });
  const attempt = {
    ...(await attemptFor(host, source, known)),
    ...(aboutAge.length === 0 ? {} : { ageNotes: [...aboutAge] }),
    ...(aboutMasters.length === 0 ? {} : { masterNotes: [...aboutMasters] }),
  };
  const lost = settings.others.map(({ hostname }) => hostname).join(', ');
  // A lost master learns of the restore through the load balancer, which could lead it to the old cluster.
  const aboutTargets =
    lost !== '' && settings.vip?.carrier === 'load-balancer'
      ? [
          `Take ${lost} out of the load balancer's targets now: it could send clients to the old cluster. Add each again after \`kube-el7-install readd-member\` has brought it back.`,
        ]
      : [];
  const after = [
    `etcd has one voter, ${here.hostname}.`,
    source.loss,
    ...aboutAge,
    ...aboutTargets,
    ...(lost === ''
      ? []
      : [
          `${lost} must not come back with their old disks. Replace each with a newly installed host: run \`kube-el7-install prepare\` there, then the command that \`kube-el7-install join-command\` prints here, then \`kube-el7-install readd-member\` here.`,
        ]),
    ...aboutMasters,
    ...restoreNotes(attempt, estimated),
    ...(newHost?.renews === true
      ? [`${here.hostname} renews the cluster's certificates automatically.`]
      : []),
    ...(newHost === undefined ? [] : [NO_SCHEDULES]),
    ...laterNodesNotes(source),
  ];
  // First, because no run follows a finished restore. The command is written last: without it, this is done again.
  const renewal = {
    id: 'renewal',
    title: 'Automatic renewal of certificates',
    steps:
      newHost?.renews === true
        ? sequence(renewalTimer({ ...settings, renewsCertificates: true }), keepProgram())
        : [],
  };
  return {
    stages: stageSequence(renewal, ...restoreStages(record, source, { attempt })),
    observers: [etcdMembers([here, ...settings.others])],
    summarize: async () => withLostMasters(await summaryOf(host, settings, here, after), settings),
    // The plan's screen shows only the first lines.
    notes: [
      ...aboutAge,
      diagnosis.summary,
      source.loss,
      ...aboutKeys,
      ...aboutTargets,
      ...aboutMasters,
      ...restoreNotes(attempt, estimated),
      ...laterNodesNotes(source),
    ],
  };
}

/** The restored data has their status from before the failure, until kube-controller-manager notices that they are gone. */
function withLostMasters(summary: Summary, { others }: Settings): Summary {
  const nodes = summary.nodes.map(node =>
    others.some(({ hostname }) => hostname === node.name) ? { ...node, status: 'Unknown' } : node,
  );
  return { ...summary, nodes };
}

function clearedText({ alarms }: Readd): string {
  return `The alarm ${kindsOf(alarms).join(', ')} is cleared: etcd accepts writes again.`;
}

/** The summary after readd-member. */
function backNotes(readd: Readd, diagnosis: Diagnosis): readonly string[] {
  const { alarms, due } = readd;
  const cleared = alarms.length === 0 ? [] : [clearedText(readd)];
  if (due.length > 0) return [...cleared, ...membersNotes(readd, diagnosis)];
  return alarms.length === 0
    ? [diagnosis.summary]
    : [...cleared, ...(diagnosis.hint === undefined ? [] : [diagnosis.hint])];
}

function membersNotes({ due, steady, away }: Readd, { members }: Diagnosis): readonly string[] {
  const names = due.map(({ master }) => master.hostname).join(', ');
  const left = members.filter(
    ({ name, role }) => away.some(({ hostname }) => hostname === name) && role !== 'none',
  );
  const well = steady.length + due.length + left.filter(({ healthy }) => healthy).length;
  const voters = steady.length + due.length + left.length;
  return [
    `${names} ${due.length === 1 ? 'is' : 'are'} back: etcd has ${voters} voters, quorum ${quorumText(voters)}, may lose ${well - quorumOf(voters)}.`,
    'An old host of the same name must not come back with its old disk: its kubelet would register as the same node.',
    'Earlier etcd data there, if any, is in /var/lib/etcd/member.before-…; delete it when it is not needed any more.',
  ];
}

/** Replaces masters whose etcd is lost. It uses the cluster's own record, without a variables file. */
export const readdRecipe: Recipe = {
  command: 'readd-member',
  settings: withoutWorkers,
  checks: (_, __, args) => [otherRun, keepalivedRestarts(caution), defragCheck(args.yes), verdictCheck(args)],
  work: (_, host, args) => recoveryWork(host, args),
};

/** A worker has nothing that this command would repair; its problem says what replaces one. */
async function withoutWorkers(host: HostReader, args: Arguments): Promise<Loaded> {
  const loaded = await recordedSettings(host, args);
  if (!('problems' in loaded)) return loaded;
  const nodes = (await askNodes(host, apiAccess((await recordOf(host)).here))) ?? [];
  const problems = loaded.problems.map(one =>
    nodes.some(({ metadata }) => metadata.name === one.value.toLowerCase())
      ? { ...one, wrong: 'is a worker, which has no etcd member', right: NEW_WORKER }
      : one,
  );
  return { problems };
}

const NEW_WORKER =
  'a master. To replace a worker, run `kube-el7-install prepare` on its new host, and then the command that `kube-el7-install join-command` prints here';
