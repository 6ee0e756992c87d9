import { fatal, warning, type Finding, type Findings } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask, present, readText } from '../hosts/ask';
import { readAddresses, type Assigned } from '../hosts/ip';
import { CNI_NETWORKS, FLANNEL_SUBNET } from '../hosts/paths';
import { isIn } from '../inputs/own-address';
import type { Settings } from '../inputs/settings';
import {
  withoutCluster,
  isCniConfiguration,
  isOfCluster,
  POD_NETWORKS,
} from '../kubernetes/addons/pod-networks';
import { runtimeOf } from '../runtime';
import { inlineShell, shell } from '../engine/shell';
import type { Runtime } from '../runtime/runtime';

export const FLANNEL_NETWORK = '10-flannel.conflist';
/** Files of the CNI plugins that assign flannel's pod addresses (host-local and flannel); other networks have other names. */
const LEASES = ['/var/lib/cni/networks/cbr0', '/var/lib/cni/flannel'];

/** Where systemd links the enabled unit of EL7's own package of flannel: the runtime requires it, and it waits for an etcd of its own (kubernetes#43400). */
const flanneld = (runtime: Runtime): readonly string[] =>
  [`${runtime.unit}.requires`, 'multi-user.target.wants'].map(
    name => `/etc/systemd/system/${name}/flanneld.service`,
  );

/** Remains of an earlier cluster's pod network that would break the new one. */
export async function networkOfBefore(host: HostReader, settings: Settings): Promise<Findings> {
  const runtime = runtimeOf(settings);
  const [links, assigned, files, rules, enabled, quiet] = await Promise.all([
    ask(host, 'ip', ['-o', 'link', 'show']),
    readAddresses(host),
    host.list(CNI_NETWORKS),
    ask(host, 'iptables-save', []),
    present(host, flanneld(runtime)),
    present(host, [FLANNEL_SUBNET, ...LEASES, ...POD_NETWORKS.flatMap(({ data }) => data)]),
  ]);
  const found = namesOf(links.stdout).filter(isOfCluster);
  // The kernel creates it when its module is loaded, by any program.
  const left = found.filter(name => name !== 'tunl0' || assigned.some(({ device }) => device === name));
  const ofNetworks = (files ?? []).filter(isOfOtherNetwork);
  const configurations = ofNetworks.filter(isCniConfiguration);
  const others = (files ?? []).filter(
    name => isCniConfiguration(name) && name > FLANNEL_NETWORK && !configurations.includes(name),
  );
  const chains = rules.code === 0 && withoutCluster(rules.stdout, settings.podSubnet) !== undefined;
  const data = [
    ...quiet,
    ...(files ?? [])
      .filter(name => name === FLANNEL_NETWORK || (ofNetworks.includes(name) && !isCniConfiguration(name)))
      .map(name => `${CNI_NETWORKS}/${name}`),
  ];
  const what = [...data, ...(chains ? ['iptables rules of kube-proxy or pods'] : [])];
  const fixes = [
    ...(data.length === 0 ? [] : [shell`rm -r ${data}`]),
    ...(chains ? ['reboot the host, which removes the rules'] : []),
  ];
  const pathsOf = (names: readonly string[]): readonly string[] =>
    names.map(name => `${CNI_NETWORKS}/${name}`);
  return [
    enabled.length === 0
      ? []
      : fatal(
          `flanneld.service of EL7's package flannel is enabled: it uses the same interface as the flannel of the cluster, and ${runtime.name} does not start without it`,
          `Remove it, which also stops ${runtime.name}: \`systemctl disable --now flanneld; yum remove flannel\``,
        ),
    left.length === 0 ? [] : interfaces(left, assigned, settings),
    configurations.length === 0
      ? []
      : fatal(
          `${CNI_NETWORKS} has ${configurations.join(', ')} of another pod network: until flannel runs, the kubelet uses that one, and pods get its addresses`,
          `Remove it: ${inlineShell`rm ${pathsOf(configurations)}`}`,
        ),
    // With podman's, the node is Ready too early, and CoreDNS gets an address of podman's bridge (kubeadm#2400).
    others.length === 0
      ? []
      : fatal(
          `${CNI_NETWORKS} has ${others.join(', ')} of podman or another program: until flannel runs, the kubelet uses that, too, and other hosts cannot reach pods with its addresses`,
          `Move it elsewhere until this node is Ready, then move it back: ${inlineShell`mv ${pathsOf(others)} /root/`}`,
        ),
    what.length === 0 ? [] : warning(`an earlier cluster left ${what.join(', ')}`, fixes.join('; ')),
  ];
}

/** Whether a file in /etc/cni/net.d belongs to a known pod network other than flannel. */
export function isOfOtherNetwork(file: string): boolean {
  return POD_NETWORKS.some(({ name, configuration }) => name !== 'flannel' && configuration.test(file));
}

/** On a node, the bridge must have the network that flannel assigned. Otherwise, no pod starts (kubernetes#39557). */
export async function bridgeFault(host: HostReader): Promise<Findings> {
  const subnet = /^FLANNEL_SUBNET=([\d.]+\/\d+)$/m.exec(await readText(host, FLANNEL_SUBNET))?.[1];
  if (subnet === undefined) return [];
  const bridge = (await readAddresses(host)).find(({ device }) => device === 'cni0');
  if (bridge === undefined || isIn(bridge.address, subnet)) return [];
  return fatal(
    `cni0 has ${text(bridge)}, but flannel assigns ${subnet} to this node: no pod starts here`,
    'Reboot the host, so that running pods get new addresses, too. If none runs, this is enough: shell`ip link delete cni0`',
  );
}

/** How to remove those that `ip link delete` does not. */
const REMOVALS: Readonly<Record<string, string>> = {
  tunl0: 'modprobe -r ipip',
  'kube-ipvs0': 'ip link delete kube-ipvs0; ipvsadm --clear',
  ovn0: 'ovs-vsctl del-br br-int',
};

function interfaces(names: readonly string[], assigned: readonly Assigned[], settings: Settings): Finding {
  const { podSubnet, serviceSubnet } = settings;
  const named = names.map(name => {
    const own = assigned.filter(({ device }) => device === name).map(text);
    return own.length === 0 ? name : `${name} (${own.slice(0, 3).join(', ')}${own.length > 3 ? ', …' : ''})`;
  });
  const shown = named.length > 6 ? [...named.slice(0, 5), `${named.length - 5} more`] : named;
  const networks = POD_NETWORKS.filter(one => names.some(name => one.interfaces.test(name)));
  const whose = networks.length === 0 ? '' : ` (${networks.map(({ name }) => name).join(', ')})`;
  const inside = assigned
    .filter(({ device }) => names.includes(device))
    .every(({ address }) => isIn(address, podSubnet) || isIn(address, serviceSubnet));
  const commands = names.map(name => REMOVALS[name] ?? `ip link delete ${name}`);
  return fatal(
    `an earlier cluster${whose} left the interfaces ${shown.join(', ')}: ${
      inside
        ? 'pods do not start if the bridge has another network than flannel assigns to this node'
        : `their addresses are not in POD_SUBNET ${podSubnet}, so no pod would start`
    }`,
    `Delete them: \`${commands.slice(0, 6).join('; ')}\`${commands.length > 6 ? '; and so on, or reboot the host' : ''}`,
  );
}

function namesOf(stdout: string): readonly string[] {
  return [...stdout.matchAll(/^\d+: ([^:@\s]+)/gm)].map(([, name = '']) => name);
}

function text({ address, prefix }: Assigned): string {
  return `${address}/${prefix}`;
}
