import type { HostReader } from '../engine/host';
import { readText } from '../hosts/ask';
import { keyword } from './forms';
import type { Collector } from './resolve';
import type { Platform } from './settings';

const NAMES: readonly Platform['name'][] = ['aws', 'vmware', 'other'];
const DMI = '/sys/class/dmi/id';
const HYPERVISOR = '/sys/hypervisor/uuid';

/** One line of a file in /sys or /proc; empty if it does not exist, or only root can read it. */
async function fact(host: HostReader, path: string): Promise<string> {
  try {
    return (await readText(host, path)).trim();
  } catch {
    return '';
  }
}

/**
 * Identifies the machine from its firmware. Amazon's newer machines have Amazon in sys_vendor; the older ones have Xen, with Amazon's BIOS
 * and a UUID that starts with ec2. The UUID counts only on Xen: elsewhere, one in 4096 starts with ec2.
 */
export async function platformHere(host: HostReader): Promise<Platform> {
  const vendor = await fact(host, `${DMI}/sys_vendor`);
  const from = `sys_vendor is "${vendor}"`;
  if (vendor === 'Amazon EC2') return { name: 'aws', from };
  if (vendor.startsWith('VMware')) return { name: 'vmware', from };
  const bios = await fact(host, `${DMI}/bios_version`);
  if (bios.endsWith('.amazon')) return { name: 'aws', from: `bios_version is "${bios}"` };
  const uuid = await fact(host, HYPERVISOR);
  if (/^ec2/i.test(uuid)) return { name: 'aws', from: `${HYPERVISOR} begins with ec2` };
  if (vendor === 'Xen' && /^ec2/i.test(await fact(host, `${DMI}/product_uuid`))) {
    return { name: 'aws', from: 'sys_vendor is "Xen" and product_uuid begins with ec2' };
  }
  return { name: 'other', from: vendor === '' ? 'this host has no sys_vendor' : from };
}

/** The source of a platform that the operator has named. */
export const PLATFORM_FLAG = 'flag --platform';

/** The platform of the hosts: from --platform, or from this host's firmware. It determines how the VIP is provided. */
export async function platformOf(
  collector: Collector,
  host: HostReader,
  raw: string | undefined,
): Promise<Platform> {
  if (raw === undefined) return platformHere(host);
  const name = NAMES.find(one => one === keyword(raw));
  if (name !== undefined) return { name, from: PLATFORM_FLAG };
  collector.problems.push({
    field: '--platform',
    value: raw,
    where: 'flag',
    wrong: 'is not a known platform',
    right: `one of ${NAMES.join(', ')}; without the flag it is detected`,
  });
  return platformHere(host);
}
