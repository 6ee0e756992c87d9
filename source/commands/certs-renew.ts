import type { Arguments } from '../installer';
import { missingAddress, readRecord } from '../cluster/record';
import type { HostReader } from '../engine/host';
import { LocalHost } from '../hosts/local';
import type { Commands } from './command';
import { runElsewhere } from './install/steps/lease-object';
import { renewalWork } from './renew/recipe';
import { EXIT } from './run/headless';
import type { ProcessContext } from './run/process-context';
import { startRun } from './start';

/** Renews certificates. Without prompts, there is a run only if there is something to do: the masters' timers ask every day. */
export async function renewCertificates(
  args: Arguments,
  context: ProcessContext,
  commands: Commands,
): Promise<number> {
  if (args.output === 'plain' && args.planOnly !== true && args.words === undefined && context.root) {
    const messages = await whyNoRun(new LocalHost(), args);
    if (messages !== undefined) {
      context.print(`${messages.join('\n')}\n`);
      return EXIT.done;
    }
  }
  return startRun(args, context, commands);
}

/** Nothing is due, or a run on another master changes the masters now. That may be renewing them; if not, the next day is soon enough. */
async function whyNoRun(host: HostReader, args: Arguments): Promise<readonly string[] | undefined> {
  const record = await readRecord(host);
  // The checks refuse then. After a success, the timer of a copy would write to the original cluster.
  if (record === undefined || (await missingAddress(host, record)) !== undefined) return undefined;
  const { stages, refused, notes = [] } = await renewalWork(host, args);
  if (stages.length === 0 && refused === undefined) return notes;
  const found = await runElsewhere(host, record);
  return found !== undefined && 'refused' in found ? [found.refused.message] : undefined;
}
