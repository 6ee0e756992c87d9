import { texts } from '../../engine/json';
import { KEEPALIVED_CONFIGURATION } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { certSans, endpointHost } from '../../kubernetes/kubeadm/api-endpoint';
import { keepalivedFiles, passwordIn, settingsOnly } from '../../kubernetes/masters/keepalived';
import { fromYaml, toYaml } from '../../formats/yaml';

/** The masters of a cluster before and after some are added or removed, in the order of its record. */
export interface Lineup {
  readonly settings: Settings;
  readonly before: readonly Master[];
  readonly after: readonly Master[];
}

/** The additional names in the apiservers' certificates, in any copy of kubeadm's configuration. */
const SANS = /^( *)(certSANs|apiServerCertSANs):\n((?:\1 *- .*\n)+)/m;

/**
 * Returns kubeadm's configuration with the masters after the change. Masters are listed as pairs of name and address
 * (recordedMasters in configuration.ts). Other names are kept.
 */
export function withLineup(text: string, { before, after }: Lineup): string {
  const pairs = (masters: readonly Master[]): readonly string[] =>
    masters.flatMap(({ hostname, address }) => [hostname, address]);
  const known = new Set([...pairs(before), ...pairs(after)]);
  return withNames(text, names => [...pairs(after), ...names.filter(name => !known.has(name.toLowerCase()))]);
}

/** kubeadm's configuration of a single master after it got the VIP in these settings, as an installation with that VIP writes it. */
export function withVip(text: string, settings: Settings, master: Master): string {
  const endpoint = `controlPlaneEndpoint: ${endpointHost(settings, master)}\n`;
  // kubeadm 1.11 has it in `api`, also without a VIP.
  const inner = /^( +)controlPlaneEndpoint: .*\n/m;
  const changed = inner.test(text)
    ? text.replace(inner, `$1${endpoint}`)
    : text
        .replace(/^controlPlaneEndpoint: .*\n/m, '')
        .replace(/^certificatesDir: .*\n/m, line => line + endpoint);
  return withNames(changed, names => [...new Set([...certSans(settings, master), ...names])]);
}

/** kubeadm's configuration with the names in another copy of it, which include the masters. */
export function withNamesOf(text: string, other: string): string {
  return text.replace(SANS, own => SANS.exec(other)?.[0] ?? own);
}

function withNames(text: string, change: (names: readonly string[]) => readonly string[]): string {
  return text.replace(SANS, (_, indent: string, field: string, list: string) => {
    const item = /^ */.exec(list)?.[0] ?? indent;
    return `${indent}${field}:\n${toYaml(change(texts(fromYaml(list)?.[0]))).replace(/^(?=.)/gm, item)}`;
  });
}

/** The masters that are new. */
export function addedIn({ before, after }: Lineup): readonly Master[] {
  return after.filter(({ hostname }) => before.every(one => one.hostname !== hostname));
}

const INTERVALS = /\b(vrrp_garp_master_refresh|advert_int) [\d.]+/g;

/**
 * keepalived's configuration on one master after the change, with the existing password. The last remaining master keeps its configuration:
 * no other host could hold the VIP during a restart, and it must stay the only owner while a removed host is not reset yet.
 */
export function keepalivedIn({ settings, after }: Lineup, hostname: string, existing: string): string {
  if (after.length === 1) return existing;
  const index = after.findIndex(one => one.hostname === hostname);
  const file = keepalivedFiles(settings, after, index).find(({ path }) => path === KEEPALIVED_CONFIGURATION);
  const content = file?.content ?? existing;
  const text = typeof content === 'string' ? content : 'template' in content ? content.template : existing;
  const password = passwordIn(existing);
  // An earlier version or an interrupted run may have left other intervals. keepalived would have to restart for them, where it otherwise reloads.
  const kept = new Map([...settingsOnly(existing).matchAll(INTERVALS)].map(([line, name]) => [name, line]));
  return text
    .replace(/(\bauth_pass )\S+/, (_, words: string) => `${words}${password}`)
    .replace(INTERVALS, (own, name: string) => kept.get(name) ?? own);
}
