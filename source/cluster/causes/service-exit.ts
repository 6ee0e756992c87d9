import type { RuntimeName } from '../../inputs/settings';
import type { Runtime } from '../../runtime/runtime';
import { explain, kubeletErrors, beforeTrace } from './evidence';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { MASK } from '../../engine/secret';
import { replaceSecrets } from '../../engine/secret-shapes';
import { ask, readUnit, type Unit, journalOf, lines } from '../../hosts/ask';
import { reasonIn } from '../../engine/answer';
import { logMessage } from '../../engine/log-line';
import { withoutTrace } from './etcd-log';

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
      : await withRuntimeJournal(host, { code: 'command-failed', message: '' }, runtime);
  if (cause === undefined || cause.message === '') return undefined;
  return { message: replaceSecrets(cause.message, () => MASK), hint: cause.hint ?? '' };
}

/** systemd's own lines in the journal of a unit, which name no reason. */
const OF_SYSTEMD =
  /^(?:\S+\.service\b|Unit \S+ entered|(?:Failed to start|Starting|Started|Stopping|Stopped) |[Ss]tart request repeated)/;

const TAIL = 20;

/** Adds the last lines of the runtime's journal to a failure, and the cause that they name: systemctl only says that the job failed. */
export async function withRuntimeJournal(
  host: HostReader,
  failure: FailureReport,
  by: Runtime,
): Promise<FailureReport> {
  // Without --quiet, systemd 219 writes its own first line, or "No entries".
  const how = ['--no-pager', '--quiet', '-o', 'cat'];
  const log = await beforeTrace(
    TAIL,
    async count =>
      (await ask(host, 'journalctl', [...journalOf(by.unit), '-n', String(count), ...how])).stdout,
  );
  const seen = withoutTrace(lines(log)).slice(-TAIL);
  if (seen.length === 0) return failure;
  const own = seen.filter(line => !OF_SYSTEMD.test(line));
  const why = failure.code === 'command-failed' ? reasonIn(own.map(logMessage)) : undefined;
  const known = why === undefined ? undefined : explain([`${by.name}: ${why}`], by);
  const cause =
    known ??
    (why === undefined ? {} : { message: `${by.name} does not start: ${why.replace(/[.\s]+$/, '')}.` });
  return {
    ...failure,
    hint: failure.hint ?? `Fix what ${by.name} reports, then run again: \`journalctl -u ${by.name}\``,
    ...cause,
    // The hint of a known cause refers to the last line.
    seen: [...(failure.seen ?? []), ...(known === undefined ? seen : own)],
  };
}
