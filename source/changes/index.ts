import type { Changes, CertificateSpec, Change, ChangeSummary, Content, Probe } from '../engine/change';
import type { Host, Command } from '../engine/host';
import { MASK, Secret, SecretBytes } from '../engine/secret';
import { commandLine } from '../engine/watch';
import { octal, seconds } from '../engine/format';
import { DAY_MINUTES, MINUTE_MS } from '../pki/holds';
import { isBuilt, isMerged } from './fill-template';
import { perform, serviceCommand } from './perform';
import type { UndoRecord } from './undo/undo-record';
import { yumCommand } from '../packages/yum';

/** Where the undo information is recorded before each change, if at all; `place` is the name of another host. */
interface Recorded {
  readonly record?: UndoRecord;
  readonly place?: string;
  /** The hosts that a change may name. */
  readonly others?: ReadonlyMap<string, Host>;
}

/** The engine's port for changes on one host. */
export function changesOn(own: Host, { record, others, ...recorded }: Recorded = {}): Changes {
  return {
    describe,
    async perform(change, context) {
      const { on } = change;
      const [host, place] = on === undefined ? [own, recorded.place] : [others?.get(on), on];
      if (host === undefined) throw new Error(`${on ?? ''} is not one of the run's hosts`);
      await record?.before(host, change, context, place);
      await perform(host, change, context);
      await record?.after(host, change, context, place);
    },
  };
}

/** Describes a change for people. The plan shows exactly what `perform` does. */
export function describe(change: Change): ChangeSummary {
  const { title, detail } = wording(change);
  return { kind: change.kind, title: change.on === undefined ? title : `on ${change.on}: ${title}`, detail };
}

function wording(change: Change): { readonly title: string; readonly detail: readonly string[] } {
  switch (change.kind) {
    case 'write':
      return { title: change.path, detail: [`mode ${octal(change.mode)}`, ...contentLines(change.content)] };
    case 'directory':
      return { title: `${change.path}/`, detail: [`mode ${octal(change.mode)}`] };
    case 'link':
      return { title: `${change.path} -> ${change.target}`, detail: [] };
    case 'remove':
      return { title: `remove ${change.path}`, detail: [] };
    case 'install':
      return {
        title: `yum install ${change.packages.join(' ')}`,
        detail: [commandLine(yumCommand('install', change.packages))],
      };
    case 'service':
      return { title: commandLine(serviceCommand(change)), detail: [] };
    case 'certificate':
      return certificateWording(change.certificate);
    case 'run':
      return { title: change.title, detail: [...commandLines(change.command), ...manner(change)] };
    case 'merge':
      return {
        title: change.title,
        detail: [
          `${change.request.method ?? 'PATCH'} ${change.request.url}`,
          ...contentLines(change.content),
          ...manner(change),
        ],
      };
    case 'await':
      return {
        title: `wait until ${change.condition.title}`,
        detail: [
          `at most ${seconds(change.timeoutMs)}${change.optional ? ', then the run continues anyway' : ''}`,
          ...(change.condition.kind === 'all' ? change.condition.of : [change.condition]).flatMap(
            questionLines,
          ),
        ],
      };
  }
}

function questionLines(question: Probe): readonly string[] {
  return question.kind === 'command'
    ? commandLines(question.command)
    : [`${question.request.method ?? 'GET'} ${question.request.url}`];
}

/** The options of a command or request, in addition to what is run or sent. */
function manner({ retry, already, keepOutput }: Partial<Omit<Extract<Change, { kind: 'run' }>, 'kind'>>) {
  return [
    ...(retry
      ? [
          `again every second while ${retry.meaning ?? `it says ${retry.while}`}, at most ${seconds(retry.withinMs)}`,
        ]
      : []),
    ...(already ? [`counts as done if the output has ${already}`] : []),
    ...(keepOutput ? [`output to ${keepOutput.path}, mode ${octal(keepOutput.mode)}`] : []),
  ];
}

function certificateWording(spec: CertificateSpec): { title: string; detail: readonly string[] } {
  const names = [...spec.dnsNames, ...spec.addresses];
  const ends = new Date(Date.now() + spec.minutes * MINUTE_MS).toISOString();
  const expires = spec.minutes < DAY_MINUTES ? `${ends.slice(0, 16)}Z` : ends.slice(0, 4);
  const subject = [
    ...(spec.organization === undefined ? [] : [`O=${spec.organization}`]),
    `CN=${spec.commonName}`,
  ];
  return {
    // A word after "client.key:" would be masked as a secret.
    title: `${spec.certPath}, ${spec.keyPath.slice(spec.keyPath.lastIndexOf('/') + 1)} (${usage(spec)}, expires ${expires})`,
    detail: [
      `subject ${subject.join(', ')}`,
      ...(names.length > 0 ? [`names ${names.join(', ')}`] : []),
      spec.issuer ? `signed by ${spec.issuer.certPath}` : 'signed by itself',
      `key ${spec.keyPath}, mode 0600`,
    ],
  };
}

function usage(spec: CertificateSpec): string {
  return { ca: 'new CA', server: 'server', client: 'client', peer: 'peer' }[spec.usage];
}

function contentLines(content: Content): readonly string[] {
  if (content instanceof Secret || content instanceof SecretBytes) return [MASK];
  if (typeof content === 'string') return lines(content);
  if (isMerged(content)) return lines(content.shown);
  if (isBuilt(content)) return [`made from ${content.from}`];
  const text = content.template.replace(/\{\{([^{}]+)\}\}/g, (place, name: string) => {
    const file = content.files[name];
    if (!file) return place;
    if ('nested' in file) return `(${contentLines(file.nested).length} lines, ${file.encoding})`;
    return file.secret ? MASK : `(from ${file.path}${file.encoding === 'base64' ? ', base64' : ''})`;
  });
  return lines(text);
}

function commandLines(command: Command): readonly string[] {
  const { input } = command;
  const inputs = input === undefined ? [] : input instanceof Secret ? [MASK] : lines(input);
  // A script has several lines, and a row of the plan has one.
  return [...lines(commandLine(command)), ...inputs.map(line => `< ${line}`)];
}

function lines(text: string): readonly string[] {
  return text.replace(/\n$/, '').split('\n');
}
