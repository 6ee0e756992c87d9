import { setTimeout as delay } from 'node:timers/promises';
import { apiAccess } from '../../cluster/access';
import { fatal, warning, type Findings } from '../../engine/check';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import type { NodeObject } from '../../kubernetes/api/api';
import { askNodes, isReporting, readyCondition } from '../../kubernetes/masters/node';
import { COMMAND, leaseNow } from '../shared/lease-object';
import type { MembershipPlan } from './replacement';

/** A kubelet pauses after an outage, or after it has lost the VIP. */
const RETURNS_WITHIN_MS = 2 * 60_000;
const LOOKS = 40;

/**
 * Refuses a change of etcd's members while a remaining master has no kubelet: later steps need pods there.
 * An interrupted change is continued, because etcd may lack a member until then.
 */
export async function silentKubelets(
  host: HostReader,
  membershipPlan: MembershipPlan,
  pauseMs = RETURNS_WITHIN_MS / LOOKS,
): Promise<Findings> {
  // With an alarm, no kubelet can report.
  if (membershipPlan.alarms.length > 0) return [];
  let silent = await silentNodes(host, membershipPlan);
  for (let look = 0; look < LOOKS && silent.some(mayReturn); look += 1) {
    await delay(pauseMs);
    silent = await silentNodes(host, membershipPlan);
  }
  if (silent.length === 0) return [];
  const names = listed(silent.map(({ metadata }) => metadata.name));
  const message = `The kubelet on ${names} does not report to the cluster. etcd is healthy there, but this run needs pods on the masters that stay.`;
  const start = 'Run `systemctl restart kubelet` there';
  const command = (await leaseNow(host, membershipPlan))?.lease?.metadata.annotations?.[COMMAND] ?? '';
  if (/^(readd-member|masters )/.test(command))
    return warning(message, `${start}. The interrupted run continues, but cannot finish without it.`);
  return fatal(
    message,
    `${start}, and run this again when the node is Ready. If it cannot be repaired, run \`kube-el7-install masters remove\` on a healthy master: name ${names}, and all masters that are lost or to be removed.`,
  );
}

/** None if no kubelet reports at all: then the cause is not on these hosts. */
async function silentNodes(
  host: HostReader,
  { here, healthyMasters }: MembershipPlan,
): Promise<readonly NodeObject[]> {
  const nodes = (await askNodes(host, apiAccess(here))) ?? [];
  if (!nodes.some(isReporting)) return [];
  return nodes.filter(
    node => !isReporting(node) && healthyMasters.some(one => one.hostname === node.metadata.name),
  );
}

function mayReturn(node: NodeObject): boolean {
  return Date.now() - Date.parse(readyCondition(node)?.lastTransitionTime ?? '') < RETURNS_WITHIN_MS;
}
