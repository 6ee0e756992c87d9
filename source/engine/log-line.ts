import { parseObject } from './json';

/** The short format of journald: "Sep 13 17:30:09 host kubelet[18094]: ". */
const JOURNAL = /^[A-Z][a-z]{2} [ \d]\d \d{2}:\d{2}:\d{2} \S+ [^\s:]+: /;

/** What journald, or the runtime with --timestamps, puts before each line of a program. */
export const LINE_START = new RegExp(String.raw`${JOURNAL.source}|^\d{4}-\d\d-\d\dT[\d:.]+(?:Z|[+-][\d:]+) `);

/** The header of klog: "E1123 06:41:51.937984    1031 pod_workers.go:191] ". */
const KLOG = /^[IWEF]\d{4} \S+\s+\d+ \S+\] /;

/** Whether a line is one of klog or of logrus. */
export function isLogged(line: string): boolean {
  return KLOG.test(line) || /^time="[^"]*" level=\w+ msg="/.test(line);
}

/** From 1.24 on, klog writes a value of several lines as it is, between `err=<` and ` >`. EL7's journald removes the indent. */
export function withoutBreaks(log: string): string {
  return log.replace(/=<\n([^]*?)\n ?>(?=\s|$)/g, (_, value: string) => `=${JSON.stringify(value)}`);
}

const QUOTED = String.raw`"((?:[^"\\]|\\.)*)"`;
const STRUCTURED = new RegExp(`^${QUOTED}((?: [\\w.-]+=(?:"(?:[^"\\\\]|\\\\.)*"|\\{[^{}"]*\\}|\\S*))+)\\s*$`);
const PAIR = new RegExp(`([\\w.-]+)=(?:${QUOTED}|(\\S*))`, 'g');

/**
 * The message of a log line, without its time and source: the same text from klog's plain format (Kubernetes up to 1.20), its
 * structured format (from 1.21, "message" err="…"), and logrus (docker's level=error msg="…"), which escape quotes.
 */
export function logMessage(line: string): string {
  const text = line.replace(JOURNAL, '').replace(KLOG, '').trim();
  // With --logging-format=json (component-base: logs/json).
  const { msg: msgField, err: why } = text.startsWith('{"ts":') ? (parseObject(text) ?? {}) : {};
  if (typeof msgField === 'string') return typeof why === 'string' ? `${msgField}: ${why}` : msgField;
  const [, message, pairs = ''] = STRUCTURED.exec(text) ?? [];
  if (message !== undefined) {
    const { err, pod } = valuesOf(pairs);
    return (
      [message, err]
        .flatMap(one => one ?? [])
        .map(unescaped)
        .join(': ') + (pod === undefined ? '' : ` (${pod})`)
    );
  }
  if (/^time="[^"]*" level=\w+ msg=/.test(text)) {
    const { msg, error } = valuesOf(text);
    return [msg, error]
      .flatMap(one => one ?? [])
      .map(unescaped)
      .join(': ');
  }
  return unescaped(text);
}

function valuesOf(pairs: string): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    [...pairs.matchAll(PAIR)].map(([, name = '', quoted, bare]) => [name, quoted ?? bare]),
  );
}

/** Quotes in a nested error are escaped several times. */
function unescaped(text: string): string {
  return withoutObjects(text.replace(/\\+(["'])/g, '$1').replace(/\\[nt]/g, ' '));
}

/** An object in Go's form, such as &Container{Name:etcd,Image:…}: its name is enough, and the reason is behind it. */
function withoutObjects(text: string): string {
  const { index = 0, 0: type = '' } = /&(?:\w+\.)?[A-Z]\w*(?=\{)/.exec(text) ?? {};
  if (type === '') return text;
  let end = index + type.length;
  let depth = 0;
  do {
    depth += text[end] === '{' ? 1 : text[end] === '}' ? -1 : 0;
    end += 1;
  } while (depth > 0 && end < text.length);
  const name = /\bName:"?([\w.-]+)/.exec(text.slice(index, end))?.[1] ?? '…';
  return depth > 0 ? text : text.slice(0, index) + name + withoutObjects(text.slice(end));
}
