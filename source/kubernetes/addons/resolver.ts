import type { HostReader } from '../../engine/host';
import { readOptionalText, readText } from '../../hosts/ask';
import { lastAssignment } from '../../hosts/environment-file';
import { KUBELET_SYSCONFIG } from '../../hosts/paths';
import { addressNumber } from '../../inputs/ipv4';

/** The content of a resolv.conf, as the kubelet parses it (parseResolvConf in pkg/kubelet/network/dns/dns.go): the last of several search lines counts. */
export interface ResolverFile {
  readonly nameservers: readonly string[];
  readonly searches: readonly string[];
  /** Lines that the kubelet cannot parse: then it starts no pods. */
  readonly faulty: readonly string[];
}

/** For glibc and Go, a byte order mark is a part of the first word, so the first line has no effect. */
function linesIn(text: string): readonly string[] {
  return text.split(/\r*\n/).filter(line => !line.startsWith('\ufeff'));
}

/** Parses the text. */
export function parseResolver(text: string): ResolverFile {
  let searches: readonly string[] = [];
  const nameservers: string[] = [];
  const faulty: string[] = [];
  for (const line of linesIn(text).map(one => one.trim())) {
    const [word, ...rest] = line.split(/\s+/);
    if (word === 'nameserver') {
      if (rest[0] === undefined) faulty.push(line);
      else nameservers.push(rest[0]);
    }
    if (word === 'search') searches = rest.map(one => one.replace(/\.$/, ''));
  }
  return { nameservers, searches, faulty };
}

export const RESOLV_CONF = '/etc/resolv.conf';
/** The files with the upstream servers if a local program replaces them: systemd-resolved, and NetworkManager (NO_STUB_RESOLV_CONF in its nm-dns-manager.c). */
const BEHIND = ['/run/systemd/resolve/resolv.conf', '/run/NetworkManager/no-stub-resolv.conf'];

/** The DNS configuration of a host, and the servers that its pods can use. */
export interface Resolver {
  /** The file that the kubelet reads. */
  readonly path: string;
  /** Its type: a file, a broken link, or missing. */
  readonly state: 'file' | 'dangling' | 'absent';
  readonly file: ResolverFile;
  /** The servers that in a pod are the pod itself, or with which CoreDNS would forward to itself. */
  readonly circular: readonly string[];
  /** The servers that pods can use, and the file that contains them. */
  readonly usable: readonly string[];
  readonly from: string;
}

/** Reads the host's files. `clusterDns` is the cluster's own DNS, which cannot forward to itself. */
export async function readResolver(host: HostReader, clusterDns: string): Promise<Resolver> {
  const flags = lastAssignment(await readText(host, KUBELET_SYSCONFIG), 'KUBELET_EXTRA_ARGS')?.value;
  const named = [...(flags ?? '').matchAll(/--resolv[-_]conf[= ]["']?(\/[^\s"']+)/g)];
  const path = named.at(-1)?.[1] ?? RESOLV_CONF;
  const text = await readOptionalText(host, path);
  const file = parseResolver(text ?? '');
  const isCircular = (one: string): boolean => /^(127\.|0\.0\.0\.0$|::1?$)/.test(one) || one === clusterDns;
  // Pods have only IPv4 addresses.
  const usableOf = (one: ResolverFile): readonly string[] =>
    one.nameservers
      .flatMap(word => word.split(/[,;]/))
      .filter(server => !isCircular(server) && addressNumber(server) !== undefined);
  const stat = text === undefined ? await host.stat(path) : undefined;
  const circular = file.nameservers.filter(isCircular);
  const found = {
    path,
    file,
    circular,
    state: text !== undefined ? 'file' : stat ? 'dangling' : 'absent',
  } as const;
  if (usableOf(file).length > 0) return { ...found, usable: usableOf(file), from: path };
  for (const behind of BEHIND) {
    const usable = usableOf(parseResolver(await readText(host, behind)));
    if (usable.length > 0) return { ...found, usable, from: behind };
  }
  return { ...found, usable: [], from: path };
}

/**
 * The servers to configure in CoreDNS, because it cannot use all of its pod's /etc/resolv.conf; undefined if that works. Besides loops,
 * it exits with "fe80::1%eth0" (up to 1.6.6, coredns#3528), and some versions use only the first server (coredns#3900).
 */
export function upstreamOf({ file, usable }: Resolver): readonly string[] | undefined {
  const { nameservers } = file;
  return nameservers.length > 0 && nameservers.every(one => usable.includes(one)) ? undefined : usable;
}

/**
 * The first word after `nameserver` that is not an address, such as "10.0.0.1,10.0.0.2".
 * The host's own programs ignore that line (glibc's res_init), but CoreDNS uses it unchanged.
 */
export function misspelled({ nameservers }: ResolverFile): string | undefined {
  return nameservers.find(
    word => addressNumber(word) === undefined && !/^[0-9a-f:]*:[0-9a-f:.]*(?:%\S+)?$/i.test(word),
  );
}

/** The addresses of a name in a hosts file, in the order of its lines. */
export function addressesIn(hosts: string, name: string): readonly string[] {
  return linesIn(hosts).flatMap(line => {
    const [address, ...names] = line.replace(/#.*$/, '').trim().split(/\s+/);
    return address !== undefined && names.some(one => one.toLowerCase() === name) ? [address] : [];
  });
}

/**
 * What is wrong with "localhost": kubeadm checks the kubelet's health there, and the kubelet listens there (kubeadm#1292). Without
 * a line in the hosts file, the site's DNS resolves it. Undefined if it is this host.
 */
export function localhostFault(hosts: string): 'absent' | { readonly address: string } | undefined {
  const addresses = addressesIn(hosts, 'localhost').filter(address => !address.includes(':'));
  const [address] = addresses;
  if (address === undefined) return 'absent';
  // If there are several addresses, each is tried.
  return addresses.includes('127.0.0.1') ? undefined : { address };
}
