import type { Advice } from '../../engine/advice';
import { shortened } from '../../engine/secret-shapes';
import { CAUSES, type EtcdCause } from './etcd-causes';

/** The meaning of etcd's log. */
export interface EtcdLogCause extends Advice {
  /** A stable code, such as "etcd-log-damaged". */
  readonly code: string;
  /** The cause, as the end of a sentence about etcd: "its log is damaged". */
  readonly message: string;
  /** Its data cannot be used in this state. */
  readonly damaged: boolean;
  /** The log line, without time and trace. */
  readonly line: string;
}

/** Messages that only etcd prints. */
const OWN = CAUSES.filter(({ common }) => common !== true);

const LONGEST = 200;

/** The format of a container's log: docker's own, or the kubelet's with a timestamp, possibly with colours. */
const WRAPPED = /^\{"log":"((?:[^"\\]|\\.)*)"/;
const PREFIX = /^(?:\d{4}-\d\d-\d\dT\S+ (?:(?:stdout|stderr) [FP] )?)?(?:[\w.-]*etcd[\w.-]*\s*\| )?/;
const COLOUR = /\u001b\[[0-9;]*m/g;

/** The format of capnslog: "2026-11-30 12:57:50.471298 C | etcdmain: …"; with --debug, "[server.go:134]" comes before the level. */
const CAPNSLOG = /^\d{4}[-/]\d\d[-/]\d\d \d\d:\d\d:\d\d(?:\.\d+)?(?: \[[^\]]*\])? ([A-Z]) \| (.*)$/;
const DEADLY =
  /^(?:panic: |fatal error: |unexpected fault address|runtime: out of memory|flag provided but|invalid value |error verifying flags)/;
/** Go's stack trace, which does not contain the cause. EL7's journald removes its indent. */
const TRACE = /^(?:\[signal |goroutine \d+ |\s|\S+\.(?:go|s):\d+(?: |$)|\S+\(.*\)$|created by |exit status )/;
/** A healthy etcd logs this for each old log file that it still needs (fileutil/purge.go, since 3.4.22 and 3.5.6). */
const ROUTINE = /failed to lock file/;
const NESTED = /invalid memory address/;
/** A Go runtime error does not say where it occurred. PLACE matches a line of its stack trace outside of Go's own packages. */
const RUNTIME_ERROR = /^panic: runtime error: /;
const PLACE = /^[\w-]+\.[\w.-]+\/(?:\S+\/)?([\w-]+)\.\S*\(/;
const NEAR = 20;

interface Line {
  readonly text: string;
  readonly deadly: boolean;
}

/** Finds the reason in etcd's log why it exited or does not work; a long trace may follow that line. Undefined if there is none. */
export function etcdLogCause(log: string): EtcdLogCause | undefined {
  const lines = linesOf(log);
  const deadly = lines.filter(line => line.deadly);
  const known = first(deadly, CAUSES) ?? first(lines, OWN);
  if (known !== undefined) return known;
  const last = deadly.filter(({ text }) => !NESTED.test(text)).at(-1) ?? deadly.at(-1);
  if (last === undefined) return undefined;
  return {
    code: 'etcd-ended',
    message: 'it exits right after its start',
    fix: LOOK,
    damaged: false,
    line: shortened(last.text, LONGEST),
  };
}

/** The same for lines that may be from other programs: considers only messages that are specific to etcd. */
export function etcdCause(log: string): EtcdLogCause | undefined {
  return first(linesOf(log), OWN);
}

/** The lines of a program without Go's stack trace. */
export function withoutTrace(lines: readonly string[]): readonly string[] {
  return lines.filter(line => !TRACE.test(line) || /^\s+panic: /.test(line));
}

const LOOK = 'Fix the cause that its last line shows, then check again.';

/** The latest line with a known cause; more specific causes come first. Damage counts only in a fatal line, because etcd also logs damage that it repaired. */
function first(lines: readonly Line[], causes: readonly EtcdCause[]): EtcdLogCause | undefined {
  for (const cause of causes) {
    const counts = (line: Line): boolean =>
      line.deadly || (cause.damaged !== true && (cause.transient !== true || isWaiting(lines, line)));
    const found = [...lines].reverse().find(line => cause.pattern.test(line.text) && counts(line));
    if (found !== undefined) return causeOf(cause, found.text);
  }
  return undefined;
}

/** Whether etcd has logged nothing after this line, except that it waits. */
function isWaiting(lines: readonly Line[], line: Line): boolean {
  return lines.slice(lines.indexOf(line) + 1).every(({ text }) => text.includes('waiting for it to'));
}

function causeOf({ code, message, fix, damaged = false }: EtcdCause, line: string): EtcdLogCause {
  return { code, message, fix, damaged, line: shortened(line, LONGEST) };
}

function linesOf(log: string): readonly Line[] {
  const texts = log.split('\n').map(raw => unwrapped(raw).replace(COLOUR, '').replace(PREFIX, '').trimEnd());
  return texts.flatMap((text, at) => {
    if (!RUNTIME_ERROR.test(text)) return lineOf(text);
    const [place] = texts.slice(at, at + NEAR).flatMap(line => PLACE.exec(line)?.[1] ?? []);
    return [{ text: place === undefined ? text : `${text}, in ${place}`, deadly: true }];
  });
}

function lineOf(text: string): readonly Line[] {
  if (text === '' || ROUTINE.test(text)) return [];
  if (text.startsWith('{')) return jsonLine(text);
  const [, level, message] = CAPNSLOG.exec(text) ?? [];
  if (message !== undefined) return level === 'D' ? [] : [{ text: message, deadly: level === 'C' }];
  // The message of a nested panic is indented.
  if (/^\tpanic: /.test(text)) return [{ text: text.trim(), deadly: true }];
  if (TRACE.test(text)) return [];
  return [{ text, deadly: DEADLY.test(text) }];
}

function unwrapped(raw: string): string {
  const inner = WRAPPED.exec(raw)?.[1];
  if (inner === undefined) return raw;
  try {
    return (JSON.parse(`"${inner}"`) as string).replace(/\n$/, '');
  } catch {
    return inner;
  }
}

/** The format of zap: the message, and its error field. */
function jsonLine(text: string): readonly Line[] {
  try {
    const { level, msg, error, path } = JSON.parse(text) as Readonly<Record<string, unknown>>;
    const parts = [msg, error, level === 'fatal' || level === 'panic' ? path : undefined];
    const words = parts.filter((one): one is string => typeof one === 'string' && one !== '');
    return [{ text: words.join(': '), deadly: level === 'fatal' || level === 'panic' || level === 'dpanic' }];
  } catch {
    // Truncated in the middle.
    return [{ text, deadly: /"level":"(?:fatal|panic)"/.test(text) }];
  }
}
