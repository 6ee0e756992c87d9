import { readRole } from '../../cluster/record/role';
import type { HostReader } from '../../engine/host';
import { isObject } from '../../engine/json';
import { ask, hostnameOf, lines, readText } from '../../hosts/ask';
import { LocalHost } from '../../hosts/local';
import { CNI_NETWORKS, ETCD_DATA, KUBELET_CONFIG, KUBERNETES, STATIC_PODS } from '../../hosts/paths';
import { benchmarkItems, benchmarkVersion, type Numbered } from '../../kubernetes/benchmark';
import { ENCRYPTION_PROVIDER } from '../../kubernetes/benchmark/items';
import type { FileRule, FlagRule } from '../../kubernetes/benchmark/rules';
import { fromYaml } from '../../formats/yaml';
import { minorOf } from '../../versions/table';
import { type PrintRequest, printResult, type ProcessContext, requireRoot } from '../../run/process-context';
import { labelled } from '../../renderers/findings';
import { recordOf } from '../../cluster/record/record';
import { EXIT } from '../../engine/exit-codes';
import { shell } from '../../engine/shell';

/** The result for one item of the benchmark. */
interface Judged {
  readonly id: string;
  readonly title: string;
  readonly status: 'fails' | 'judge' | 'holds' | 'not-applicable';
  /** The fix, what to consider, or why it does not apply. */
  readonly text?: string;
}

/** The whole report; docs/doctor.md describes its JSON form. */
export interface CisReport {
  readonly v: 1;
  readonly host: string;
  readonly role: 'master' | 'worker';
  /** The benchmark's version, and that of the kubelet here. */
  readonly benchmark: string;
  readonly kubernetes: string;
  readonly items: readonly Judged[];
}

interface Readings {
  /** The flags of each program that runs. */
  readonly flags: ReadonlyMap<string, Readonly<Record<string, string>>>;
  /** The KubeletConfiguration. */
  readonly kubelet: unknown;
  readonly files: readonly { readonly mode: number; readonly owner: string; readonly path: string }[];
  readonly minor: number;
}

/** Prints how this node compares with the benchmark. Returns 1 if an item fails. */
export async function cis(request: PrintRequest, context: ProcessContext): Promise<number> {
  requireRoot(
    context,
    "Only root can compare a node with the benchmark: this needs the cluster's certificates and keys.",
  );
  const report = await examineCis(new LocalHost());
  printResult(request, context, report, cisLines(report));
  return report.items.some(({ status }) => status === 'fails') ? EXIT.failed : EXIT.done;
}

/** Compares this node with the CIS benchmark. Reads files and the arguments of running programs, and changes nothing. */
export async function examineCis(host: HostReader): Promise<CisReport> {
  const { kind } = await readRole(host);
  // Throws with the reason if the host is not a node.
  if (kind !== 'worker') await recordOf(host);
  const role = kind === 'worker' ? kind : 'master';
  const [name, version, flags, files] = await Promise.all([
    hostnameOf(host),
    ask(host, 'kubelet', ['--version']),
    runningFlags(host),
    modesAndOwners(host),
  ]);
  const kubernetes = /v(\S+)/.exec(version.stdout)?.[1] ?? '';
  const minor = minorOf(kubernetes);
  const [kubelet] = fromYaml(await readText(host, flags.get('kubelet')?.['config'] ?? KUBELET_CONFIG)) ?? [];
  const items = benchmarkItems(minor, role).map(item => judged(item, { flags, kubelet, files, minor }));
  return { v: 1, host: name, role, benchmark: benchmarkVersion(minor), kubernetes, items };
}

async function runningFlags(host: HostReader): Promise<Readings['flags']> {
  const { stdout } = await ask(host, 'ps', ['-ww', '-eo', 'args=']);
  const all = lines(stdout).map((line): readonly [string, Record<string, string>] => {
    const flags = [...line.matchAll(/ --([\w-]+)(?:[= ](?!--)(\S*))?/g)];
    const program = /^(?:\S*\/)?(\S+)/.exec(line)?.[1] ?? '';
    return [program, Object.fromEntries(flags.map(([, flag = '', value = 'true']) => [flag, value]))];
  });
  const found = new Map(all);
  const apiserver = found.get('kube-apiserver');
  const path = apiserver?.['encryption-provider-config'];
  if (apiserver !== undefined && path !== undefined) {
    // The first provider is the one that encrypts.
    apiserver[ENCRYPTION_PROVIDER] =
      /providers:\s*- *["']?(\w+)/.exec(await readText(host, path))?.[1] ?? 'unreadable';
  }
  return found;
}

async function modesAndOwners(host: HostReader): Promise<Readings['files']> {
  const units = ['/usr/lib', '/etc'].flatMap(folder =>
    ['', '.d'].map(end => `${folder}/systemd/system/kubelet.service${end}`),
  );
  const places = [KUBERNETES, CNI_NETWORKS, ETCD_DATA, KUBELET_CONFIG, ...units];
  const how = ['-maxdepth', '3', '-not', '-type', 'l', '-printf', '%m %u:%g %p\\n'];
  const { stdout } = await ask(host, 'find', ['-H', ...places, ...how]);
  return lines(stdout).map(line => {
    const [mode = '', owner = '', ...path] = line.split(' ');
    return { mode: parseInt(mode, 8), owner, path: path.join(' ') };
  });
}

function judged({ id, title, rule }: Numbered, readings: Readings): Judged {
  const about = { id, title };
  if ('judge' in rule) return { ...about, status: 'judge', text: rule.judge };
  if ('never' in rule) return { ...about, status: 'not-applicable', text: rule.never };
  if ('path' in rule) return { ...about, ...ofFiles(rule, readings) };
  const fix = flagFix(rule, readings);
  return fix === undefined ? { ...about, status: 'holds' } : { ...about, status: 'fails', text: fix };
}

function ofFiles({ path, mode }: FileRule, { files, minor }: Readings): Pick<Judged, 'status' | 'text'> {
  const all = files.filter(file => path.test(file.path));
  if (all.length === 0) return { status: 'not-applicable', text: 'There is no such file here.' };
  const most = mode?.(minor);
  const wrong = all.filter(file =>
    most === undefined ? file.owner !== 'root:root' : (file.mode & ~most) !== 0,
  );
  if (wrong.length === 0) return { status: 'holds' };
  const command = most === undefined ? 'chown root:root' : `chmod ${most.toString(8)}`;
  return { status: 'fails', text: `${command} ${shell`${wrong.map(file => file.path)}`}` };
}

/** Undefined if the flags are as they should be. */
function flagFix(rule: FlagRule, { flags, kubelet }: Readings): string | undefined {
  const { program, wanted, field, unset = '', left } = rule;
  const programFlags = flags.get(program);
  if (programFlags === undefined)
    return `${program} does not run here: \`kube-el7-install doctor\` may say why.`;
  const configured = field === undefined ? undefined : fieldOf(kubelet, field);
  const names = rule.flags in programFlags ? [rule.flags] : rule.flags.split(' ');
  const wrong = names.filter(name => !wanted.holds(programFlags[name] ?? configured ?? unset));
  if (wrong.length === 0) return undefined;
  const [where, shown] =
    program === 'kubelet'
      ? [`${KUBELET_CONFIG}, and restart the kubelet`, [field ?? `--${rule.flags}`]]
      : [
          `${STATIC_PODS}/${program === 'etcd' ? 'etcd-cluster' : program}.yaml`,
          wrong.map(one => `--${one}`),
        ];
  const why = left === undefined ? '' : ` HARDENING=yes does not do that: ${left}`;
  return `${wanted.fix(shown.join(' and '))} in ${where}.${why}`;
}

function fieldOf(document: unknown, field: string): string | undefined {
  const value = field
    .split('.')
    .reduce<unknown>((within, name) => (isObject(within) ? within[name] : undefined), document);
  if (value === undefined || value === null) return undefined;
  return Array.isArray(value) ? value.join() : JSON.stringify(value).replace(/^"|"$/g, '');
}

const GROUPS = {
  fails: 'FAIL',
  judge: 'MANUAL REVIEW',
  holds: 'PASS',
  'not-applicable': 'NOT APPLICABLE',
} as const;

/** The report as text, with what needs attention first. */
export function cisLines({ host, role, benchmark, kubernetes, items }: CisReport): readonly string[] {
  const groups = Object.entries(GROUPS).map(([status, title]) => ({
    title,
    own: items.filter(item => item.status === status),
  }));
  return [
    `CIS Kubernetes Benchmark ${benchmark}, for Kubernetes ${kubernetes}, on the ${role} ${host}`,
    groups.map(({ title, own }) => `${title.toLowerCase()}: ${own.length}`).join(', '),
    ...groups
      .filter(({ own }) => own.length > 0)
      .flatMap(({ title, own }) => ['', title, ...own.flatMap(itemLines)]),
  ];
}

function itemLines({ id, title, text }: Judged): readonly string[] {
  const more = text === undefined ? [] : labelled(' '.repeat(8), text);
  return [...labelled(id.padEnd(8), title), ...more];
}
