import type { Diagnosis, ExaminedMember } from '../cluster/diagnosis';
import { listed } from '../engine/format';
import type { HostReader } from '../engine/host';
import { secondsSinceBoot } from '../hosts/ask';
import { readNeighbours } from '../hosts/ip';
import { servingAmong } from '../snapshots/live-peers';

/** The apiserver, the kubelet, and sshd, which firewalld allows by default. */
const PORTS = [6443, 10250, 22];
const ALLOW = 'Allow TCP 2379-2381 between the masters, in their firewalls and in the network';

/** The time for the runtime, the kubelet and etcd to start on all masters after a power failure. */
const STARTS_WITHIN_S = 180;

/** The diagnosis instead of a lost quorum, while this master has just booted: the others probably have, too. */
export async function justBooted(host: HostReader, diagnosis: Diagnosis): Promise<Diagnosis | undefined> {
  const seconds = await secondsSinceBoot(host);
  const isEarly = seconds < STARTS_WITHIN_S && diagnosis.members.length > 1;
  if (diagnosis.verdict !== 'quorum-lost' || !isEarly) return undefined;
  return {
    ...diagnosis,
    verdict: 'wait',
    summary: `Too few etcd members answer, but ${diagnosis.here} booted only ${seconds} s ago. They may still be starting.`,
    hint: `Check that the other masters are on, and check again in ${STARTS_WITHIN_S - seconds} s. After a power failure, the cluster usually needs no repair.`,
    justBooted: true,
  };
}

/**
 * Adds to the diagnosis of a lost quorum which of the silent masters are up: a firewall makes them look lost.
 * That alone forbids no restore, because their data may be lost, or another host may have the address.
 */
export async function withLiveHosts(host: HostReader, diagnosis: Diagnosis): Promise<Diagnosis> {
  const { here, summary, hint = '' } = diagnosis;
  const members = await Promise.all(
    diagnosis.members.map(async member => {
      const isSilent = member.name !== here && member.roundTripMs === undefined;
      const sign = isSilent && member.condition !== 'unasked' ? await signOfLife(host, member) : undefined;
      return sign === undefined ? member : { ...member, detail: `${member.detail}; its host ${sign}` };
    }),
  );
  const up = members.filter(one => !diagnosis.members.includes(one)).map(({ name }) => name);
  const serving = await servingAmong(
    host,
    members
      .filter(({ name, condition }) => up.includes(name) || (name !== here && condition === 'unasked'))
      .map(({ name, address }) => ({ hostname: name, address })),
  );
  if (serving !== undefined) {
    return {
      ...diagnosis,
      members,
      verdict: 'wait',
      summary: `etcd has its quorum: the apiserver on ${serving} reads from it. But ${here} does not reach etcd there.`,
      hint: `A restore would create a second cluster. ${up.includes(serving) ? `${ALLOW}, and check again` : `Run this on ${serving}`}.`,
      quorum: [],
    };
  }
  if (up.length === 0) return diagnosis;
  return {
    ...diagnosis,
    members,
    summary: `${listed(up)} ${up.length === 1 ? 'seems' : 'seem'} to be up: a firewall may block etcd's ports, TCP 2379-2381, or etcd has stopped there. ${summary}`,
    hint: `${ALLOW}, and check etcd on ${listed(up)}. ${hint}`,
  };
}

/** What shows that a host is up. A failed TLS handshake is an answer, too. */
async function signOfLife(host: HostReader, { address }: ExaminedMember): Promise<string | undefined> {
  const errors = await Promise.all(
    PORTS.map(async port => {
      const outcome = await host.request({ url: `https://${address}:${port}/healthz`, timeoutMs: 3000 });
      return 'error' in outcome ? outcome.error : '';
    }),
  );
  const open = PORTS.find((_, at) => !/^(?:connect E|no answer)/.test(errors[at] ?? ''));
  if (open !== undefined) return `answers on port ${open}`;
  // firewalld's ICMP rejection gives the same error as an unanswered ARP request (icmp_err_convert in net/ipv4/icmp.c).
  const isRejected =
    errors.some(error => error.includes('ECONNREFUSED')) ||
    (errors.some(error => error.includes('EHOSTUNREACH')) &&
      (await readNeighbours(host)).some(one => one.address === address && one.hardware !== ''));
  return isRejected ? 'rejects connections' : undefined;
}
