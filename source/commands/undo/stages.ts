import { posix } from 'node:path';
import type { Target, Undoing } from '../../changes/undo/read';
import type { HostReader } from '../../engine/host';
import { sequence, stageSequence } from '../../engine/schedule';
import type { Stage } from '../../engine/step';
import { ETCD_DATA, KEPT, KUBERNETES, PKI, STATIC_PODS } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import type { Runtime } from '../../runtime/runtime';
import { runsFromCopy } from '../../steps/renewal/automatic-renewal';
import { takeDown } from '../../steps/teardown/take-down';
import { endKeeping } from '../../steps/teardown/kept';
import { directories, markUndone } from './steps/end';
import { revertStep, type Loaded } from './steps/revert';
import { undoPurpose, type ResetState, bytesOf } from './state';

/**
 * Reverts runs in reverse order: first the cluster that they created, then the changes of each step.
 * `reached` lists the other hosts that can be changed from here.
 */
export async function undoStages(
  host: HostReader,
  settings: Settings,
  undoing: Undoing,
  reached: readonly string[],
  resetState: ResetState | undefined,
): Promise<readonly Stage[]> {
  const targets = undoing.targets.filter(
    ({ host: on, step }) =>
      (on === undefined || reached.includes(on)) && !(runsFromCopy && step === 'keep-program'),
  );
  const loaded = await Promise.all(
    targets.map(async (target): Promise<Loaded> => {
      const bytes = target.kept === undefined ? undefined : await bytesOf(host, target.kept);
      return { target, ...(bytes === undefined ? {} : { bytes }) };
    }),
  );
  const runs = undoing.runs.map(({ run }) => run);
  const aside = `${KEPT}/${runs[0] ?? ''}-changed-since`;
  const hosts = [...new Set(targets.map(target => target.host))];
  return stageSequence(
    ...(resetState === undefined
      ? []
      : takeDown(settings, resetState.membership, resetState.keeping, undoPurpose(undoing))),
    {
      id: 'take-back',
      title: 'Revert',
      steps: sequence(...grouped(loaded).map(group => revertStep(group, aside))),
    },
    {
      id: 'end',
      title: 'End',
      steps: sequence(
        ...hosts.map(one => directories(targets, one)),
        resetState === undefined ? [] : endKeeping(resetState.keeping),
        markUndone(runs, changedDirectories(targets)),
      ),
    },
  );
}

/** The directories on this host in which something is restored or deleted. */
function changedDirectories(targets: readonly Target[]): readonly string[] {
  return targets.flatMap(({ host, inverse }) => {
    if (host !== undefined) return [];
    if (inverse.kind === 'cluster') return [KUBERNETES, STATIC_PODS, PKI, ETCD_DATA];
    return inverse.kind === 'path' ? posix.dirname(inverse.path) : [];
  });
}

/** By step, in their order; steps without anything to revert are omitted. */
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
export function undoNotes(
  undoing: Undoing,
  reached: readonly string[],
  resetState: ResetState | undefined,
  runtime: Runtime,
): readonly string[] {
  const { runs, targets } = undoing;
  const what = runs.map(({ run, command, time }) => `${run} (${command}, started ${time.slice(0, 16)}Z)`);
  const several = runs.length > 1 ? ', which together created the cluster' : '';
  const stays = targets.flatMap(({ host, inverse }) =>
    inverse.kind === 'stays' && host === undefined && (resetState === undefined || inverse.implied !== true)
      ? [inverse.what]
      : [],
  );
  return [
    `Reverts ${what.join(', ')}${several}.`,
    ...(resetState === undefined
      ? []
      : [
          `The cluster that was created here is deleted. Its keys and etcd's data are kept in ${resetState.keeping.path}. Another installation does not use them: it creates a new, empty cluster.`,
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
