import type { Cluster } from '../cluster';
import { apiSilent, check, fatal, orOk, type Finding } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import type { Master } from '../../inputs/master';
import { askApi, items, type Metadata } from '../../kubernetes/api/api';
import { askNode } from '../../kubernetes/masters/node';
import { apiAccess } from '../access';
import { readRecord } from '../record/record';

/** The event `Rebooted`. Its repetitions are counted in one object for each boot ID, which ends the message. */
interface Reboot {
  readonly metadata?: Pick<Metadata, 'creationTimestamp'>;
  readonly involvedObject: { readonly name: string };
  readonly message?: string;
  readonly count?: number;
  readonly firstTimestamp?: string | null;
  readonly lastTimestamp?: string | null;
}

/** After 25 events about an object, a kubelet sends one in five minutes (client-go, tools/record/events_cache.go). */
const RECENT_MS = 11 * 60_000;

/** A Job on such a node runs on all its hosts, and counts as done when the first one has finished. */
export const oneHostEach = check('duplicate-nodes', 'Node names', async host => {
  const record = await readRecord(host);
  if (record === undefined) return [];
  const found = await duplicateNodes(host, record, new Date());
  return orOk(
    found ?? apiSilent('whether two hosts have the same name'),
    'no sign that two hosts have the same',
  );
});

/** A finding for each node as which several hosts run. Undefined if the events cannot be listed. */
export async function duplicateNodes(
  host: HostReader,
  { here, masters }: Pick<Cluster, 'here' | 'masters'>,
  now: Date,
): Promise<readonly Finding[] | undefined> {
  const access = apiAccess(here);
  const path = '/api/v1/namespaces/default/events?fieldSelector=reason%3DRebooted';
  const reboots = items(await askApi(host, access, path)) as readonly Reboot[] | undefined;
  if (reboots === undefined) return undefined;
  const found = [...new Set(reboots.map(({ involvedObject }) => involvedObject.name))].map(async name => {
    const boots = simultaneousBoots(
      reboots.filter(({ involvedObject }) => involvedObject.name === name),
      now,
    );
    // With another boot ID, the remaining host has been rebooted since.
    const current =
      boots.length === 0 ? undefined : (await askNode(host, access, name))?.status.nodeInfo?.bootID;
    if (current === undefined || !boots.includes(current)) return [];
    return fatal(
      `several hosts run as the node ${name}, or did in the last minutes: each starts its pods, and other nodes reach only one of them`,
      fixFor(
        name,
        masters.find(({ hostname }) => hostname === name),
      ),
    );
  });
  return (await Promise.all(found)).flat();
}

/**
 * Two kubelets overwrite the node's boot ID in turns, and report a reboot each time (kubernetes#79779; up to 1.32).
 * A single one repeats that while it cannot update its node, but not during another boot. Pure.
 */
function simultaneousBoots(reboots: readonly Reboot[], now: Date): readonly string[] {
  const boots = reboots
    .filter(({ count = 1 }) => count > 1)
    .map(one => ({ id: one.message?.split(' ').at(-1) ?? '', ...periodOf(one, now) }))
    .filter(({ to }) => now.getTime() - to < RECENT_MS);
  return boots
    .filter(one => boots.some(other => other.id !== one.id && other.from < one.to && one.from < other.to))
    .map(({ id }) => id);
}

/** A kubelet tries to send an event for two minutes (client-go, tools/record/event.go). */
const DELIVERY_MS = 2 * 60_000;

/** When a boot was reported, by the apiserver's clock: it sets the creation time, and the kubelet sets the others. */
function periodOf({ metadata, firstTimestamp, lastTimestamp }: Reboot, now: Date) {
  const [from, to] = [Date.parse(firstTimestamp ?? ''), Date.parse(lastTimestamp ?? '')];
  const behind = Date.parse(metadata?.creationTimestamp ?? '') - from;
  // An event that would end in the future has only arrived late.
  const isSkewed = Math.abs(behind) > DELIVERY_MS && to + behind < now.getTime() + 60_000;
  return isSkewed ? { from: from + behind, to: to + behind } : { from, to };
}

function fixFor(name: string, master: Master | undefined): string {
  const keep =
    master === undefined ? 'one of them' : `the one at ${master.address}, unless you are replacing it`;
  return `A replaced host or a clone may have been switched on. To see their addresses: \`kubectl get node ${name} --output wide --watch\`. Keep ${keep}. Switch the others off for good. Then reboot the remaining one, so that its pod network is set up again.`;
}
