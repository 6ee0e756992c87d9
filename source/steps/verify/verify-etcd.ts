import { ETCD_HEALTHY, ETCD_PORTS, etcdRequest } from '../../cluster/access';
import { clusterIdOf } from '../../cluster/etcd/data';
import { areVoters, refuseUnknownMembers, withAlarm } from '../../cluster/etcd/health';
import { etcdView, isAgreed } from '../../cluster/etcd/view';
import { unmet } from '../../engine/condition';
import { answered, until, type Change, type Condition, type Probe, write } from '../../engine/change';
import { Failure, type FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { readText } from '../../hosts/ask';
import { ETCD_ADDED_TO, ETCD_CLUSTER_ID } from '../../hosts/paths';
import { namesOf, type Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';

/**
 * Verifies that all masters are healthy voters, and answer at their addresses only to clients with a certificate. Lost masters (`unavailable`)
 * are still members.
 */
export function verifyEtcd(
  settings: Settings,
  master: Master,
  leaving: readonly string[] = [],
  unavailable: readonly Master[] = [],
): Step {
  const all = allMasters(settings, master);
  const conditions = all.map(one => clientsServed(one));
  return step({
    id: 'verify-etcd',
    title: 'Verify etcd',
    probe: async host => {
      const [view, unserved, anonymous, record] = await Promise.all([
        etcdView(host, all),
        unmet(host, conditions),
        Promise.all(all.map(one => askAnonymously(host, one))),
        recordId(host, master),
      ]);
      const served = unserved.length === 0 && anonymous.every(({ reached }) => reached);
      return { view, served, open: anonymous.flatMap(({ open }) => open), record };
    },
    plan: ({ view, served, open, record }): readonly Change[] => {
      if (open.length > 0) throw new Failure(answersAnybody(open));
      refuseUnknownMembers(view, [...all, ...unavailable], leaving);
      if (isAgreed(view, all) && served) return record;
      const title = `etcd on ${namesOf(all)} is healthy, has a leader, can vote, and answers clients`;
      const condition: Condition = { kind: 'all', title, of: [...areVoters(all), ...conditions] };
      return [until(condition, 5 * 60_000), ...record];
    },
    diagnose: (host, failure) => withAlarm(host, failure, all),
  });
}

/** Records the cluster ID when etcd is complete, and again after a restore. The file that takes precedence is written first. */
async function recordId(host: HostReader, master: Master): Promise<readonly Change[]> {
  const [id, recorded, added] = await Promise.all([
    clusterIdOf(host, master),
    readText(host, ETCD_CLUSTER_ID),
    readText(host, ETCD_ADDED_TO),
  ]);
  if (id === undefined) return [];
  return [
    ...(['', id].includes(added.trim()) ? [] : [ETCD_ADDED_TO]),
    ...(recorded.trim() === id ? [] : [ETCD_CLUSTER_ID]),
  ].map(path => write(path, `${id}\n`, 0o600));
}

function clientsServed({ hostname, address }: Master): Probe {
  const title = `etcd answers clients at ${hostname}'s address, ${address}`;
  return answered(title, etcdRequest(address, '/health', { port: 'clients' }), ETCD_HEALTHY);
}

/**
 * Asks each port without a certificate. `open` has those that answered: "10.0.0.1:2379". A request to the port for clients that
 * times out shows no refusal. A firewall may drop those to the other ports.
 */
async function askAnonymously(host: HostReader, { address }: Master) {
  const ports = Object.keys(ETCD_PORTS) as (keyof typeof ETCD_PORTS)[];
  const answers = await Promise.all(
    ports.map(async port => ({
      port,
      outcome: await host.request(etcdRequest(address, '/health', { certificate: 'none', port })),
    })),
  );
  return {
    open: answers
      .filter(({ outcome }) => 'status' in outcome)
      .map(({ port }) => `${address}:${ETCD_PORTS[port]}`),
    reached: !answers.some(
      ({ port, outcome }) => port === 'clients' && 'error' in outcome && TIMED_OUT.test(outcome.error),
    ),
  };
}

const TIMED_OUT = /no answer within|ETIMEDOUT/;

function answersAnybody(open: readonly string[]): FailureReport {
  const port = /\d+$/.exec(open[0] ?? '')?.[0] ?? '';
  return {
    code: 'etcd-open',
    message: `etcd at ${open.join(', ')} answers clients without a certificate: anyone who can reach it can read and change the whole cluster.`,
    hint: `An etcd that is not from this installer listens there. See \`ss -ltnp sport = :${port}\`, stop it, and run again.`,
  };
}
