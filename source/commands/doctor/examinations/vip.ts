import { apiAccess } from '../../../cluster/access';
import { apiserverHealthy, endpointHealthy } from '../../../cluster/etcd-health';
import { vipHolder } from '../../../cluster/membership';
import { unmetOf } from '../../../engine/condition';
import { listed } from '../../../engine/format';
import { okBody, type HostReader } from '../../../engine/host';
import type { Nested } from '../../../engine/nested';
import type { Master } from '../../../inputs/master';
import type { Vip } from '../../../inputs/settings';
import { apiRequest, type Pod } from '../../../kubernetes/api';
import { staticPodName, SYSTEM_PODS } from '../../../kubernetes/names';
import { runtime } from '../../../runtime';
import { PATIENT_MS } from '../cluster';
import { examination, problem, well, type Found } from '../examination';

/** keepalived logs little else than changes of its state. */
const TAIL = 200;

interface ReadVip {
  readonly here: string;
  readonly vip: Vip;
  /** The reason if the API does not answer at the VIP. */
  readonly silence?: string;
  /** The master that has the VIP according to this host's ARP table. */
  readonly holder?: string;
  /** The state of keepalived on each master, by hostname: "MASTER", "BACKUP" or "FAULT". */
  readonly states: ReadonlyMap<string, string>;
  /** The masters whose keepalived is in FAULT although their apiserver is healthy. */
  readonly faulty?: readonly string[];
}

/** Whether the API answers at the VIP, and whether the masters agree on which of them has it. */
export const vip = examination<ReadVip | 'none'>({
  id: 'vip',
  title: 'VIP',
  read: async (host, { record, silence, pods, now }) => {
    const { settings, here, masters } = record;
    const endpoint = endpointHealthy(settings, here);
    if (settings.vip === undefined || endpoint === undefined) return 'none';
    const answers = (await silence) === undefined;
    const asked = answers && settings.vip.carrier === 'keepalived' ? masters : [];
    const [unmet, holder, states] = await Promise.all([
      unmetOf(host, endpoint, PATIENT_MS),
      vipHolder(host, settings, here),
      Promise.all(asked.map(async one => [one.hostname, await stateOn(host, one)] as const)),
    ]);
    const all = (await pods) ?? [];
    const inFault = masters.filter(
      one => new Map(states).get(one.hostname) === 'FAULT' && isSettled(all, one.hostname, now),
    );
    const unwell = await Promise.all(
      inFault.map(one => unmetOf(host, apiserverHealthy('', one), PATIENT_MS)),
    );
    return {
      faulty: inFault.filter((_, at) => unwell[at] === undefined).map(({ hostname }) => hostname),
      here: here.hostname,
      vip: settings.vip,
      ...(unmet === undefined ? {} : { silence: unmet.error }),
      ...(holder === undefined ? {} : { holder: holder.hostname }),
      states: new Map(
        states.flatMap(([name, state]) => (state === undefined ? [] : [[name, state] as const])),
      ),
    };
  },
  judge: read => (read === 'none' ? [] : [ownership(read), faults(read), answering(read)]),
});

/** After a start of either pod, keepalived stays in FAULT until its check has succeeded several times. */
function isSettled(pods: readonly Pod[], hostname: string, now: Date): boolean {
  return ['keepalived', 'kube-apiserver'].every(name => {
    const { status } = pods.find(({ metadata }) => metadata.name === staticPodName(name, hostname)) ?? {};
    const ready = status?.conditions?.find(one => one.type === 'Ready' && one.status === 'True');
    return now.getTime() - Date.parse(ready?.lastTransitionTime ?? '') > 60_000;
  });
}

/**
 * Asks that master's own apiserver: the VIP may not work, and two masters that both have it may not reach each other.
 * A master whose disk hangs then gives no answer, instead of an outdated log.
 */
async function stateOn(host: HostReader, master: Master): Promise<string | undefined> {
  const path = `${SYSTEM_PODS}/${staticPodName('keepalived', master.hostname)}/log?tailLines=${TAIL}`;
  const log = okBody(await host.request(apiRequest(apiAccess(master), path))) ?? '';
  return [...log.matchAll(/\bEntering (MASTER|BACKUP|FAULT) STATE/g)].at(-1)?.[1];
}

function answering({ here, vip: { endpoint, carrier }, silence, holder, states }: ReadVip): Nested<Found> {
  if (silence !== undefined) {
    const fix =
      carrier === 'keepalived'
        ? `On each master, see \`ip addr\` and keepalived's log: \`${runtime.advice.all('keepalived')}\`, \`${runtime.advice.logs}\`.`
        : "Check the load balancer's targets: TCP 6443 of each master, with a health check of /healthz over HTTPS.";
    const message = `The API does not answer at ${endpoint}, asked from ${here} (${silence}). Nodes and clients use this address.`;
    const isBlocked = holder !== undefined && holder !== here && /EHOSTUNREACH|no answer/.test(silence);
    const firewall = isBlocked ? `${holder} has the VIP: check its firewall (\`iptables -S INPUT\`). ` : '';
    return problem('vip-silent', message, `${firewall}${fix}`);
  }
  const owner = holder ?? [...states].find(([, state]) => state === 'MASTER')?.[0];
  return well(`the API answers at ${endpoint}${owner === undefined ? '' : `, which ${owner} has`}`);
}

function faults({ vip: { endpoint }, faulty = [] }: ReadVip): Nested<Found> {
  return faulty.map(name =>
    problem(
      'vip-fault',
      `keepalived on ${name} is in the state FAULT, although its API server is healthy. ${name} cannot take ${endpoint} over.`,
      `See why: \`kubectl --namespace kube-system logs ${staticPodName('keepalived', name)}\`. Its interface may be down or renamed.`,
    ),
  );
}

function ownership({ here, vip: { endpoint, routerId }, holder, states }: ReadVip): Nested<Found> {
  const owners = [...states].filter(([, state]) => state === 'MASTER').map(([name]) => name);
  const all = [...new Set([...owners, ...(holder === undefined ? [] : [holder])])];
  if (all.length < 2) return [];
  const seen = [...states].map(([name, state]) => `${name}: ${state}`).join(', ');
  const reached = holder === undefined ? '' : ` ${here} reaches it at ${holder}.`;
  return problem(
    'vip-owner',
    `The masters do not agree on who has ${endpoint}: ${listed(all)}. keepalived says ${seen}.${reached} Connections to the API fail at times.`,
    `Let IP protocol 112 (VRRP) pass between the masters, and make sure that no other router uses the virtual router ID ${routerId}. If this persists, restart keepalived's container on all but one of them.`,
  );
}
