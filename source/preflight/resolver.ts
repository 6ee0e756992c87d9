import { check, fatal, warning, type Check, type Purpose, type Findings, orOk } from '../engine/check';
import type { HostReader } from '../engine/host';
import { listed } from '../engine/format';
import { ask, lines, readText } from '../hosts/ask';
import { addressesOf } from '../inputs/ipv4';
import type { Settings } from '../inputs/settings';
import {
  localhostFault,
  misspelled,
  readResolver,
  RESOLV_CONF,
  upstreamOf,
  type Resolver,
} from '../kubernetes/addons/resolver';
import { HOSTS } from '../steps/node/network';
import { inlineShell } from '../engine/shell';

/** The limits for a pod's resolv.conf (pkg/apis/core/validation of Kubernetes): the kubelet drops the rest, with an event for each pod. */
const MOST = { nameservers: 3, searches: 6, characters: 256 } as const;

/** Checks name resolution on this host, because pods inherit it: CoreDNS exits with some configurations that work for a host. */
export function resolver(settings: Settings, purpose: Purpose): Check {
  return check('resolver', 'Name resolution', async host => {
    const found = await readResolver(host, settings.clusterDns);
    return orOk(
      [
        localhost(await readText(host, HOSTS)),
        await rewritten(host),
        await unusable(host, found),
        found.state === 'dangling' || found.file.faulty.length > 0 ? [] : servers(found, purpose),
        limits(found, settings),
        await misled(host, found, settings),
      ],
      `the servers of ${found.path} are ${found.usable.join(', ')}, and localhost is this host`,
    );
  });
}

function localhost(hosts: string): Findings {
  const fault = localhostFault(hosts);
  if (fault === undefined) return [];
  if (fault === 'absent') {
    return warning(
      `${HOSTS} has no line for localhost, which kubeadm uses to check the kubelet; one will be added`,
      'No action is needed. You can add the line "127.0.0.1 localhost" to it.',
    );
  }
  return fatal(
    `${HOSTS} resolves localhost to ${fault.address}, which kubeadm uses to check the kubelet`,
    `Set localhost to 127.0.0.1 in ${HOSTS}.`,
  );
}

const TEMPLATE = '/etc/cloud/templates/hosts.redhat.tmpl';

/** With manage_etc_hosts, cloud-init makes /etc/hosts of its template at each boot, and says so in the file. */
async function rewritten(host: HostReader): Promise<Findings> {
  const text = await readText(host, HOSTS);
  if (!/'manage_etc_hosts' as True/.test(text)) return [];
  const kept = lines(await readText(host, TEMPLATE));
  const lost = lines(text).filter(
    line => /^\s*\d/.test(line) && !/^\s*127\./.test(line) && !kept.includes(line),
  );
  if (lost.length === 0) return [];
  return warning(
    `cloud-init writes ${HOSTS} again at each boot, without ${listed(lost.map(line => line.trim().split(/\s+/)[1] ?? ''))}`,
    `Add these lines to ${TEMPLATE}, too, or set manage_etc_hosts: false in /etc/cloud/cloud.cfg.`,
  );
}

/** Problems that prevent the kubelet from starting pods. */
async function unusable(host: HostReader, { path, state, file }: Resolver): Promise<Findings> {
  if (state === 'dangling') {
    const { stdout } = await ask(host, 'readlink', ['--', path]);
    return fatal(
      `${path} is a link to ${stdout.trim()}, which does not exist: the kubelet starts no pod`,
      `Start the service that creates it, or replace the link with a file: ${inlineShell`rm ${path}`}, then write "nameserver ADDRESS" to it.`,
    );
  }
  if (state === 'absent' && path !== RESOLV_CONF) {
    return fatal(
      `${path}, which --resolv-conf in /etc/sysconfig/kubelet names, does not exist: the kubelet starts no pod`,
      'Create it, or remove the flag.',
    );
  }
  return file.faulty.map(line =>
    fatal(
      `${path} has the line "${line}" without an address: the kubelet cannot read it, and starts no pod`,
      `Complete the line, or remove it from ${path}.`,
    ),
  );
}

/** Configurations with which CoreDNS would exit, and the solution. */
function servers(found: Resolver, purpose: Purpose): Findings {
  const { path, state, circular, usable, from, file } = found;
  if (upstreamOf(found) === undefined) return [];
  const unreachable = file.nameservers.filter(one => !usable.includes(one));
  const wrong = misspelled(file);
  const what =
    state === 'absent'
      ? `there is no ${path}`
      : circular.length > 0
        ? `${path} names ${circular.join(', ')}, which in a pod is the pod itself (CoreDNS would exit: "Loop … detected")`
        : wrong !== undefined
          ? `${path} has "nameserver ${wrong}", which this host ignores: each line may name only one address`
          : unreachable.length > 0
            ? `${path} names ${unreachable.join(', ')}, which pods cannot reach`
            : `${path} names no DNS server, so CoreDNS would exit, or use docker's fallback, 8.8.8.8`;
  const fix = `Name the site's DNS servers in ${path}, as "nameserver ADDRESS", so that pods can resolve names outside of the cluster. If NetworkManager writes that file, also set ipv4.dns with nmcli.`;
  if (purpose === 'prepare') {
    return warning(
      `${what}: a CoreDNS pod exits on this host, unless the first master has configured its DNS servers`,
      fix,
    );
  }
  return usable.length > 0
    ? warning(
        `${what}; CoreDNS will forward to ${usable.join(', ')}${from === path ? '' : ` (from ${from})`}`,
        wrong === undefined
          ? 'No action is needed if pods are to use these servers.'
          : `Write a line "nameserver ADDRESS" for each server to ${path}.`,
      )
    : warning(`${what}; CoreDNS will resolve the cluster's names only`, fix);
}

/** A name that no site has. */
const NOBODY = 'kube-el7-install-nobody';

/** Domains of the site in which pods get other answers than hosts: they try each search domain first, for every name with fewer than five dots. */
async function misled(host: HostReader, { path, file, usable }: Resolver, { clusterDomain }: Settings) {
  // A host that uses the cluster's DNS has the cluster's domains.
  const domains = file.searches.filter(one => one !== '' && !one.includes(`svc.${clusterDomain}`));
  const own = domains.find(one => one === clusterDomain || one.endsWith(`.${clusterDomain}`));
  const asked = usable.length === 0 ? [] : domains.slice(0, MOST.searches);
  const found = async (
    name: string,
  ): Promise<{ readonly domain: string; readonly is: string } | undefined> => {
    const answers = await Promise.all(asked.map(one => addressesOf(host, `${name}.${one}`)));
    // The host itself answers 127.0.0.1 for every name in localdomain (systemd: nss-myhostname, is_localhost).
    const at = answers.findIndex(one => one.some(address => !address.startsWith('127.')));
    return at === -1 ? undefined : { domain: asked[at] ?? '', is: answers[at]?.join(', ') ?? '' };
  };
  const [every, named] = await Promise.all([NOBODY, 'localhost'].map(found));
  const local = every === undefined ? named : undefined;
  return [
    own === undefined || file.searches.includes(`svc.${clusterDomain}`)
      ? []
      : warning(
          `CLUSTER_DOMAIN ${clusterDomain} is also a domain of the site (${path} searches ${own}): pods cannot resolve the site's names in it`,
          'Set CLUSTER_DOMAIN to a domain that the site does not use, such as cluster.local.',
        ),
    every === undefined
      ? []
      : warning(
          `the site's DNS answers ${every.is} for every name in ${every.domain}, which ${path} searches: pods then get that address for names outside of the cluster, too`,
          `Remove ${every.domain} from the search domains of ${path}, or the wildcard record (*) from the DNS.`,
        ),
    // Images without an nsswitch.conf ask the DNS before /etc/hosts (kubeadm#302, kubernetes#57709, #77764).
    local === undefined
      ? []
      : warning(
          `the site's DNS has a host localhost.${local.domain} (${local.is}), which ${path} searches: programs of the control plane may connect to that one instead of themselves`,
          `Remove that record from the DNS, or ${local.domain} from the search domains of ${path}.`,
        ),
  ];
}

function limits({ path, file }: Resolver, { clusterDomain }: Settings): Findings {
  const { nameservers, searches } = file;
  const own = [`kube-system.svc.${clusterDomain}`, `svc.${clusterDomain}`, clusterDomain];
  const room = MOST.searches - own.length;
  const characters = [...own, ...searches].join(' ').length;
  return [
    nameservers.length > MOST.nameservers
      ? warning(
          `${path} names ${nameservers.length} servers; pods get only the first ${MOST.nameservers}, and Kubernetes reports an event for each pod`,
          `Name ${MOST.nameservers} servers at most.`,
        )
      : [],
    searches.length > room
      ? warning(
          `${path} has ${searches.length} search domains; pods get only the first ${room} (${searches.slice(0, room).join(', ')}) in addition to the cluster's ${own.length}`,
          `Name ${room} search domains at most, and list first those that pods need.`,
        )
      : characters > MOST.characters
        ? warning(
            `the search domains of ${path} are ${characters} characters long with the cluster's; pods get only those that fit into ${MOST.characters}`,
            'Name fewer search domains, and list first those that pods need.',
          )
        : [],
  ];
}
