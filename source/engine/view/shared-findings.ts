import type { Finding } from '../check';
import { listed } from '../format';
import type { CheckState } from './run-types';

/** Where the findings are shown that other hosts share, but not this one. */
const OTHER_HOSTS = { id: 'ssh', title: 'Other hosts, over ssh' } as const;

/** The check of another host has the ID ssh-NAME, and its problems begin with "NAME: " (preflight/ssh.ts). */
function locate(id: string, finding: Finding) {
  const name = id.slice('ssh-'.length);
  const isRemote = id.startsWith('ssh-') && finding.message.startsWith(`${name}: `);
  const message = isRemote ? finding.message.slice(`${name}: `.length) : finding.message;
  const key = JSON.stringify([finding.level, message, finding.fix, finding.confirm]);
  return { id, finding, isRemote, host: isRemote ? name : 'this host', message, key };
}

/**
 * The checks as they are shown: a problem that several hosts share appears once, with their names,
 * under this host's check if it has the problem too. Events keep each host's findings.
 */
export function mergeSharedFindings(checks: readonly CheckState[]): readonly CheckState[] {
  const all = checks.flatMap(({ id, findings = [] }) => findings.map(finding => locate(id, finding)));
  const shown = all.flatMap(one => {
    const same = all.filter(({ key }) => key === one.key);
    const hosts = [...new Set(same.map(({ host }) => host))];
    if (hosts.length === 1) return [one];
    if (one !== (same.find(({ isRemote }) => !isRemote) ?? same[0])) return [];
    const names = listed([one.host, ...hosts.filter(host => host !== one.host)]);
    const finding = { ...one.finding, message: `${names}: ${one.message}` };
    return [{ ...one, id: one.isRemote ? OTHER_HOSTS.id : one.id, finding }];
  });
  const findingsOf = (id: string) => shown.filter(one => one.id === id).map(({ finding }) => finding);
  const elsewhere = findingsOf(OTHER_HOSTS.id);
  return [
    ...checks.map(check =>
      check.findings === undefined ? check : { ...check, findings: findingsOf(check.id) },
    ),
    ...(elsewhere.length === 0 ? [] : [{ ...OTHER_HOSTS, findings: elsewhere }]),
  ];
}
