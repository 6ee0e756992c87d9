import { isLogged, logMessage } from './log-line';
import { shortened } from './secret-shapes';

const LONGEST = 400;
/** The JSON fields that contain the message: in Kubernetes' Status, etcd's gateway, zap's log lines, errors of registries, docker's events, and the masters' reports. */
const SENTENCES = ['message', 'msg', 'refused', 'error', 'errorDetail', 'detail', 'reason', 'did'] as const;
const SHOWN_FIELDS = 4;
/** Words in a program's output that indicate the cause of a failure. */
const TELLING =
  /\b(?:err(?:or)?|fail(?:ed|ure|s)?|fatal|panic|cannot|can't|could not|couldn't|unable|denied|refused|forbidden|unauthorized|invalid|unknown|no such|not found|no space|not permitted|does(?: not|n't) exist|already exists|timed? ?out|timeout|conflicts?|busy|unexpected|wrong fs type|requires|does not match|nothing provides|no package|not correct for)\b/i;

/** A web page, or a part of one as from a load balancer, with its title or first heading. */
const HTML =
  /^(?:<\?xml[^>]*>\s*|<!--[^]*?-->\s*)*(?=<(?:!doctype html|html|head|body|h\d)\b)[^]*?(?:<(title|h\d)>\s*([^<]{1,100}?)\s*<\/\1>|$)/i;

/**
 * The message of an answer or a log line, in one line: the message field of JSON, the title of an HTML page,
 * the message in the XML of an object store, or the last line of other text. Undefined if it is empty.
 */
export function sentenceOf(text: string): string | undefined {
  const trimmed = text.trim();
  if (trimmed === '') return undefined;
  const page = HTML.exec(trimmed);
  if (page !== null) return `an HTML page${page[2] === undefined ? '' : `, "${page[2]}"`}`;
  const [, ofStore] = /^<\?xml[^]*<Message>([^<]+)<\/Message>/.exec(trimmed) ?? [];
  if (ofStore !== undefined) return cut(ofStore);
  const whole = inJson(trimmed);
  if (whole !== undefined) return cut(whole);
  const last = trimmed.split('\n').at(-1)?.trim() ?? '';
  const failed = [...trimmed.matchAll(/^\[-\](\S+) failed/gm)].map(([, check = '']) => check);
  if (failed.length > 0) return cut(`${last}: ${failed.join(', ')}`);
  // The logs of container runtimes on a terminal have another form.
  const line = isLogged(last) ? logMessage(last) : last.replace(/^[A-Z]{4}\[\d+\] /, '');
  const [, before = '', json = ''] = /^([^{[]{0,200}?)([{[].*)$/.exec(line) ?? [];
  const message = json === '' ? undefined : inJson(json);
  return cut(message === undefined ? line : before + message);
}

/** Lines of kubeadm, yum, systemctl, kubectl drain and others that name no reason, or only repeat that there is one. */
const ADVICE =
  /^(?:To see the stack trace of this error|\[preflight\] If you know what you are doing|Error Summary|Error downloading packages:|Trying other mirror|Failed: |To force a start use|Error occurred at line: |error: unable to drain node "[^"]*", aborting|(?:There are pending pods in node .*)?error when evicting .*: global timeout reached|missing codepage or helper program|the device is found by lsof|(?:Error in|Non-fatal) \w+ scriptlet|warning: %\w+\(|tar: (?:Error is not recoverable|Exiting with failure status))|\[Errno 256\] No more mirrors/;
/** A failed check of kubeadm. */
export const KUBEADM_CHECK = /^\s*\[ERROR [\w.-]+\]: (.+)/;

/** What rpm prints after the output of a package's script, and yum before the next output. */
const SCRIPT_FAILED = /^error: %\w+\(\S+\) scriptlet failed/;
const OF_YUM = /^\s*$|^\s*(?:Installing|Updating|Cleanup|Erasing) *: |scriptlet/;

/**
 * Why a program failed, from its output: kubeadm's failed checks, the last output of a failed package script,
 * the last line that reports a failure, or else the last line.
 */
export function reasonIn(lines: readonly string[]): string | undefined {
  const checks = lines.flatMap(line => KUBEADM_CHECK.exec(line)?.[1] ?? []);
  if (checks.length > 0) return cut(checks.join('; '));
  const script = lines.findIndex(line => SCRIPT_FAILED.test(line));
  const before = lines[script - 1];
  if (before !== undefined && !OF_YUM.test(before)) return sentenceOf(before);
  const all = lines.flatMap(
    (line, at) => sentenceOf(/\w:\s*$/.test(line) ? `${line.trim()} ${nextIn(lines, at)}` : line) ?? [],
  );
  const causes = all.filter(line => !ADVICE.test(line));
  return causes.filter(line => TELLING.test(line)).at(-1) ?? causes.at(-1) ?? all.at(-1);
}

/** What follows a heading such as yum's "Transaction check error:". */
function nextIn(lines: readonly string[], at: number): string {
  return (
    lines
      .slice(at + 1)
      .find(line => line.trim() !== '')
      ?.trim() ?? ''
  );
}

/** A line of a program's output for people: the message of a JSON object, such as etcd's log lines; other lines stay as they are. */
export function withoutJson(line: string): string {
  return (line.startsWith('{"') ? inJson(line) : undefined) ?? line;
}

function inJson(text: string): string | undefined {
  if (!/^[{[]/.test(text)) return undefined;
  try {
    return ofValue(JSON.parse(text));
  } catch {
    return undefined;
  }
}

function ofValue(value: unknown): string {
  if (typeof value === 'string') return value;
  if (Array.isArray(value)) return value.length === 0 ? 'an empty list' : ofValue(value[0]);
  if (typeof value !== 'object' || value === null) return String(value);
  const fields = value as Readonly<Record<string, unknown>>;
  if (Array.isArray(fields['errors']) && fields['errors'].length > 0) return ofValue(fields['errors'][0]);
  const found = SENTENCES.flatMap(name => {
    const value = fields[name];
    return value === undefined || value === null || value === '' ? [] : [ofValue(value)];
  });
  const [first, second] = [...new Set(found)];
  if (first !== undefined)
    return second === undefined || first.includes(second) ? first : `${first}: ${second}`;
  const plain = Object.entries(fields).filter(([, one]) =>
    ['string', 'number', 'boolean'].includes(typeof one),
  );
  if (plain.length === 0) return 'an answer without a message';
  return plain
    .slice(0, SHOWN_FIELDS)
    .map(([name, one]) => `${name}: ${String(one)}`)
    .join(', ');
}

function cut(text: string): string {
  return shortened(text.replace(/\s+/g, ' ').trim(), LONGEST);
}
