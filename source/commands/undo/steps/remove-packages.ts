import { run, type Change } from '../../../engine/change';
import type { HostReader } from '../../../engine/host';
import { askOrFail, lines } from '../../../hosts/ask';

const REMOVE_MS = 10 * 60_000;
/** It may be the running kernel, or that of the next boot. */
const KERNEL = /^kernel(-|$)/;

/**
 * Removes the requested packages that were not installed before, and the others from the same rpm transaction; without
 * kernels, and without packages that others depend on.
 */
export async function removePackages(
  host: HostReader,
  wanted: readonly string[],
  before: readonly string[],
): Promise<readonly Change[]> {
  const had = new Set(before);
  const isOurs = ([name]: readonly [string, string]): boolean => !had.has(name) && !KERNEL.test(name);
  const asked = (await installed(host, ['-q', ...wanted])).filter(isOurs);
  if (asked.length === 0) return [];
  const transactions = new Set(asked.map(([, transaction]) => transaction));
  const all = (await installed(host, ['-qa']))
    .filter(isOurs)
    .filter(([, transaction]) => transactions.has(transaction));
  const names = await unneeded(host, all.map(([name]) => name).sort());
  // With rpm, because yum would remove dependent packages, too.
  return names.length === 0
    ? []
    : [run(`Remove the packages ${names.join(', ')}`, ['rpm', '-e', ...names], REMOVE_MS)];
}

/** The names, with the transaction that installed each. */
async function installed(host: HostReader, args: readonly string[]) {
  const query = [...args, '--qf', '%{NAME} %{INSTALLTID}\\n'];
  const { stdout } = await askOrFail(host, 'rpm', query);
  return lines(stdout)
    .map(line => line.split(' '))
    .flatMap(([name = '', transaction = '', ...rest]) =>
      rest.length === 0 && /^\d+$/.test(transaction) ? [[name, transaction] as const] : [],
    );
}

/** Removes packages from the list that others depend on, until rpm accepts the rest. */
async function unneeded(host: HostReader, names: readonly string[]): Promise<readonly string[]> {
  let left = names;
  for (;;) {
    if (left.length === 0) return [];
    const { code, stdout, stderr } = await askOrFail(host, 'rpm', ['-e', '--test', ...left]);
    if (code === 0) return left;
    const needs = [...(stdout + stderr).matchAll(/^\s*(.+) is needed by \(installed\) /gm)];
    const kept = new Set<string>();
    for (const [, what = ''] of needs) {
      const capability = what.split(' ')[0] ?? '';
      const found = await askOrFail(host, 'rpm', ['-q', '--whatprovides', '--qf', '%{NAME}\\n', capability]);
      for (const name of lines(found.stdout)) kept.add(name);
    }
    const rest = left.filter(name => !kept.has(name));
    // If rpm refuses for another reason, nothing is removed.
    if (rest.length === left.length) return [];
    left = rest;
  }
}
