import { posix } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { readBootstrapState } from '../cluster/record/configuration';
import { readRole } from '../cluster/record/role';
import { check, fatal, ok, warning, type Check, type Finding, type Findings } from '../engine/check';
import type { HostReader } from '../engine/host';
import { readText, readUnit } from '../hosts/ask';
import { readAddresses, readNeighbours, readRoute } from '../hosts/ip';
import { APISERVER_MANIFEST, KEEPALIVED } from '../hosts/paths';
import { ANYWHERE } from '../inputs/own-address';
import { type Vip, type KeepalivedVip, usesKeepalived, usesLoadBalancer } from '../inputs/vip-mode';
import { probeTcp, pings } from '../steps/shared/probe-tcp';
import { inlineShell } from '../engine/shell';
import { valuesIn, vrrpIn } from '../formats/keepalived';

/** Who has an address on the link: no host, a host with this MAC address, or unknown. */
export type Owner =
  | { readonly kind: 'nobody' }
  | { readonly kind: 'somebody'; readonly hardware: string; readonly forOthers: boolean }
  | { readonly kind: 'unknown'; readonly hardware: string };

/** The kernel trusts an old ARP entry for 5 s after its use (delay_first_probe_time), and probes it for 3 s. Then it sends new requests for 3 s. */
const LOOKS = 16;
const ASKED_MS = 2000;

/**
 * Uses ARP, which even a host with a firewall answers. Old and pending entries prove nothing (Linux, net/core/neighbour.c),
 * so packets are sent until there is a result. `silentMs` is how long the address has already been silent.
 */
export async function ownerOf(
  host: HostReader,
  address: string,
  pauseMs: number,
  silentMs = 0,
): Promise<Owner> {
  let before: string | undefined;
  for (let look = 1; ; look += 1) {
    const entries = await readNeighbours(host);
    const entry = entries.find(one => one.address === address);
    // An address that is never in the table is reached through a router.
    if (entry === undefined) return { kind: 'nobody' };
    const { hardware, state } = entry;
    if (['REACHABLE', 'PERMANENT', 'NOARP'].includes(state)) {
      // The owner of a VIP answers for its own address, too.
      const others = entries.filter(one => one.address !== address && one.hardware === hardware);
      const { gateway } = others.length === 1 ? await readRoute(host, ANYWHERE) : {};
      return {
        kind: 'somebody',
        hardware,
        forOthers: others.length > 1 || others.some(one => one.address === gateway),
      };
    }
    if (state === 'FAILED' && (before === 'FAILED' || before === 'INCOMPLETE')) return { kind: 'nobody' };
    // Since the first packet, the kernel has sent all of its three requests, one a second.
    if (state === 'INCOMPLETE' && look === 1 && silentMs >= ASKED_MS) return { kind: 'nobody' };
    if (look === LOOKS) return hardware === '' ? { kind: 'nobody' } : { kind: 'unknown', hardware };
    before = state;
    await delay(pauseMs);
    // Not ping, because not every host has it.
    await probeTcp(host, address, 6443);
  }
}

/** The interval between two checks of the table. */
const PAUSE_MS = 500;

/** The VIP must be unused before this cluster has it, and the masters must be able to use it. `isGuessed`: --platform was not given. */
export function vip(settings: Vip, pauseMs = PAUSE_MS, isGuessed = false): Check {
  const { endpoint } = settings;
  const [address = endpoint] = settings.addresses;
  return check('vip', 'VIP', async host => {
    if (await isOurs(host, endpoint, address)) {
      if (usesKeepalived(settings) && isGuessed && (await lacksKeepalived(host))) {
        return fatal(
          `this cluster has no keepalived, and this run would start one, which takes ${endpoint}`,
          'If that is a load balancer, add --platform aws. If the files of keepalived were lost, add --platform other.',
        );
      }
      return ok(`${endpoint} is the address of the cluster that was created here`);
    }
    if (usesLoadBalancer(settings)) {
      return ok(
        `${endpoint} is a load balancer (${settings.addresses.join(', ')}); it must forward TCP 6443 to the masters`,
      );
    }
    const found =
      (await sameRouter(host, settings)) ??
      (await owned(host, address)) ??
      (await answered(host, address, pauseMs));
    return found === undefined ? [await reachable(host, address), await filtered(host, address)] : found;
  });
}

/** keepalived is set up before the apiserver. */
async function lacksKeepalived(host: HostReader): Promise<boolean> {
  const [apiserver, files = []] = await Promise.all([host.stat(APISERVER_MANIFEST), host.list(KEEPALIVED)]);
  return apiserver !== undefined && files.length === 0;
}

/** Whether a cluster with this VIP was created here. A name with a new address counts as a new VIP. */
async function isOurs(host: HostReader, endpoint: string, address: string): Promise<boolean> {
  const files = (await host.list(KEEPALIVED)) ?? [];
  const texts = await Promise.all(files.map(name => readText(host, `${KEEPALIVED}/${name}`)));
  return texts.length > 0
    ? texts.some(text => vrrpIn(text).address === address)
    : (await readBootstrapState(host, await readRole(host)))?.endpoint === endpoint;
}

/** A configuration of keepalived with the files that it includes: "include conf.d/*.conf", relative to its own directory. */
async function withIncluded(host: HostReader, path: string, depth = 0): Promise<string> {
  // A pattern may also match directories.
  const text = await readText(host, path).catch(() => '');
  // Files may include each other by mistake.
  if (depth > 3) return text;
  const included = valuesIn(text, 'include').map(async pattern => {
    const directory = posix.resolve(posix.dirname(path), posix.dirname(pattern));
    const name = posix
      .basename(pattern)
      .replace(/[.+^$()|]/g, '\\$&')
      .replace(/\*/g, '.*')
      .replace(/\?/g, '.');
    const names = ((await host.list(directory)) ?? []).filter(one => new RegExp(`^${name}$`).test(one));
    return Promise.all(names.map(one => withIncluded(host, `${directory}/${one}`, depth + 1)));
  });
  return [text, ...(await Promise.all(included)).flat()].join('\n');
}

/** A keepalived of the site with the same ID would take the cluster's advertisements for its own, and both VIPs would be lost. */
async function sameRouter(host: HostReader, { routerId }: KeepalivedVip): Promise<Finding | undefined> {
  if (routerId === undefined) return undefined;
  const path = '/etc/keepalived/keepalived.conf';
  const text = await withIncluded(host, path);
  const used = valuesIn(text, 'virtual_router_id').map(Number);
  if (!used.includes(routerId) || (await readUnit(host, 'keepalived.service')).active !== 'active')
    return undefined;
  return fatal(
    `keepalived.service on this host uses the virtual router ID ${routerId}, too (${path})`,
    'Set VIP_ROUTER_ID to a number from 1 to 255 that nothing in this network uses.',
  );
}

const ANOTHER = 'Choose an unused address with --vip.';

async function owned(host: HostReader, address: string): Promise<Finding | undefined> {
  const here = (await readAddresses(host)).find(one => one.address === address);
  if (here === undefined) return undefined;
  const { device, prefix } = here;
  return fatal(
    `this host already has ${address}, on ${device}, but no cluster here uses it`,
    `If it is a leftover, remove it: ${inlineShell`ip addr del ${address}/${prefix} dev ${device}`}. ${ANOTHER}`,
  );
}

/** Tries ping, then a connection, then the ARP table: some hosts have the address, but answer neither. */
async function answered(host: HostReader, address: string, pauseMs: number): Promise<Finding | undefined> {
  const began = performance.now();
  // Both at the same time: for an unused address, the kernel waits three seconds for an ARP reply.
  const [ping, port] = await Promise.all([pings(host, address), probeTcp(host, address, 6443)]);
  const how = ping
    ? 'answers a ping'
    : {
        listens: 'answers on port 6443',
        refuses: 'refuses connections to port 6443',
        silent: undefined,
      }[port];
  if (how !== undefined) {
    return fatal(
      `${address} is already in use: it ${how}`,
      `${ANOTHER} If it belongs to a cluster that was created on another master, run the installer there.`,
    );
  }
  return silentOwner(host, address, pauseMs, performance.now() - began);
}

/** A host that answers for other addresses too is a router with proxy ARP, and not the owner of the VIP. */
async function silentOwner(host: HostReader, address: string, pauseMs: number, silentMs: number) {
  const owner = await ownerOf(host, address, pauseMs, silentMs);
  if (owner.kind === 'nobody') return undefined;
  const sure = "Ask the network's administrators whether the address is unused.";
  if (owner.kind === 'unknown') {
    return warning(
      `${owner.hardware} had ${address} some time ago, and it could not be determined whether it still has it`,
      sure,
    );
  }
  const what = `${address} answers neither ping nor port 6443, but ${owner.hardware} answers ARP requests for it`;
  return owner.forOthers
    ? warning(`${what}; it answers for other addresses too`, sure)
    : fatal(what, ANOTHER);
}

/** keepalived adds the VIP to the interface with the same network, and VRRP does not cross routers. */
async function reachable(host: HostReader, address: string): Promise<Finding> {
  const { error, isBroadcast, gateway, device = 'an interface' } = await readRoute(host, address);
  if (error !== undefined) {
    return fatal(
      `no interface of this host has a route to ${address}: ${error}`,
      "Choose an address in the masters' network with --vip.",
    );
  }
  if (isBroadcast) {
    return fatal(`${address} is the broadcast address of a network of this host`, ANOTHER);
  }
  if (gateway === undefined) return ok(`${address} is free, and in the network of ${device}`);
  return warning(
    `${address} is not in a network of this host (packets to it go to the router ${gateway}): other hosts can reach it only if that router has a route to it`,
    "Choose an address in the masters' network, or add a route to it on the router.",
  );
}

/** Clouds drop packets of addresses that they have not assigned to the machine, by the name in its firmware (cloud-init: tools/ds-identify). */
const CLOUDS: readonly (readonly [sign: RegExp, name: string])[] = [
  [/OpenStack/, 'OpenStack'],
  [/^Google/m, 'Google Cloud'],
  [/^Alibaba/m, 'Alibaba Cloud'],
  [/^Tencent/m, 'Tencent Cloud'],
  [/^OracleCloud\.com$/m, 'Oracle Cloud'],
  [/^HUAWEICLOUD$/m, 'Huawei Cloud'],
  [/^OpenTelekomCloud$/m, 'Open Telekom Cloud'],
  [/^DigitalOcean$/m, 'DigitalOcean'],
  [/^Hetzner$/m, 'Hetzner Cloud'],
  // The asset tag of Azure machines; other Hyper-V machines do not have it.
  [/^7783-7084-3265-9085-8269-3286-77$/m, 'Azure'],
];

/** The cloud in which a host runs, other than AWS. */
export async function cloudOf(host: HostReader): Promise<string | undefined> {
  const files = ['sys_vendor', 'product_name', 'chassis_asset_tag'];
  const firmware = await Promise.all(files.map(name => readText(host, `/sys/class/dmi/id/${name}`)));
  return CLOUDS.find(([sign]) => sign.test(firmware.join('\n')))?.[1];
}

async function filtered(host: HostReader, address: string): Promise<Findings> {
  const name = await cloudOf(host);
  if (name === undefined) return [];
  const what = `this host runs in ${name}, which drops packets to ${address} unless that address is allowed on the machine's port`;
  return warning(
    what,
    name === 'OpenStack'
      ? `Allow it at the port of each master: openstack port set --allowed-address ip-address=${address}, with the ID of the port`
      : 'Use a load balancer of the cloud that forwards TCP 6443 to the masters, with its address in --vip and --platform aws.',
  );
}
