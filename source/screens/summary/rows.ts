import { sourceName, type RestoreSource } from '../../cluster/diagnosis';
import type { CertificateExpiry, Summary } from '../../engine/event';
import type { RunState } from '../../engine/view/run-types';
import { stageMs } from '../../engine/view/stage';
import { duration, count, DAY_MS, listed } from '../../engine/format';
import { changedLines } from '../failure/rows';
import { plain, type Row, labelledRows } from '../frame/rows';
import { votersText, memberRows } from '../run/member-rows';
import { commandOf, type ScreensState } from '../state';
import { cut, fit, shorten, textWidth, wrap } from '../terminal/width';

/** The space next to a stage's title and its bar, and the rest for a long title or name. */
const BAR_FIELDS = 16;
const SHORTEST_BAR = 12;
const SHORTEST_NAME = 12;

/** The width of the labels "kubeconfig", "Log" and so on. */
const LABEL = 15;

function heading(text: string): Row {
  return [{ text: ` ${text}`, bold: true }];
}

function labelled(label: string, text: string): Row {
  return [{ text: ` ${label}`.padEnd(LABEL), bold: true }, { text }];
}

function nodeRows(nodes: Summary['nodes'], columns: number): readonly Row[] {
  const cells = [
    ['node', 'address', 'roles', 'status', 'version'],
    ...nodes.map(node => [node.name, node.address, node.roles, node.status, node.version]),
  ];
  const [names = 0, ...others] = [0, 1, 2, 3, 4].map(column =>
    Math.max(...cells.map(row => row[column]?.length ?? 0)),
  );
  // Cut the end of a name: the hostnames of a cloud usually differ at their beginning.
  const taken = others.reduce((sum, width) => sum + width + 3, 3);
  const widths = [Math.min(names, Math.max(SHORTEST_NAME, columns - taken)), ...others];
  return cells.map((row, index) => [
    {
      text: `   ${row.map((cell, column) => fit(cell, widths[column] ?? 0)).join('   ')}`,
      bold: index === 0,
    },
  ]);
}

/** What most operators do next, as commands that can be copied: the join command itself has a secret. */
const NEXT = [
  ['kube-el7-install prepare', 'first, on each new worker'],
  ['kube-el7-install join-command', 'prints what to run there'],
  ['kube-el7-install snapshot schedule', 'shows how to back up etcd'],
  ['kube-el7-install doctor', 'checks the cluster'],
] as const;

function soonestFirst(certificates: readonly CertificateExpiry[]): readonly CertificateExpiry[] {
  return [...certificates].sort(
    (one, other) => one.expires.localeCompare(other.expires) || one.path.localeCompare(other.path),
  );
}

function expiry({ expires }: CertificateExpiry, now: number): string {
  const days = Math.floor((Date.parse(expires) - now) / DAY_MS);
  return `${expires.slice(0, 10)}, in ${count(days, 'day')}`;
}

/** The number of certificates, and the first one to expire. */
function certificateRow(certificates: readonly CertificateExpiry[], columns: number): Row {
  const [first] = soonestFirst(certificates);
  if (first === undefined) return labelled('Certificates', 'none was found');
  const text = `${certificates.length}, the first expires ${first.expires.slice(0, 10)}: `;
  return labelled('Certificates', text + shorten(first.path, columns - LABEL - text.length - 1));
}

/** All certificates by expiry date, the notes, and the file with the complete join command. */
export function detailRows(run: RunState, now: number, columns: number): readonly Row[] {
  const { certificates = [], notes = [], join } = run.end?.summary ?? {};
  return [
    heading('Certificates expire'),
    ...soonestFirst(certificates).map(certificate =>
      plain(`   ${fit(expiry(certificate, now), 26)} ${shorten(certificate.path, columns - 31)}`),
    ),
    ...(notes.length === 0 ? [] : [heading('Notes')]),
    ...notes.flatMap(note =>
      wrap(note, columns - 6).map((text, index) => plain(`   ${index === 0 ? '·' : ' '} ${text}`)),
    ),
    ...(join === undefined
      ? []
      : [heading('The join command, with its token'), plain(`   ${join.file}, readable only by root`)]),
  ];
}

export function barRows(run: RunState, columns: number): readonly Row[] {
  const stages = run.stages.map(stage => ({ title: stage.title, ms: stageMs(stage, 0) ?? 0 }));
  const longest = Math.max(1, ...stages.map(({ ms }) => ms));
  const widest = Math.max(0, ...stages.map(({ title }) => textWidth(title)));
  const titles = Math.min(widest, columns - BAR_FIELDS - SHORTEST_BAR);
  const room = Math.min(60, columns - titles - BAR_FIELDS);
  return stages.map(({ title, ms }) => [
    { text: `   ${fit(title, titles)} ${(ms / 1000).toFixed(1).padStart(7)} s ` },
    { text: '█'.repeat(Math.round((ms / longest) * room)), tone: 'accent' },
  ]);
}

/** For several masters and a VIP: the endpoint, and how many failures etcd tolerates. */
function clusterRows({ members, values }: RunState, columns: number): readonly Row[] {
  const vip = values.find(({ name }) => name === '--vip')?.value ?? '';
  return [
    ...(vip === '' ? [] : labelledRows('VIP', wrap(vip, columns - LABEL), LABEL)),
    ...(members.length > 1 ? [labelled('etcd', votersText(members))] : []),
  ];
}

type Node = Summary['nodes'][number];

function isMaster({ roles }: Node): boolean {
  return /\b(master|control-plane)\b/.test(roles);
}

const FOLDED_NODES = 6;

/** Of many nodes, the masters come first, and then those that are not Ready. */
function firstNodeRows(nodes: Summary['nodes'], columns: number): readonly Row[] {
  if (nodes.length <= FOLDED_NODES + 1) return nodeRows(nodes, columns);
  const isReady = ({ status }: Node) => status === 'Ready';
  const rank = (node: Node) => (isMaster(node) ? 0 : isReady(node) ? 2 : 1);
  const sorted = [...nodes].sort((one, other) => rank(one) - rank(other));
  const more = sorted.slice(FOLDED_NODES);
  const text = `   and ${more.length} more, ${more.filter(isReady).length} of them Ready: see kube-el7-install nodes`;
  return [...nodeRows(sorted.slice(0, FOLDED_NODES), columns), [{ text }]];
}

/** What the operator needs next. */
function nextRows(run: RunState, summary: Summary, columns: number): readonly Row[] {
  return [
    ...clusterRows(run, columns),
    labelled('kubeconfig', summary.kubeconfig),
    labelled('Log', run.log),
    ...NEXT.map(([command, does], index) => [
      ...labelled(index === 0 ? 'Next, as root' : '', fit(command, 35)),
      { text: ` ${does}` },
    ]),
    certificateRow(summary.certificates, columns),
  ];
}

function titleRow(run: RunState, columns: number): Row {
  const { changed = 0, unchanged = 0, ms = 0 } = run.end ?? {};
  const result = changed === 0 ? 'Everything is up to date' : 'Kubernetes is up';
  const nodes = run.end?.summary?.nodes ?? [];
  const masters = nodes.filter(isMaster).length;
  const workers = nodes.length - masters;
  const where =
    masters < 2
      ? ` on ${run.host}`
      : `: ${count(masters, 'master')}${workers === 0 ? '' : `, ${count(workers, 'worker')}`}`;
  const counts = `   ${count(changed, 'step')} changed, ${unchanged} unchanged, ${duration(ms)}`;
  const title = ` ✔ ${result}`;
  const room = Math.max(SHORTEST_NAME, columns - textWidth(title) - textWidth(counts));
  return [{ text: title + cut(where, room), bold: true, tone: 'good' }, { text: counts }];
}

function noSummaryRows(run: RunState, columns: number): readonly Row[] {
  return [titleRow(run, columns), labelled('Log', run.log), ...barRows(run, columns)];
}

/** The summary for 24 lines: notes and certificates are reduced to one line each. */
export function foldedRows(run: RunState, columns: number): readonly Row[] {
  const summary = run.end?.summary;
  if (summary === undefined) return noSummaryRows(run, columns);
  const notes = summary.notes.length;
  const them = notes === 1 ? 'it' : 'them';
  return [
    titleRow(run, columns),
    ...firstNodeRows(summary.nodes, columns),
    ...nextRows(run, summary, columns),
    ...(notes === 0 ? [] : [labelled('Notes', `${notes}: c shows ${them}, and all certificates`)]),
    ...barRows(run, columns),
  ];
}

/** The complete summary, for large terminals and for the scrollback; `now` is for the remaining days of certificates. */
export function wholeRows(run: RunState, now: number, columns: number): readonly Row[] {
  const summary = run.end?.summary;
  return summary === undefined
    ? noSummaryRows(run, columns)
    : [
        titleRow(run, columns),
        ...nodeRows(summary.nodes, columns),
        ...nextRows(run, summary, columns),
        ...barRows(run, columns),
        ...detailRows(run, now, columns),
      ];
}

const END_LABEL = 11;

function quorum({ run }: ScreensState): string {
  return run.members.length === 0 ? '' : `: ${votersText(run.members).replaceAll(' · ', ', ')}`;
}

function restoredBy({ aim }: ScreensState): RestoreSource | undefined {
  return aim !== undefined && 'restored' in aim ? aim.restored : undefined;
}

function title(state: ScreensState): string {
  const { aim, run } = state;
  const nothing = run.end?.changed === 0;
  switch (commandOf(state)) {
    case 'undo':
      return nothing ? 'There was nothing left to undo' : `The last run on ${run.host} is undone`;
    case 'reset':
      return nothing ? `${run.host} was reset already` : `${run.host} is reset to its prepared state`;
    case 'certs renew':
      return nothing ? 'No certificate needed to be renewed' : 'The certificates are renewed';
    case 'certs rotate-ca':
      return 'This run of the CA rotation is complete';
    case 'upgrade':
      return nothing ? 'Kubernetes was up to date' : 'Kubernetes is upgraded';
    case 'readd-member':
      break;
    case 'prepare':
      return nothing ? `${run.host} was prepared already` : `${run.host} is prepared`;
    default:
      return `The run on ${run.host} has succeeded`;
  }
  if (restoredBy(state) !== undefined) return `The cluster is restored${quorum(state)}`;
  if (run.stages.some(({ id }) => id === 'restore-give-up'))
    return `The restore is aborted: etcd here continues with its own data${quorum(state)}`;
  const putBack = aim !== undefined && 'putBack' in aim ? aim.putBack : [];
  const who = listed(putBack);
  if (who === '') return `All etcd members are up to date${quorum(state)}`;
  return `${who} ${putBack.length === 1 ? 'is' : 'are'} back${quorum(state)}`;
}

function next(state: ScreensState): string | undefined {
  switch (commandOf(state)) {
    case 'undo':
      // Without that stage, the cluster still exists.
      return state.run.stages.some(({ id }) => id === 'take-down')
        ? 'To install again, run kube-el7-install: it creates a new, empty cluster.'
        : undefined;
    case 'reset':
      return 'You can install it again (kube-el7-install), or join it to a cluster.';
    case 'readd-member':
      return restoredBy(state) === undefined || state.examination?.found?.members.length === 1
        ? undefined
        : 'A single member tolerates no failure. Replace the other masters: reset or reinstall each, prepare it, join it (kube-el7-install join-command), then run kube-el7-install readd-member here.';
    default:
      return undefined;
  }
}

/** The result of a run that is not an installation; `printed` for the scrollback. */
export function endRows(state: ScreensState, printed = false): readonly Row[] {
  const { run, size } = state;
  const restored = restoredBy(state);
  const { changed = 0, unchanged = 0, ms = 0, summary } = run.end ?? {};
  const room = size.columns - END_LABEL - 1;
  const row = (label: string, lines: readonly string[]) => labelledRows(label, lines, END_LABEL);
  // The loss has a row of its own.
  const notes = (summary?.notes ?? state.notes ?? []).filter(note => note !== restored?.loss);
  // A note after a colon is a command. Copied from several lines, it would run in pieces.
  const noteLines = (note: string, at: number): readonly string[] => {
    if (notes[at - 1]?.endsWith(':') !== true) return wrap(note, room);
    return printed ? [note] : [...wrap(note, room), '(To copy it, press q: it is then printed as one line.)'];
  };
  const after = next(state);
  return [
    ...wrap(`✔ ${title(state)}`, size.columns - 2).map((text): Row => [
      { text: ` ${text}`, bold: true, tone: 'good' },
    ]),
    ...row('Run', [`${count(changed, 'step')} changed, ${unchanged} unchanged, ${duration(ms)}`]),
    ...(run.members.length === 0 ? [] : memberRows(run, size.columns)),
    ...(restored === undefined ? [] : row('From', wrap(sourceName(restored), room))),
    ...(restored === undefined ? [] : row('Data', wrap(restored.loss, room))),
    ...row('Changed', changed === 0 ? [] : changedLines(run.changed, room)),
    ...row('Notes', notes.flatMap(noteLines)),
    ...row('Next', after === undefined ? [] : wrap(after, room)),
    ...(run.log === '' ? [] : row('Log', [run.log])),
    ...barRows(run, size.columns),
  ];
}
