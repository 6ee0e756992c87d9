import { expect } from 'vitest';
import { memberAdditionSteps } from '../../../source/steps/etcd/add';
import { swapSteps } from '../../../source/steps/etcd/swap';
import type { Step } from '../../../source/engine/step';
import type { Settings } from '../../../source/inputs/settings';
import { apply, perform } from '../../support/apply';
import { MASTERS, type EtcdHost } from '../../commands/install/etcd-host';

const [MASTER] = MASTERS;

/** All steps by which etcd grows. */
export function memberAdditions(of: Settings): readonly Step[] {
  return of.others.flatMap(other => memberAdditionSteps(of, MASTER, other));
}

/** Those, and the ones that swap its pods. */
export function everything(of: Settings): readonly Step[] {
  return [...memberAdditions(of), ...swapSteps(of, MASTER)];
}

/** Expects a step to fail, and applies its rollback. */
export async function failing(step: Step, host: EtcdHost): Promise<void> {
  await expect(apply([step], host)).rejects.toThrow();
  for (const change of step.rollback?.(await step.probe(host)) ?? []) {
    if (change.kind !== 'await') await perform(change, host);
  }
}

/** The step of that id. */
export function of(steps: readonly Step[], id: string): Step {
  const step = steps.find(one => one.id === id);
  if (step === undefined) throw new Error(`no step ${id}`);
  return step;
}
