import type { Arguments } from '../../installer';
import { missingAddress, readRecord } from '../../cluster/record/record';
import { askingTwice } from '../../cluster/required-answers';
import { EXIT } from '../../engine/exit-codes';
import type { HostReader } from '../../engine/host';
import { LocalHost } from '../../hosts/local';
import type { CommandTable } from '../command';
import { renewalWork } from './renew';
import type { ProcessContext } from '../../run/process-context';

/** Renews certificates. Without prompts, there is a run only if there is something to do: the masters' timers ask every day. */
export async function renewCertificates(
  args: Arguments,
  context: ProcessContext,
  table: CommandTable,
  host: HostReader = new LocalHost(),
): Promise<number> {
  if (args.output === 'plain' && args.planOnly !== true && args.words === undefined && context.root) {
    const messages = await whyNoRun(askingTwice(host), args);
    if (messages !== undefined) {
      context.print(`${messages.join('\n')}\n`);
      return EXIT.done;
    }
  }
  return table.start(args, context);
}

/** The notes of the plan, if nothing is due. */
async function whyNoRun(host: HostReader, args: Arguments): Promise<readonly string[] | undefined> {
  const record = await readRecord(host);
  // The checks refuse then. After a success, the timer of a copy would write to the original cluster.
  if (record === undefined || (await missingAddress(host, record)) !== undefined) return undefined;
  const { stages, refused, notes = [] } = await renewalWork(host, args);
  return stages.length === 0 && refused === undefined ? notes : undefined;
}
