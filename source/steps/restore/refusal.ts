import type { Diagnosis } from '../../cluster/diagnosis';
import type { FailureReport } from '../../engine/failure';
import type { Work } from '../../installer';

/** Why etcd is not restored or repaired. */
export interface Refusal {
  readonly refusal: FailureReport;
  /** What the plan shows in place of the refusal's message and hint. */
  readonly note?: string;
}

/** A run comes after successful checks, so the state has changed since then. A plan may come without them. */
export function changedSinceChecks(diagnosis?: Pick<Diagnosis, 'summary' | 'hint'>): Refusal {
  const summary = diagnosis?.summary ?? 'this host has no record of a cluster any more.';
  const refusal: FailureReport = {
    code: 'recovery-refused',
    message: `The state of etcd's members has changed since the checks: ${summary}`,
    hint: `${diagnosis?.hint ?? ''} Nothing was changed. Run the same command again.`.trim(),
  };
  return { refusal, note: summary };
}

export function refusedWork({ refusal, note }: Refusal): Work {
  return { stages: [], refused: refusal, notes: [note ?? `${refusal.message} ${refusal.hint ?? ''}`] };
}
