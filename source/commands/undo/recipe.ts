import { nextToUndo, readUndoRuns, type Undoing } from '../../changes/undo/read';
import { apiAccess } from '../../cluster/access';
import { readMembership } from '../../cluster/etcd/membership';
import { readRecord } from '../../cluster/record/record';
import { readRole, otherText } from '../../cluster/record/role';
import { check, fatal, ok, warning, type Check, type Finding } from '../../engine/check';
import { DAY_MS } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { sequence } from '../../engine/schedule';
import { askOrFail } from '../../hosts/ask';
import { KEPT } from '../../hosts/paths';
import type { Recipe, Arguments } from '../../installer';
import { formerRuntime, runtimeOf } from '../../runtime';
import type { Runtime } from '../../runtime/runtime';
import { findKeeping } from '../../steps/teardown/kept';
import { rollBackCheck } from '../../steps/restore/roll-back';
import { upgradeBack, backWork, snapshotBefore } from '../upgrade/back';
import { forgetBefore } from '../upgrade/steps/backup';
import { undoPurpose, undoNotes, undoStages } from '.';
import { isUnderNode, nodesAmong, runtimeInUse } from './nodes';
import { markUndone } from './steps/end';
import { loadSettings, NO_INPUTS, type Loaded } from '../../inputs/load';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { rawSsh } from '../../inputs/ssh';
import { askNodes } from '../../kubernetes/masters/node';
import { root } from '../../preflight/root';

type Flags = Partial<Pick<Arguments, 'yes' | 'planOnly' | 'acceptDataLoss' | 'rollBackData'>>;

/** After this time, a cluster is probably in use, and an `undo` was meant for a later command. */
const IN_USE_AFTER_MS = DAY_MS;

/** Checks whether there is a run to revert, and whether that would break other hosts. `reached` are the hosts that --ssh reaches. */
export function undoCheck(
  reached: readonly string[],
  runtime: Runtime,
  flags: Flags = {},
  others: ReadonlyMap<string, HostReader> = new Map(),
): Check {
  const withData = flags.rollBackData === true;
  return check('undo', 'What is reverted', async host => {
    const undoing = nextToUndo(await readUndoRuns(host));
    if (undoing === undefined) {
      return fatal(
        'there is no run on this host to revert',
        'There is nothing to do. To remove this host from a cluster: `kube-el7-install reset`.',
      );
    }
    if (isUpgrade(undoing)) return upgradeBack(host, withData);
    if (withData) return NO_UPGRADE;
    const found =
      refusal(undoing, runtime) ??
      (await notOurs(host, undoing, runtime)) ??
      (await (undoing.cluster ? breaks(host, undoing, flags, runtime) : otherMasters(host, undoing)));
    if (found?.level === 'fatal') return [found, left(undoing, reached)];
    await askRpm(host, others, undoing);
    const nodes = await nodesAmong(others, host, undoing, runtime);
    return [nodes.length > 0 ? nodes : [ok(undoSummary(undoing)), found ?? []], left(undoing, reached)];
  });
}

/** Throws if packages could not be removed, which would otherwise show only after the cluster is gone. */
async function askRpm(here: HostReader, others: ReadonlyMap<string, HostReader>, { targets }: Undoing) {
  for (const { host: name, inverse } of targets) {
    const host = name === undefined ? here : others.get(name);
    if (host !== undefined && inverse.kind === 'packages') await askOrFail(host, 'rpm', ['-q', 'rpm']);
  }
}

const NO_UPGRADE = fatal(
  '--roll-back-data is for an unfinished upgrade, and the last run on this host was not an upgrade',
  'To take etcd back to a snapshot: `kube-el7-install snapshot restore SNAPSHOT --roll-back-data`.',
);

function undoSummary({ runs, targets }: Undoing): string {
  const names = runs.map(({ run, command, time }) => `${command} of ${time.slice(0, 16)}Z, run ${run}`);
  return `${names.join('; ')}: ${targets.length} items are restored, or listed as remaining`;
}

/** Runs that undo does not revert: what the last one did, and what to do instead. */
const OTHERWISE: Readonly<
  Partial<Record<string, (runtime: Runtime) => readonly [did: string, fix: string]>>
> = {
  reset: () => [
    'was a reset, which cannot be reverted: the host has left its cluster',
    `Join it again, or install again. The kept data is in ${KEPT}.`,
  ],
  'readd-member': () => [
    'replaced an etcd member, which cannot be reverted',
    'To remove a master from the cluster, run kube-el7-install reset on that master.',
  ],
  'snapshot restore': () => [
    'restored a cluster from a snapshot, which cannot be reverted: the cluster needs the files that it wrote',
    'To remove this host and the cluster: `kube-el7-install reset --accept-data-loss`.',
  ],
  'masters add': () => MASTERS_CHANGED,
  'masters remove': () => MASTERS_CHANGED,
  'runtime migrate': runtime => [
    'moved the node to another container runtime, which undo does not revert',
    `To revert it: \`kube-el7-install runtime migrate ${formerRuntime(runtime).name}\``,
  ],
  'certs renew': () => [
    'renewed certificates, which undo does not revert: all masters use the new ones, and the earlier ones expire sooner',
    'There is nothing to do. To end scheduled snapshots or checks: `kube-el7-install snapshot schedule --off`, or `kube-el7-install doctor --off`. To remove this host from its cluster: `kube-el7-install reset`.',
  ],
  'certs rotate-ca': () => [
    'replaced CAs, which cannot be reverted',
    'To continue the replacement: `kube-el7-install certs rotate-ca`.',
  ],
};
const MASTERS_CHANGED = [
  'changed the masters of the cluster, which undo does not revert',
  'To revert it: `kube-el7-install masters remove`, or `kube-el7-install masters add`.',
] as const;

/** Why runs are reverted in another way, or not at all. */
function refusal({ runs, targets, upgraded }: Undoing, runtime: Runtime): Finding | undefined {
  const [newest] = runs;
  const otherwise = OTHERWISE[newest?.command ?? '']?.(runtime);
  if (otherwise !== undefined) {
    const [did, fix] = otherwise;
    return fatal(`the last run here (${newest?.run ?? ''}) ${did}`, fix);
  }
  if (upgraded === true) {
    return fatal(
      'the upgrade has been reverted; the next run to revert would be the installation of a cluster that is in use',
      'There is nothing to do. To delete the cluster: `kube-el7-install reset`.',
    );
  }
  const mended = targets.some(
    ({ host, inverse }) => host === undefined && inverse.kind === 'cluster' && inverse.finished,
  );
  if (!mended) return undefined;
  return fatal(
    `the last run here (${newest?.run ?? ''}) repaired an existing cluster: reverting it would break the cluster again`,
    'To remove this host from its cluster: `kube-el7-install reset`.',
  );
}

/** Nodes of other tools are not removed, and their container runtime and kubelet must stay. */
async function notOurs(
  host: HostReader,
  { cluster, targets }: Undoing,
  runtime: Runtime,
): Promise<Finding | undefined> {
  const role = await readRole(host);
  if (role.maker === 'other') {
    return fatal(
      `this host is ${otherText(role)}: it now depends on what this installer changed before`,
      'First remove it with the tool that created it (kubeadm reset), then run this again. Until then, nothing is changed.',
    );
  }
  const takes = targets.some(
    ({ host: there, inverse }) => there === undefined && isUnderNode(inverse, runtime),
  );
  const used = await runtimeInUse(host, targets, runtime);
  if (used !== undefined) return used;
  if (cluster || !takes || role.kind === 'nothing' || role.kind === 'prepared') return undefined;
  const isWorker = role.kind === 'worker';
  const node = isWorker ? `, then on a master: \`kubectl delete node ${host.name}\`` : '';
  return fatal(
    `this host is a ${isWorker ? 'worker' : 'master'} of a cluster (${role.evidence[0] ?? ''}), which needs what undo would revert: ${runtime.name}, the kubelet, their settings`,
    `To remove it from its cluster, run \`kube-el7-install reset${node}\`. The packages and settings stay: undo does not revert them after a reset.`,
  );
}

/** A change of the masters is recorded only on the host where it ran. With its earlier peers, keepalived here could hold the VIP together with a new master. */
async function otherMasters(host: HostReader, { runs: [run] }: Undoing): Promise<Finding | undefined> {
  if (run?.command !== 'install') return undefined;
  const addresses = (masters: readonly Master[]) =>
    masters
      .map(({ address }) => address)
      .sort()
      .join();
  const now = (await readRecord(host))?.settings.others ?? run.others;
  if (addresses(now) === addresses(run.others)) return undefined;
  return fatal(
    `the masters have changed since the last run here (${run.run}): undo could restore files that name the earlier ones`,
    'To change a setting back, run the installer with its earlier value. To remove this host from its cluster: `kube-el7-install reset`.',
  );
}

/**
 * Refuses to delete a cluster with other hosts.
 * With --yes, nobody sees the plan, so a cluster that is in use needs --accept-data-loss, as with reset.
 */
async function breaks(
  host: HostReader,
  undoing: Undoing,
  flags: Flags,
  runtime: Runtime,
): Promise<Finding | undefined> {
  const { membership, keeping } = await resetStateOf(host, undoing);
  // An interrupted undo has already passed this check.
  if (keeping.started) return undefined;
  const { own, role, members, others } = membership;
  const masters = members === undefined ? [] : others.map(({ hostname }) => hostname);
  const nodes = (await askNodes(host, apiAccess(own)))?.map(({ metadata }) => metadata.name);
  const joined = [...new Set([...masters, ...(nodes ?? [])])].filter(name => name !== own.hostname);
  if (joined.length > 0) {
    const names = joined.join(', ');
    return fatal(
      `${names} ${joined.length === 1 ? 'has' : 'have'} joined the cluster that undo would delete`,
      `First run \`kube-el7-install reset\` on ${names}, then here: \`kubectl delete node ${joined.join(' ')}\`. Or, to remove only this host: \`kube-el7-install reset\`.`,
    );
  }
  if (nodes === undefined && role.kind === 'master') {
    return fatal(
      'the apiserver here does not answer, so it is not known whether other hosts have joined the cluster that undo would delete',
      `Start it (\`systemctl start ${runtime.name} kubelet\`) and check again. To delete the cluster in any case: \`kube-el7-install reset --accept-data-loss\`.`,
    );
  }
  if (role.kind !== 'master') return undefined;
  const deleted = (verb: string): string =>
    `the cluster on ${own.hostname} ${verb} be deleted with everything in it; its keys and a snapshot of etcd, or etcd's data, are kept in ${KEPT}`;
  const since = undoing.runs[0]?.time ?? '';
  const isUnconfirmed = flags.yes === true && flags.planOnly !== true && flags.acceptDataLoss !== true;
  return isUnconfirmed && Date.now() - Date.parse(since) > IN_USE_AFTER_MS
    ? fatal(
        `the run to revert is the installation of ${since.slice(0, 10)}: ${deleted('would')}`,
        'If that is intended, add --accept-data-loss.',
      )
    : warning(deleted('will'), 'No action is needed if that is intended.');
}

async function resetStateOf(host: HostReader, undoing: Undoing) {
  const membership = await readMembership(host);
  const options = { now: new Date(), keeps: true, membership };
  return { membership, keeping: await findKeeping(host, undoPurpose(undoing), options) };
}

function left({ targets }: Undoing, reached: readonly string[]): readonly Finding[] {
  const hosts = [...new Set(targets.flatMap(({ host }) => host ?? []))].filter(one => !reached.includes(one));
  return hosts.map(host =>
    warning(`changes on ${host} over ssh are not reverted`, 'Use --ssh to revert them too.'),
  );
}

/** Whether the latest run upgraded the cluster, which has its own way back. */
function isUpgrade({ runs }: Undoing): boolean {
  return runs[0]?.command === 'upgrade';
}

/** The programs that yum replaces. It does not sync them to disk. */
const DOWNGRADED = ['kubelet', 'kubeadm', 'kubectl'].map(name => `/usr/bin/${name}`);

/** Reverts an unfinished upgrade, with all runs that continued it. */
export async function undoUpgrade(host: HostReader, withData = false): ReturnType<Recipe['work']> {
  const upgrades = (await readUndoRuns(host)).filter(
    ({ command, undone }) => command === 'upgrade' && !undone,
  );
  return backWork(
    host,
    since => {
      const first = upgrades.findIndex(({ time }) => time <= since);
      const runs = upgrades.slice(0, Math.max(first, 0) + 1).map(({ run }) => run);
      return sequence(markUndone(runs, DOWNGRADED), forgetBefore);
    },
    withData,
  );
}

export const undoRecipe: Recipe = {
  command: 'undo',
  settings,
  checks: (settings, others, args) => [
    root,
    undoCheck(reachedBy(settings), runtimeOf(settings), args, others),
    ...(args.rollBackData === true ? [rollBackCheck(args, snapshotBefore)] : []),
  ],
  async work(settings, host, { rollBackData }) {
    const runtime = runtimeOf(settings);
    const undoing = nextToUndo(await readUndoRuns(host));
    if (undoing === undefined) return { stages: [], notes: ['There is no run on this host to revert.'] };
    if (isUpgrade(undoing)) return undoUpgrade(host, rollBackData);
    const refused = rollBackData === true ? NO_UPGRADE : refusal(undoing, runtime);
    if (refused !== undefined) {
      const message = `Nothing is reverted: ${refused.message}.`;
      return { stages: [], refused: { code: 'undo-refused', message, hint: refused.fix ?? '' } };
    }
    const resetState = undoing.cluster ? await resetStateOf(host, undoing) : undefined;
    const reached = reachedBy(settings);
    return {
      stages: await undoStages(host, settings, undoing, reached, resetState),
      notes: undoNotes(undoing, reached, resetState, runtime),
    };
  },
};

/** The site's files are not needed: the record contains the hosts. */
async function settings(host: HostReader, args: Arguments): Promise<Loaded> {
  const undoing = nextToUndo(await readUndoRuns(host));
  const ssh = args.ssh && rawSsh(args.ssh, process.cwd());
  const topology = { ...NO_INPUTS.topology, ...(ssh === undefined ? {} : { ssh }) };
  const loaded = await loadSettings({ ...NO_INPUTS, registry: 'optional', topology }, host);
  if ('problems' in loaded) return loaded;
  const named = new Map(
    (undoing?.runs ?? []).flatMap(({ others }) => others).map(other => [other.hostname, other]),
  );
  const touched = new Set(undoing?.targets.flatMap(({ host: name }) => name ?? []));
  const runs = (undoing?.runs ?? []).map(({ run, command }) => `${run} (${command})`).join(', ');
  return {
    settings: {
      ...loaded.settings,
      others: [...named.values()].filter(({ hostname }) => touched.has(hostname)),
      values: [{ name: 'run', value: runs === '' ? 'none' : runs, source: 'the latest record' }],
    },
  };
}

function reachedBy({ ssh, others }: Settings): readonly string[] {
  return ssh === undefined ? [] : others.map(({ hostname }) => hostname);
}
