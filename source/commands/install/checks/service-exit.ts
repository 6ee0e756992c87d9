import { explain, kubeletErrors } from '../../../cluster/evidence';
import type { FailureReport } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import { MASK } from '../../../engine/secret';
import { replaceSecrets } from '../../../engine/secret-shapes';
import type { Unit } from '../../../hosts/ask';
import { runtime } from '../../../runtime';
import { diagnose } from '../prepare/runtime';

export type ExitCause = Pick<FailureReport, 'message' | 'hint'>;

/**
 * Why the kubelet or the container runtime exits, from its journal, with secrets masked.
 * Undefined if that is unknown, and for a service that runs, hangs or was stopped.
 */
export async function exitCause(
  host: HostReader,
  service: 'kubelet' | typeof runtime.name,
  unit: Unit | undefined,
): Promise<ExitCause | undefined> {
  if (unit?.active !== 'failed' && unit?.active !== 'activating') return undefined;
  const cause =
    service === 'kubelet'
      ? explain(await kubeletErrors(host))
      : await diagnose(host, { code: 'command-failed', message: '' }, runtime);
  if (cause === undefined || cause.message === '') return undefined;
  return { message: replaceSecrets(cause.message, () => MASK), hint: cause.hint ?? '' };
}
