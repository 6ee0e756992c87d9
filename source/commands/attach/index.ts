import { setTimeout as delay } from 'node:timers/promises';
import { alarmReport, etcdView } from '../../cluster/etcd/view';
import { answersByName } from '../../cluster/etcd/answers';
import { memberStatusOf } from '../../cluster/observers/etcd-members';
import { EngineConnection, follow } from '../../daemon/connection';
import { engineSocket } from '../../daemon/protocol';
import { statusOf, type EtcdNow, type Status, statusHeadline, statusLines } from '../../daemon/status';
import { Failure } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { LocalHost } from '../../hosts/local';
import { RUN_DIRECTORY, STATE } from '../../hosts/paths';
import { nearlyFullText } from '../../kubernetes/etcd/cluster';
import { nearlyFullFix } from '../../cluster/access';
import { EXIT, EXIT_OF } from '../../engine/exit-codes';
import { ownCommand } from '../../package-root';
import { jsonListener, plainListener } from '../../renderers/plain';
import { either } from '../../run/interruptions';
import { type PrintRequest, printResult, type ProcessContext, requireRoot } from '../../run/process-context';

const JOURNAL = 'Only root can show a run: other users cannot read its journal and its socket.';

/** The engine that is running on this host, if any; a Failure if it belongs to another version. */
export async function engineAtWork(directory = RUN_DIRECTORY): Promise<EngineConnection | undefined> {
  const connection = await EngineConnection.to(engineSocket(directory));
  if (connection === undefined || connection.isOurs) return connection;
  connection.close();
  throw new Failure({
    code: 'engine-other-version',
    message:
      'The run in progress belongs to another version of the installer, so this version cannot attach to it.',
    hint: 'Attach with the program that started the run. The run continues meanwhile.',
  });
}

/** Shows the run in progress from its start and follows it: on screens, which can also answer and stop it, or as lines. */
export async function attach(request: PrintRequest, context: ProcessContext): Promise<number> {
  requireRoot(context, JOURNAL);
  const say = request.output === 'json' ? context.complain : context.print;
  const connection = await awaitEngine({ run: RUN_DIRECTORY, state: STATE }, say, context.hangUp);
  if (typeof connection === 'number') return connection;
  return request.output === 'screens'
    ? attachScreens(connection, context)
    : attachLines(connection, request.output, context);
}

const PAUSE_MS = 250;

/** The engine, or else the exit code of the last run. An engine accepts clients only when it has planned, which can take minutes. */
export async function awaitEngine(
  directories: { readonly run: string; readonly state: string },
  say: (text: string) => void,
  hangUp: AbortSignal,
): Promise<EngineConnection | number> {
  let since: string | undefined;
  while (!hangUp.aborted) {
    const connection = await engineAtWork(directories.run);
    if (connection !== undefined) return connection;
    const status = await statusOf(directories.run, directories.state);
    if (status.process === undefined) {
      const isUnrecorded = since !== undefined && (status.run?.until ?? '') < since;
      say(`${isUnrecorded ? UNRECORDED : statusHeadline(status).join('\n')}\n`);
      return isUnrecorded ? EXIT.failed : exitCodeOf(status);
    }
    if (since === undefined && !status.process.attachable)
      say(`${statusHeadline(status).join('\n')} Waiting until it can be followed.\n`);
    since ??= status.process.since;
    await delay(PAUSE_MS);
  }
  return EXIT.hungUp;
}

const UNRECORDED = 'The run ended before it changed anything. Run the same command again to see why.';

/** The exit code of the last run, for a script that attaches just after its end. */
export function exitCodeOf({ state, run }: Status): number {
  if (state === 'cut-off') return EXIT.interrupted;
  return run?.outcome === undefined ? EXIT.done : EXIT_OF[run.outcome];
}

export async function attachScreens(connection: EngineConnection, context: ProcessContext): Promise<number> {
  const { openScreens } = await import('../../screens');
  const { product, signal, now } = context;
  return openScreens({
    product,
    signal,
    now,
    follow: options => follow(connection, options),
  });
}

export async function attachLines(
  connection: EngineConnection,
  output: 'plain' | 'json',
  context: ProcessContext,
) {
  const { print, complain, signal, hangUp } = context;
  const outcome = await follow(connection, {
    listener: output === 'json' ? jsonListener(print) : plainListener(print, { live: true }),
    // Line output cannot answer a question, but someone on the screens can.
    ask: question => {
      complain(
        `${question.text}\nThe run waits for an answer. Run kube-el7-install attach in a terminal to give it.\n`,
      );
      return new Promise(() => undefined);
    },
    signal: new AbortController().signal,
    leave: either(signal, hangUp),
  });
  if (outcome !== 'left') return EXIT_OF[outcome];
  complain(`Detached; the run continues. To reconnect: ${ownCommand()} attach\n`);
  return hangUp.aborted ? EXIT.hungUp : EXIT.interrupted;
}

export async function status(request: PrintRequest, context: ProcessContext): Promise<number> {
  requireRoot(context, JOURNAL);
  const [run, etcd] = await Promise.all([statusOf(RUN_DIRECTORY, STATE), etcdNow(new LocalHost())]);
  const found = { ...run, ...(etcd === undefined ? {} : { etcd }) };
  printResult(request, context, found, statusLines(found));
  return EXIT.done;
}

/** Checks etcd's members; undefined if this host is not a master that knows them. Reads only. */
export async function etcdNow(host: HostReader): Promise<EtcdNow | undefined> {
  // Loaded here, because the first screen imports this file and needs no YAML.
  const { readRecord } = await import('../../cluster/record/record');
  const record = await readRecord(host);
  if (record === undefined) return undefined;
  const { here, masters } = record;
  const order = [here, ...masters.filter(one => one !== here)];
  const view = await etcdView(host, order);
  const { message, hint = '' } = alarmReport(view, order);
  const nearly = nearlyFullText(answersByName(view, order));
  return {
    members: masters.map(master => memberStatusOf(view, order, master)),
    notes: [
      ...(view.alarms.length === 0 ? [] : [message, hint]),
      ...(view.alarms.length > 0 || nearly === ''
        ? []
        : [`etcd's quota is almost used up: ${nearly}.`, nearlyFullFix(here)]),
    ],
  };
}
