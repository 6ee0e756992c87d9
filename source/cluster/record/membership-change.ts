import { listIn, withList, withEndpoint } from '../../formats/kubeadm-configuration';
import { valuesIn, vrrpIn, withSetting } from '../../formats/keepalived';
import { KEEPALIVED_CONFIGURATION } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { certSans, endpointHost } from '../../kubernetes/kubeadm/api-endpoint';
import { keepalivedFiles, vipIn } from '../../kubernetes/masters/keepalived';
import { keepalivedOf } from '../../inputs/vip-mode';

/** The masters of a cluster before and after some are added or removed, in the order of its record. */
export interface MembershipChange {
  readonly settings: Settings;
  readonly before: readonly Master[];
  readonly after: readonly Master[];
}

/**
 * Returns kubeadm's configuration with the masters after the change. Masters are listed as pairs of name and address
 * (recordedMasters in configuration.ts). Other names are kept.
 */
export function withMasters(text: string, { before, after }: MembershipChange): string {
  const pairs = (masters: readonly Master[]): readonly string[] =>
    masters.flatMap(({ hostname, address }) => [hostname, address]);
  const known = new Set([...pairs(before), ...pairs(after)]);
  const others = listIn(text, 'certSANs').filter(name => !known.has(name.toLowerCase()));
  return withList(text, 'certSANs', [...pairs(after), ...others]);
}

/** kubeadm's configuration of a single master after it got the VIP in these settings, as an installation with that VIP writes it. */
export function withVip(text: string, settings: Settings, master: Master): string {
  const names = new Set([...certSans(settings, master), ...listIn(text, 'certSANs')]);
  return withList(withEndpoint(text, endpointHost(settings, master)), 'certSANs', [...names]);
}

/** kubeadm's configuration with the names in another copy of it, which include the masters. */
export function withNamesOf(text: string, other: string): string {
  const names = listIn(other, 'certSANs');
  return names.length === 0 ? text : withList(text, 'certSANs', names);
}

/** The masters that a change adds. */
export function addedIn({ before, after }: MembershipChange): readonly Master[] {
  return after.filter(({ hostname }) => before.every(one => one.hostname !== hostname));
}

/**
 * keepalived's configuration on one master after the change, with the existing password. The last remaining master keeps its configuration:
 * no other host could hold the VIP during a restart, and it must stay the only owner while a removed host is not reset yet.
 */
export function keepalivedIn(
  { settings, after }: MembershipChange,
  hostname: string,
  existing: string,
): string {
  if (after.length === 1) return existing;
  const index = after.findIndex(one => one.hostname === hostname);
  const own = keepalivedOf(settings.vip);
  // This host may have lost its configuration, from which the settings were read.
  const known =
    own !== undefined && own.routerId === undefined
      ? { ...settings, vip: vipIn(own.endpoint, existing, true) }
      : settings;
  const file = keepalivedFiles(known, after, index).find(({ path }) => path === KEEPALIVED_CONFIGURATION);
  const content = file?.content ?? existing;
  const text = typeof content === 'string' ? content : 'template' in content ? content.template : existing;
  // An earlier version or an interrupted run may have left other intervals. keepalived would have to restart for them, where it otherwise reloads.
  return ['vrrp_garp_master_refresh', 'advert_int'].reduce(
    (result, keyword) => {
      const [kept] = valuesIn(existing, keyword);
      return kept === undefined ? result : withSetting(result, keyword, kept);
    },
    withSetting(text, 'auth_pass', vrrpIn(existing).password ?? ''),
  );
}
