import type { HostReader } from '../engine/host';
import type { Vip } from './vip-mode';
import { type ClusterNetwork, addressFault } from './cluster-network';
import { type Validator, type Fault, isDnsName } from './fields';
import type { Master } from './master';
import { addressesOf, addressNumber } from './ipv4';
import type { Collector } from './resolve';
import type { Platform } from './settings';

const RIGHT = 'an unused IPv4 address, or a name that resolves to one';

/** The default of VRRP's router id: the sum of the last two octets modulo 255, or 255 if that is 0; so two VIPs in the same /24 never have the same. */
export function routerIdOf(address: string): number {
  const [, , third = 0, fourth = 0] = address.split('.').map(Number);
  return (third + fourth) % 255 || 255;
}

const routerId: Validator = value =>
  value === '' || (/^[1-9]\d{0,2}$/.test(value) && Number(value) <= 255)
    ? undefined
    : {
        wrong: 'is not a VRRP router id',
        right: 'a number from 1 to 255 that no other VRRP router in this network uses',
      };

const vrrpVersion: Validator = value =>
  value === '' || value === '2' || value === '3'
    ? undefined
    : {
        wrong: 'is not a VRRP version that keepalived supports',
        right: '3, which takes over in about a second, or 2, which has a password',
      };

/** With version 2, masters ignore advertisements with another interval (RFC 3768, 7.1), so it could never be changed. */
function vrrpInterval(version: string): Validator {
  return value => {
    if (version === '2') {
      return {
        wrong: 'cannot be set with VRRP_VERSION=2',
        right: 'no value: version 2 advertises once a second',
      };
    }
    return /^[1-9]\d?00$/.test(value) && Number(value) >= 300 && Number(value) <= 3000
      ? undefined
      : {
          wrong: 'is not a supported number of milliseconds',
          right: 'a multiple of 100 from 300 to 3000 milliseconds',
        };
  };
}

/** Resolves the endpoint, or returns what is wrong with it. */
async function resolved(
  host: HostReader,
  endpoint: string,
  mode: Vip['mode'],
  onlyImages: boolean,
): Promise<{ readonly addresses: readonly string[] } | Fault> {
  if (/^[\d.]+$/.test(endpoint) ? addressNumber(endpoint) === undefined : !isDnsName(endpoint)) {
    const port = /^(?:[a-z]+:\/\/)?[\w.-]+:(\d+)(?:\/|$)/.exec(endpoint)?.[1] ?? '6443';
    return port === '6443'
      ? { wrong: 'is neither an IPv4 address nor a host name', right: RIGHT }
      : { wrong: `has the port ${port}, but the API is always on 6443`, right: `${RIGHT}, without a port` };
  }
  if (addressNumber(endpoint) !== undefined) return { addresses: [endpoint] };
  if (onlyImages) return { addresses: [] };
  const addresses = await addressesOf(host, endpoint);
  if (addresses.length === 0) {
    return { wrong: `does not resolve to an IPv4 address on ${host.name}`, right: RIGHT };
  }
  if (addresses.length > 1 && mode === 'keepalived') {
    return {
      wrong: `resolves to several addresses (${addresses.join(', ')}), but keepalived manages only one`,
      right: 'a name with one address; or --platform aws, where a load balancer may have several',
    };
  }
  return { addresses };
}

/** Why clients cannot reach a control plane at this address. */
function taken(address: string, masters: readonly Master[], network: ClusterNetwork): string | undefined {
  const owner = masters.find(master => master.address === address);
  if (owner !== undefined) return `is the address of the master ${owner.hostname}`;
  return addressFault(address, network);
}

interface RawVip {
  readonly text: string;
  readonly where: string;
  /** A name need not resolve. */
  readonly onlyImages?: boolean;
  readonly platform: Platform;
  /** This host and the others, as far as they are known. */
  readonly masters: readonly Master[];
  readonly network: ClusterNetwork;
}

async function endpointOf(
  collector: Collector,
  host: HostReader,
  raw: RawVip,
): Promise<Pick<Vip, 'endpoint' | 'addresses' | 'mode'> | undefined> {
  const { text: endpoint, where, onlyImages = false, platform, masters, network } = raw;
  if (endpoint === '') return undefined;
  const mode = platform.name === 'aws' ? 'load-balancer' : 'keepalived';
  const wrong = (fault: Fault): void => {
    collector.problems.push({ field: '--vip', value: endpoint, where, ...fault });
  };
  const found = await resolved(host, endpoint, mode, onlyImages);
  if ('wrong' in found) {
    wrong(found);
    return undefined;
  }
  const { addresses } = found;
  for (const address of addresses) {
    const fault = taken(address, masters, network);
    if (fault === undefined) continue;
    wrong({
      wrong: address === endpoint ? fault : `resolves to ${address}, which ${fault}`,
      right: RIGHT,
    });
    return undefined;
  }
  const list = addresses.join(', ');
  collector.shown.push({
    name: '--vip',
    value: endpoint === list ? endpoint : `${endpoint} (${list})`,
    source: where === 'flag' ? 'flag --vip' : where,
  });
  return { endpoint, addresses, mode };
}

/** The VIP and how it is provided; undefined if there is none or it is invalid. Its variables are validated in any case. */
export async function vipOf(collector: Collector, host: HostReader, raw: RawVip): Promise<Vip | undefined> {
  const found = await endpointOf(collector, host, raw);
  const rule = routerIdOf(found?.addresses[0] ?? '0.0.0.0');
  const vrrp = found?.mode === 'keepalived';
  const id = collector.take('VIP_ROUTER_ID', vrrp ? String(rule) : '', routerId);
  const version = collector.take('VRRP_VERSION', vrrp ? '3' : '', vrrpVersion);
  const interval = collector.optional('VRRP_INTERVAL', vrrpInterval(version));
  if (found === undefined) return undefined;
  if (found.mode === 'load-balancer') return { ...found, mode: found.mode };
  return {
    ...found,
    mode: found.mode,
    routerId: id === '' ? rule : Number(id),
    vrrpVersion: version === '2' ? 2 : 3,
    ...(interval === undefined ? {} : { intervalMs: Number(interval) }),
  };
}
