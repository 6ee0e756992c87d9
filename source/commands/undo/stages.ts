import { posix } from 'node:path';
import type { Target, Undoing, UndoRun } from '../../changes/undo/read';
import type { Cluster } from '../../cluster/cluster';
import { sequence, stageSequence } from '../../engine/schedule';
import type { Stage, Step } from '../../engine/step';
import { ETCD_DATA, KEPT, KUBERNETES, PKI, STATIC_PODS } from '../../hosts/paths';
import { runtimeOf } from '../../runtime';
import { takeDown } from '../../steps/teardown/take-down';
import { closeKeptData } from '../../steps/teardown/kept';
import { awaitReverted } from './renewal';
import { type RunsToRevert, undoPurpose } from './state';
import { directories, markUndone } from './steps/end';
import { revertStep, type Loaded } from './steps/revert';
import { forgetBefore } from '../../steps/upgrade/backup';

/** Reverts runs in reverse order: first the cluster that they created, then the changes of each step. */
export function undoStages({ settings, undoing, loaded, cluster, renewed }: RunsToRevert): readonly Stage[] {
  const targets = loaded.map(({ target }) => target);
  const runs = undoing.runs.map(({ run }) => run);
  const aside = `${KEPT}/${runs[0] ?? ''}-changed-since`;
  const hosts = [...new Set(targets.map(target => target.host))];
  return stageSequence(
    ...(cluster === undefined
      ? []
      : takeDown(settings, cluster.membership, cluster.keptData, undoPurpose(undoing))),
    {
      id: 'take-back',
      title: 'Revert',
      steps: renewed
        ? renewalSteps(renewed, loaded, aside)
        : sequence(...grouped(loaded).map(group => revertStep(group, aside))),
    },
    {
      id: 'end',
      title: 'End',
      steps: sequence(
        ...hosts.map(one => directories(targets, one)),
        cluster === undefined ? [] : closeKeptData(cluster.keptData),
        markUndone(runs, changedDirectories(targets)),
      ),
    },
  );
}

/** One master at a time. Its manifests come last, because they restart the pods that read the other files. */
function renewalSteps({ here, masters }: Cluster, loaded: readonly Loaded[], aside: string): readonly Step[] {
  const restarts = (group: readonly Loaded[]): number =>
    Number(
      group.some(
        ({ target: { inverse } }) => inverse.kind === 'path' && inverse.path.startsWith(STATIC_PODS),
      ),
    );
  const parts = [...new Set(loaded.map(({ target }) => target.host))].map(name => {
    const groups = [...grouped(loaded.filter(({ target }) => target.host === name))];
    const master = name === undefined ? here : masters.find(({ hostname }) => hostname === name);
    return sequence(
      ...groups.sort((one, other) => restarts(one) - restarts(other)).map(group => revertStep(group, aside)),
      master === undefined ? [] : awaitReverted(master, here),
    );
  });
  return sequence(...parts);
}

/** The directories on this host in which something is restored or deleted. */
function changedDirectories(targets: readonly Target[]): readonly string[] {
  return targets.flatMap(({ host, inverse }) => {
    if (host !== undefined) return [];
    if (inverse.kind === 'cluster') return [KUBERNETES, STATIC_PODS, PKI, ETCD_DATA];
    return inverse.kind === 'path' ? posix.dirname(inverse.path) : [];
  });
}

/** Groups the targets by step, in their order; steps without anything to revert are omitted. */
function grouped(all: readonly Loaded[]): readonly (readonly Loaded[])[] {
  const groups = new Map<string, Loaded[]>();
  for (const one of all) {
    const { host, step, inverse } = one.target;
    if (inverse.kind === 'cluster' || inverse.kind === 'stays') continue;
    const key = `${host ?? ''} ${step}`;
    groups.set(key, [...(groups.get(key) ?? []), one]);
  }
  return [...groups.values()];
}

/** Notes for the operator: which runs these are, and what remains. */
export function undoNotes({ settings, undoing, reached, cluster }: RunsToRevert): readonly string[] {
  const runtime = runtimeOf(settings);
  const { runs, targets } = undoing;
  const what = runs.map(({ run, command, time }) => `${run} (${command}, started ${time.slice(0, 16)}Z)`);
  const several = runs.length > 1 ? ', which together created the cluster' : '';
  const stays = targets.flatMap(({ host, inverse }) =>
    inverse.kind === 'stays' && host === undefined && (cluster === undefined || inverse.implied !== true)
      ? [inverse.what]
      : [],
  );
  return [
    `Reverts ${what.join(', ')}${several}.`,
    ...(cluster === undefined
      ? []
      : [
          `The cluster that was created here is deleted. Its keys and etcd's data are kept in ${cluster.keptData.path}. Another installation does not use them: it creates a new, empty cluster.`,
        ]),
    ...leftNotes(targets, reached),
    ...(stays.length === 0 ? [] : [`Stays: ${[...new Set(stays)].join('; ')}.`]),
    ...(targets.some(({ inverse }) => inverse.kind === 'packages')
      ? [
          `Not removed: data of ${runtime.name} and yum (${runtime.remains.join(', ')}, yum's cache), and packages that other packages need.`,
        ]
      : []),
    ...(runs.length === 1 && runs[0]?.command === 'install'
      ? ['Journals and logs are kept. To revert the run before as well, run `undo` again.']
      : ['Journals and logs are kept.']),
  ];
}

/** What cannot be reverted from here, by host. */
function leftNotes(targets: Undoing['targets'], reached: readonly string[]): readonly string[] {
  const hosts = [...new Set(targets.flatMap(({ host }) => host ?? []))];
  return hosts.flatMap(host => {
    const own = targets.filter(target => target.host === host);
    const joined = own.some(({ inverse }) => inverse.kind === 'cluster');
    return [
      ...(reached.includes(host)
        ? []
        : [`Not reverted: changes on ${host} over ssh. Use --ssh to revert them too.`]),
      ...(joined
        ? [`${host} was joined to the cluster over ssh: run \`kube-el7-install reset\` there.`]
        : []),
    ];
  });
}

/** The programs that yum replaces. It does not sync them to disk. */
const DOWNGRADED = ['kubelet', 'kubeadm', 'kubectl'].map(name => `/usr/bin/${name}`);

/** Marks the upgrade that started at `since` as reverted, with all runs that continued it. `upgrades` has the latest first. */
export function upgradeEnd(upgrades: readonly UndoRun[], since: string): readonly Step[] {
  const first = upgrades.findIndex(({ time }) => time <= since);
  const runs = upgrades.slice(0, Math.max(first, 0) + 1).map(({ run }) => run);
  return sequence(markUndone(runs, DOWNGRADED), forgetBefore);
}
