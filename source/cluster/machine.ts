// The machine behind a Node. A name and an address can pass to another machine, and a silent kubelet does not mean that its host is off.
import type { FailureReport } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { ask, readTexts } from '../hosts/ask';
import type { Master } from '../inputs/master';
import type { NodeObject } from '../kubernetes/api/api';
import type { ExaminedMember } from './diagnosis';

/** The sources of a Node's machineID and systemUUID (cadvisor, machine/info.go and utils/sysfs). */
const IDS = ['/etc/machine-id', '/sys/class/dmi/id/product_uuid'];

/**
 * Whether a host is the machine that a Node's kubelet has reported; undefined if they have no ID to compare.
 * Both IDs count: clones share the machine ID, and a reinstalled host keeps its UUID.
 */
export async function isMachineOf(
  host: HostReader,
  node: Partial<NodeObject> | undefined,
): Promise<boolean | undefined> {
  const { machineID = '', systemUUID = '' } = node?.status?.nodeInfo ?? {};
  if (machineID === '' && systemUUID === '') return undefined;
  const reported = [machineID, systemUUID].map(canonical);
  const matches = (await readTexts(host, IDS))
    .map(canonical)
    .flatMap((own, at) => (own === '' || reported[at] === '' ? [] : own === reported[at]));
  return matches.length === 0 ? undefined : matches.every(Boolean);
}

/** Linux prints the UUID in upper case before 4.17. */
function canonical(id: string): string {
  return id.trim().toLowerCase();
}

/** A firewall that rejects ssh gives the same errors as a host that is off. */
export async function answersPing(here: HostReader, { address }: Master): Promise<boolean> {
  return (await ask(here, 'ping', ['-n', '-c', '1', '-w', '3', address])).code === 0;
}

/** A firewall between masters may let only the cluster's own traffic pass. */
export function etcdAnswers(members: readonly ExaminedMember[], { hostname }: Master): boolean {
  return members.some(({ name, roundTripMs }) => name === hostname && roundTripMs !== undefined);
}

/** Why the Node of a host that answers is not deleted. `remedy` continues the hint, and may end with a command. */
export function aliveReport(hostname: string, evidence: string, remedy: string): FailureReport {
  return {
    code: 'host-alive',
    message: `${hostname} is not taken for dead, although its kubelet does not report: its pods may still run, and would then run twice. ${evidence}`,
    hint: `If you know that they do not run: \`kubectl delete node ${hostname}\`. Otherwise, switch the host off, or ${remedy}`,
  };
}
