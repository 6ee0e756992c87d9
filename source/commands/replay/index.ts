import { open } from 'node:fs/promises';
import { resolve } from 'node:path';
import { promisify } from 'node:util';
import { constants, gunzip } from 'node:zlib';
import { parseJournal, type Event, type JournalText } from '../../engine/event';
import { EXIT } from '../../engine/exit-codes';
import { count } from '../../engine/format';
import { LARGEST_JOURNAL } from '../../engine/journal';
import { clean } from '../../engine/view/stage';
import type { Problem } from '../../inputs/settings';
import { builtIn } from '../../package-root';
import { jsonListener, plainListener } from '../../renderers/plain';
import { problemsText } from '../../renderers/texts';
import type { PrintRequest, ProcessContext } from '../../run/process-context';
import { printable } from '../../engine/printable';

export interface ReplayRequest extends PrintRequest {
  /** The journal, as given; not used for the demo. */
  readonly file: string;
  /** Play the included recording. */
  readonly demo: boolean;
  /** As a factor. */
  readonly speed: number | undefined;
  /** Advance by one event per keypress. */
  readonly step: boolean;
}

/** What a replay needs from the process; it reads only the journal. */
type ReplayContext = Pick<ProcessContext, 'workingDirectory' | 'product' | 'signal' | 'print' | 'complain'>;

const DEMO = "This is a recording of an installation in the project's lab. Nothing is changed on this host.";
/** How long the demo plays, unless --speed is given. */
const DEMO_MS = 10_000;

/** The speed at which a recording plays for about that long. */
export function demoSpeed(events: readonly Event[]): number {
  const recordedMs = Date.parse(events.at(-1)?.time ?? '') - Date.parse(events[0]?.time ?? '');
  return Math.max(1, Math.round(recordedMs / DEMO_MS));
}

/** Plays a journal on the screens of a run, or prints it as lines, and returns the exit code. */
export async function replay(request: ReplayRequest, context: ReplayContext): Promise<number> {
  const { workingDirectory, print, complain } = context;
  const read = await readRecording(
    request.demo ? builtIn('recordings/demo.jsonl.gz') : resolve(workingDirectory, request.file),
  );
  if ('problem' in read) {
    complain(problemsText([read.problem]));
    return EXIT.invalid;
  }
  const { recording } = read;
  const rest = leftOut(recording);
  if (request.output === 'screens') {
    print(`${await played(request, recording, context)}\n`);
  } else {
    // Standard output has only events if it is JSON.
    const say = request.output === 'json' ? complain : print;
    if (request.demo) say(`${DEMO}\n`);
    recording.events.forEach(request.output === 'json' ? jsonListener(print) : plainListener(print));
    if (request.demo && request.output !== 'json') say(`${DEMO}\n`);
  }
  if (rest !== '') complain(`${rest}\n`);
  return EXIT.done;
}

async function played(
  request: ReplayRequest,
  recording: JournalText,
  context: ReplayContext,
): Promise<string> {
  const { events, skipped } = recording;
  const { openReplay } = await import('../../screens/replay/open');
  const at = await openReplay({
    events,
    leftOut: skipped,
    product: context.product,
    speed: request.speed ?? (request.demo ? demoSpeed(events) : 1),
    ...(request.demo && { title: 'RECORDING' }),
    playing: !request.step,
    signal: context.signal,
  });
  return request.demo ? DEMO : `${at} of ${events.length} events of ${request.file} were played.`;
}

const PIECE = 1024 * 1024;
const RIGHT = 'a journal of this program, such as /var/lib/kube-el7-install/journal.jsonl';
const LARGEST_MIB = LARGEST_JOURNAL / PIECE;

/** Reads a journal, also gzipped or from a pipe, with its events safe to draw; or the problem, if it cannot be played. */
export async function readRecording(
  path: string,
): Promise<{ readonly recording: JournalText } | { readonly problem: Problem }> {
  const refused = (wrong: string) => ({
    problem: { field: 'journal', value: path.slice(0, 200), where: 'argument', wrong, right: RIGHT },
  });
  let bytes: Buffer | undefined;
  try {
    bytes = await readAtMost(path, LARGEST_JOURNAL);
  } catch (error) {
    return refused(reasonOf(error));
  }
  if (bytes === undefined) return refused(`is larger than ${LARGEST_MIB} MiB, more than any journal`);
  if (bytes.length === 0) return refused('is empty');
  const text = await unpacked(bytes);
  if (text === undefined) return refused('is compressed, but cannot be decompressed');
  const { events, skipped, newer } = parseJournal(text);
  if (events.length > 0) return { recording: { events: events.map(drawable), skipped, newer } };
  if (newer > 0) return refused('was written by a later version of this program');
  return refused(`is not a journal: none of its ${count(skipped, 'line')} is an event`);
}

/** The skipped lines of a recording, in a sentence; empty if there are none. */
export function leftOut({ skipped, newer }: JournalText): string {
  if (skipped === 0) return '';
  const are = skipped === 1 ? 'is' : 'are';
  const late = newer === 0 ? '' : `; ${newer} of them ${newer === 1 ? 'is' : 'are'} from a later version`;
  return `${count(skipped, 'line')} ${are} skipped: truncated, or altered${late}.`;
}

async function readAtMost(path: string, most: number): Promise<Buffer | undefined> {
  const file = await open(path, 'r');
  try {
    const pieces: Buffer[] = [];
    let length = 0;
    for (;;) {
      const piece = Buffer.alloc(PIECE);
      const { bytesRead } = await file.read(piece, 0, PIECE, null);
      if (bytesRead === 0) return Buffer.concat(pieces);
      length += bytesRead;
      if (length > most) return undefined;
      pieces.push(piece.subarray(0, bytesRead));
    }
  } finally {
    await file.close();
  }
}

function reasonOf(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  switch (code) {
    case 'ENOENT':
    case 'ENOTDIR':
      return 'does not exist';
    case 'EISDIR':
      return 'is a directory';
    case 'EACCES':
    case 'EPERM':
      return 'cannot be read by this user';
    default:
      return `cannot be read: ${message}`;
  }
}

/** Returns the readable part of a truncated gzip file. */
async function unpacked(bytes: Buffer): Promise<string | undefined> {
  if (bytes[0] !== 0x1f || bytes[1] !== 0x8b) return bytes.toString('utf8');
  try {
    const options = { finishFlush: constants.Z_SYNC_FLUSH, maxOutputLength: LARGEST_JOURNAL };
    return (await promisify(gunzip)(bytes, options)).toString('utf8');
  } catch {
    return undefined;
  }
}

const CONTROLS = /[\x00-\x1f\x7f-\x9f]/g;

/** The maximum length of a drawn line; wrapping very long ones takes seconds. */
const LONGEST = 8192;

/** Makes the texts of an event safe for a terminal, because a journal may come from anywhere. */
export function drawable(event: Event): Event {
  return made(event, '') as Event;
}

function made(value: unknown, name: string): unknown {
  if (typeof value === 'string') {
    // Output contains escape codes and tabs, and is drawn in its own way.
    const part = value.slice(0, LONGEST);
    return name === 'line' ? clean(part) : printable(part.replace(CONTROLS, ' '), () => '\ufffd');
  }
  if (Array.isArray(value)) return value.map(part => made(part, ''));
  if (typeof value === 'object' && value !== null) {
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, made(part, key)]));
  }
  return value;
}
