// `snapshot restore` on a blank host, with a snapshot that has no keys: its objects come back under new CAs.
import { timeText } from '../../../cluster/diagnosis';
import { etcdMembers } from '../../../cluster/observers/etcd-members';
import { noRoomForRestore } from '../../../cluster/disk-space';
import { fatal, loss, orOk, refusing, type Findings } from '../../../engine/check';
import { count, listed, stamp } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import { flattened } from '../../../engine/nested';
import { inlineShell } from '../../../engine/shell';
import { ETCD_MEMBER } from '../../../hosts/paths';
import { namesOf } from '../../../inputs/master';
import { masterHere } from '../../../inputs/own-address';
import type { Settings } from '../../../inputs/settings';
import type { Arguments, Recipe, Work } from '../../../installer';
import { apiEndpoint } from '../../../kubernetes/kubeadm/api-endpoint';
import { checks } from '../../../preflight';
import { recipe } from '../../../run/recipe';
import { isInPlace } from '../../../snapshots/attempt';
import { archivePath } from '../../../snapshots/backup';
import { savedCluster, unfinishedBareRestore } from '../../../snapshots/bare';
import { checksumOf } from '../../../snapshots/data';
import { savedTime } from '../../../snapshots/time';
import { clusterAt } from '../../../steps/shared/probe-tcp';
import { summaryOf } from '../../../steps/verify/summary';
import { unlessPast } from '../resumed-check';
import { bareSettings } from './settings';
import { bareStages, type BarePlan, type Installation } from './stages';

interface State extends BarePlan {
  readonly time: string;
  /** Why it cannot be restored here. */
  readonly faults: Findings;
}

/** The restore's recipe, and this one if `restore` has found such a snapshot. */
export function withBareSnapshots(restore: Recipe, installation: Installation): Recipe {
  const bare = recipe<string, State>({
    ...{ command: 'snapshot restore', runsOn: restore.runsOn, changes: restore.changes },
    request: ({ snapshot = '' }) => snapshot,
    settings: bareSettings,
    examine,
    checks: settings => [
      {
        id: 'source',
        title: "etcd's data",
        findings: ({ faults }) => orOk(faults, 'the snapshot is whole, and no master of it answers'),
      },
      ...checks(settings, 'install').map(one =>
        one.id === 'leftovers' ? unlessPast(one, hasRestoredData) : one,
      ),
    ],
    losses,
    plan: state => plan(installation, state),
  });
  const chosen = (args: Arguments): Recipe => (args.bareSnapshot === true ? bare : restore);
  return {
    ...restore,
    settings: (host, args, inputs) => chosen(args).settings?.(host, args, inputs) ?? { problems: [] },
    checks: (settings, others, args, shared) => chosen(args).checks(settings, others, args, shared),
    work: (settings, host, args, ...more) => chosen(args).work(settings, host, args, ...more),
  };
}

/** Until etcd has its manifest, the restored data would look like that of another etcd. */
async function hasRestoredData(host: HostReader): Promise<boolean> {
  const begun = await unfinishedBareRestore(host);
  return begun !== undefined && isInPlace(host, begun);
}

async function examine(settings: Settings, host: HostReader, path: string): Promise<State> {
  const [saved, here, begun, time] = await Promise.all([
    savedCluster(host, path),
    masterHere(host, settings),
    unfinishedBareRestore(host),
    savedTime(host, path, false),
  ]);
  const { revision } = saved;
  const id = begun?.source === path ? begun.id : stamp(new Date());
  const attempt = { id, source: path, revision, known: revision, own: ETCD_MEMBER };
  const state = { record: { settings, here, masters: [here] }, saved, attempt, time };
  if (begun === undefined || !(await isInPlace(host, begun)))
    return { ...state, faults: await faultsOf(host, state) };
  const other = fatal(
    `a restore from ${begun.source} was started here, and is not finished`,
    `Continue it: ${inlineShell`kube-el7-install snapshot restore ${begun.source}`}. Or remove it with \`kube-el7-install reset\`.`,
  );
  return { ...state, faults: begun.source === path ? [] : other };
}

async function faultsOf(
  host: HostReader,
  { record, saved, attempt: { source } }: BarePlan,
): Promise<Findings> {
  const others = saved.nodes.filter(({ isMaster, address }) => isMaster && address !== record.here.address);
  const { size = 0 } = (await host.stat(source)) ?? {};
  const [summed, room, data, running] = await Promise.all([
    checksumOf(host, record, source, size),
    noRoomForRestore(host, size, 0),
    host.stat(ETCD_MEMBER),
    Promise.all(others.map(async node => ({ ...node, what: await clusterAt(host, node.address) }))),
  ]);
  return [
    'rejected' in summed
      ? fatal(`${source} cannot be used: ${summed.rejected}`, 'Copy it again, or take another snapshot.')
      : [],
    room === undefined ? [] : refusing(room),
    data === undefined
      ? []
      : fatal(
          `${ETCD_MEMBER} has data of an etcd, which may be newer than the snapshot`,
          'Move it out of the way.',
        ),
    running.map(({ hostname, what }) =>
      what === undefined
        ? []
        : fatal(
            `${hostname} is not lost: ${what}`,
            'It has the keys. Restore or repair the cluster there, or else switch it off.',
          ),
    ),
  ];
}

function losses({ saved, attempt: { source, revision }, time }: State): Findings {
  const archive = archivePath(source);
  const keep = `If you have the .tar file of this backup, copy it to ${archive}, and run this again: the cluster then keeps its keys.`;
  const encrypted = saved.encrypted.map(key => key.replace('/registry/', ''));
  const shown = encrypted.length > 5 ? [...encrypted.slice(0, 4), `${encrypted.length - 4} more`] : encrypted;
  return [
    loss(
      `The cluster gets NEW CAs, because its keys are neither in the snapshot nor in ${archive}. All kubeconfigs and tokens become invalid, and every node must be reset and join again.`,
      keep,
    ),
    encrypted.length === 0
      ? []
      : loss(
          `The key that encrypted ${count(encrypted.length, 'object')} is lost, so these are deleted: ${listed(shown)}.`,
          keep,
        ),
    loss(
      `etcd goes back to ${source}. Lost: everything after revision ${revision} (${timeText(time)}).`,
      'No action is needed if that is your latest snapshot.',
    ),
  ];
}

function plan(installation: Installation, state: State): Work {
  const faults = flattened(state.faults);
  if (faults.length > 0) {
    const message = `The snapshot cannot be restored here: ${faults.map(one => one.message).join('; ')}.`;
    const hint = ['Nothing was changed.', ...new Set(faults.map(({ fix }) => fix))].join(' ');
    return { stages: [], refused: { code: 'recovery-refused', message, hint } };
  }
  const { settings, here } = state.record;
  const notes = notesOf(state);
  return {
    stages: bareStages(installation, state),
    observers: [etcdMembers([here])],
    notes,
    summarize: host => summaryOf(host, settings, here, notes),
  };
}

function notesOf({ record: { settings, here }, saved }: State): readonly string[] {
  const others = saved.nodes.filter(({ hostname }) => hostname !== here.hostname);
  const [masters, workers] = [others.filter(one => one.isMaster), others.filter(one => !one.isMaster)];
  const names = (nodes: typeof others): readonly string[] => nodes.map(({ hostname }) => hostname);
  const vip = settings.vip === undefined ? ['--vip', 'ADDRESS'] : [];
  return [
    `The cluster has new CAs, and its API is at ${apiEndpoint(settings, here)}. Replace all kubeconfigs, and the tokens of service accounts that are used outside the cluster.`,
    workers.length === 0
      ? []
      : `${namesOf(workers)} must join again. On each, run \`kube-el7-install reset\`, which stops its pods. Then run here: ${inlineShell`kube-el7-install nodes add ${names(workers)}`}. The nodes keep their labels and taints.`,
    masters.length === 0
      ? []
      : `The nodes of the masters ${namesOf(masters)} are deleted. To have several masters again, run with new hosts: ${inlineShell`kube-el7-install masters add ${[...names(masters), '--ssh', ...vip]}`}.`,
    saved.encrypted.length === 0
      ? []
      : 'Create the Secrets again that were encrypted. Pods that mount one wait until then.',
    saved.isOurs
      ? []
      : "This installer manages the cluster from now on. The control plane has this installer's flags, not those of kubeadm's earlier configuration.",
  ].flat();
}
