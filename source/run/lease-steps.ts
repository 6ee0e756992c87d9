import type { RunName } from '../engine/event';
import { Failure, type FailureReport } from '../engine/failure';
import { after } from '../engine/schedule';
import { step, type Stage, type Step } from '../engine/step';
import type { RunLease } from './lease';

const TITLE = 'Make sure that no other run changes masters now';

/** The step that ends this host's access to the cluster, if the stages remove it. */
export function leavingStep(stages: readonly Stage[]): Step | undefined {
  return stages.flatMap(({ steps }) => steps).find(one => one.lease === 'left' && one.host === undefined);
}

/** Adds the steps that show where a run has the lease. They plan no change; without `lease`, as in a plan, they do nothing. */
export function withLeaseSteps(
  stages: readonly Stage[],
  command: RunName,
  lease?: RunLease,
): readonly Stage[] {
  const all = stages.flatMap(({ steps }) => steps);
  if (all.length === 0) return stages;
  const rollsBack = command !== 'readd-member' && all.some(one => one.lease === 'replaced');
  const first = step({
    id: rollsBack ? 'roll-back-lease' : 'lease',
    title: TITLE,
    probe: async () => lease?.confirm(),
    plan: () => [],
  });
  const end = step({
    id: 'lease-end',
    title: 'Release the lock on the masters',
    probe: async () => lease?.release(),
    plan: () => [],
  });
  const leaving = leavingStep(stages);
  const awaited = new Set(all.flatMap(one => one.after));
  const last = all.filter(({ id }) => !awaited.has(id));
  const placed = (one: Step): readonly Step[] => {
    const own = one.after.length === 0 ? after([first], one) : one;
    return [
      ...(one === all[0] ? [first] : []),
      ...(one === leaving ? [{ ...end, after: own.after }, after([end], own)] : [own]),
      ...(leaving === undefined && one === all.at(-1) ? [after(last, end)] : []),
    ];
  };
  return stages.map(stage => ({ ...stage, steps: stage.steps.flatMap(placed) }));
}

/** The stages of a run that has not got the lease: its events report that like any other failure. */
export function refusedStages(report: FailureReport): readonly Stage[] {
  const probe = () => Promise.reject(new Failure(report));
  return [
    { id: 'lease', title: 'Other runs', steps: [step({ id: 'lease', title: TITLE, probe, plan: () => [] })] },
  ];
}
