import type { RuntimeName } from '../../inputs/settings';
import type { Runtime } from '../../runtime/runtime';
import { explain, kubeletErrors } from './evidence';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { MASK } from '../../engine/secret';
import { replaceSecrets } from '../../engine/secret-shapes';
import { ask, readUnit, type Unit } from '../../hosts/ask';
import { diagnose } from '../../steps/node/runtime';

export type ExitCause = Pick<FailureReport, 'message' | 'hint'>;

/** A kubelet that cannot run exits within this many seconds. */
const START_SECONDS = 10;

/** Like readUnit, but first waits for a service that has just started: a failing one is active until it exits. */
export async function settledUnit(host: HostReader, name: string): Promise<Unit> {
  const unit = await readUnit(host, name);
  if (unit.active !== 'active' || unit.pid === 0) return unit;
  const age = Number((await ask(host, 'ps', ['-o', 'etimes=', '-p', String(unit.pid)])).stdout);
  if (age >= START_SECONDS) return unit;
  await ask(host, 'timeout', [String(START_SECONDS - age), 'tail', `--pid=${unit.pid}`, '-f', '/dev/null']);
  return readUnit(host, name);
}

/**
 * Why the kubelet or the container runtime exits, from its journal, with secrets masked.
 * Undefined if that is unknown, and for a service that runs, hangs or was stopped.
 */
export async function exitCause(
  host: HostReader,
  service: 'kubelet' | RuntimeName,
  unit: Unit | undefined,
  runtime: Runtime,
): Promise<ExitCause | undefined> {
  if (unit?.active !== 'failed' && unit?.active !== 'activating') return undefined;
  const cause =
    service === 'kubelet'
      ? explain(await kubeletErrors(host), runtime)
      : await diagnose(host, { code: 'command-failed', message: '' }, runtime);
  if (cause === undefined || cause.message === '') return undefined;
  return { message: replaceSecrets(cause.message, () => MASK), hint: cause.hint ?? '' };
}
