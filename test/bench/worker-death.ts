import { setTimeout as delay } from 'node:timers/promises';
import type { Profile } from '../lab/hosts/profiles';
import type { Lab, LabHost } from '../lab/lab';
import { until } from '../lab/lab';
import { serverPod } from '../lab/watch/pod-objects';
import type { Without } from '../lab/watch/pod-prober';
import { recovered } from './power-cuts';
import { prepare } from './prepared-masters';
import type { Hosts, Raised } from './raising';

const KUBECTL = 'kubectl --kubeconfig /etc/kubernetes/admin.conf';
const JOIN_COMMAND = '/var/lib/kube-el7-install/join-worker';
const LIMIT_MS = 10 * 60_000;
/** Beyond what is promised, and beyond the 40 s after which a node counts as lost. */
const WATCHED_MS = 60_000;

/** The nodes of the running CoreDNS replicas. */
async function replicas(master: LabHost): Promise<readonly string[]> {
  const text = await master.succeed(
    `${KUBECTL} get pods -n kube-system -l k8s-app=kube-dns --field-selector status.phase=Running -o jsonpath='{.items[*].spec.nodeName}'`,
  );
  return text.trim().split(/\s+/);
}

/** Joins a second worker, and gives it a replica of CoreDNS and a pod of the service that is looked at. */
async function busyWorker(lab: Lab, { masters, worker }: Hosts, profile: Profile): Promise<LabHost> {
  const [first] = masters;
  if (first === undefined) throw new Error('there is no master');
  const second = await lab.original('worker2');
  await second.powerCut();
  await second.reset();
  await prepare(lab, second);
  await second.become(profile);
  await second.succeed((await first.succeed(`cat ${JOIN_COMMAND}`)).trim(), { timeoutMs: LIMIT_MS });
  await first.succeed(`${KUBECTL} wait --for=condition=Ready node/${second.name} --timeout=300s`, {
    timeoutMs: LIMIT_MS,
  });
  const others = [...masters, worker].map(({ name }) => name).join(' ');
  await first.succeed(`${KUBECTL} cordon ${others}`);
  const [moved = ''] = (await replicas(first)).filter(name => name !== second.name);
  await first.succeed(
    `${KUBECTL} delete pod -n kube-system --wait=false -l k8s-app=kube-dns --field-selector spec.nodeName=${moved}`,
  );
  await until(`a replica of CoreDNS on ${second.name}`, LIMIT_MS, async () => {
    if (!(await replicas(first)).includes(second.name)) throw new Error('it is on its way');
  });
  await first.succeed(`${KUBECTL} uncordon ${others}`);
  const { body } = serverPod(3, second.name, `${lab.registry.plain}/lab-probe:1`);
  await first.succeed(`${KUBECTL} create -f -`, { input: JSON.stringify(body) });
  await first.succeed(
    `${KUBECTL} wait --for=condition=Ready pod/${body.metadata.name} --timeout=300s && ${KUBECTL} rollout status deployment/coredns -n kube-system --timeout=300s`,
    { timeoutMs: LIMIT_MS },
  );
  return second;
}

/** Measures a pod's DNS and service outage when another worker, which runs a replica of both, dies. */
export async function workerDeath(
  lab: Lab,
  hosts: Hosts,
  raised: Raised,
  profile: Profile,
): Promise<Without> {
  const second = await busyWorker(lab, hosts, profile);
  await recovered(hosts.masters);
  const at = Date.now();
  await second.powerCut();
  await delay(WATCHED_MS);
  await raised.prober.answersAfter(Date.now(), WATCHED_MS);
  return raised.prober.without(at);
}
