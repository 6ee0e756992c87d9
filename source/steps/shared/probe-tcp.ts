import type { HostReader } from '../../engine/host';
import { ask } from '../../hosts/ask';

const PATIENCE_MS = 2000;

/** Errors of a connection if no host has the address: no route, no ARP reply, a dropped packet, a packet that the kernel does not send. */
const NOBODY = /EHOSTUNREACH|ENETUNREACH|EHOSTDOWN|ETIMEDOUT|EACCES|EPERM|EINVAL|no answer within/;

/** What is at an address and port: a listening program, a host that refuses, or nothing. An untrusted TLS certificate counts as a program. */
export async function probeTcp(
  host: HostReader,
  address: string,
  port: number,
): Promise<'listens' | 'refuses' | 'silent'> {
  const outcome = await host.request({ url: `https://${address}:${port}/healthz`, timeoutMs: PATIENCE_MS });
  if (!('error' in outcome)) return 'listens';
  if (outcome.error.includes('ECONNREFUSED')) return 'refuses';
  return NOBODY.test(outcome.error) ? 'silent' : 'listens';
}

/** What answers on another host that is a master already. */
export async function clusterAt(host: HostReader, address: string): Promise<string | undefined> {
  for (const [port, program] of [
    [6443, 'an apiserver'],
    [2379, 'an etcd'],
  ] as const) {
    if ((await probeTcp(host, address, port)) === 'listens')
      return `${program} answers there on port ${port}`;
  }
  return undefined;
}

/** Headers of IPv4 and ICMP. */
const HEADERS = 28;

/**
 * Whether an address answers ping, optionally with a packet size; undefined if this host has no ping. A router with a smaller MTU rejects
 * the first packet, so the second is fragmented, as in real connections. Only silently dropped packets count as a failure.
 */
export async function pings(host: HostReader, address: string, size?: number): Promise<boolean | undefined> {
  const large = size === undefined ? [] : ['-M', 'want', '-s', String(size - HEADERS)];
  const args = ['-c', size === undefined ? '1' : '2', '-W', '1', ...large, address];
  const { code } = await ask(host, 'ping', args, PATIENCE_MS * 2);
  return code === 127 ? undefined : code === 0;
}
