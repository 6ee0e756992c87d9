import { until } from '../lab/lab';
import type { Lab, LabHost } from '../lab/lab';
import { allReady, raiseWithKubeadm } from '../lab/scenarios/kubeadm-cluster';
import { first, type Nodes } from '../lab/scenarios/masters';
import { siteKey } from '../lab/scenarios/ssh-keys';
import { complaint, install } from '../lab/scenarios/support';
import { administratorAccess } from '../lab/watch/api';
import { Writer } from '../lab/watch/writer';
import { ask, keysOf } from './cluster-view';
import type { Figure } from './figures';
import { goals, none } from './goals';

const LIMIT_MS = 10 * 60_000;

/** kubeadm's manual moves the manifests away for 20 s. This waits only until the pods have stopped. */
const BY_KUBEADM = `set -e; kubeadm certs renew all; cd /etc/kubernetes/manifests; mv etcd.yaml kube-*.yaml /root
while pgrep -x 'etcd|kube-apiserver' >/dev/null; do sleep 0.2; done; mv /root/etcd.yaml /root/kube-*.yaml .`;

async function byKubeadm({ masters }: Nodes): Promise<void> {
  for (const host of masters) {
    await host.succeed(BY_KUBEADM, { timeoutMs: LIMIT_MS });
    await until(`the API on ${host.name}`, LIMIT_MS, () =>
      ask(`https://${host.address}:6443/healthz`, keysOf(host).api),
    );
  }
}

async function byInstaller(nodes: Nodes): Promise<void> {
  const ssh = nodes.masters.length > 1 ? `--ssh --ssh-key ${siteKey}` : '';
  const failed = complaint(await install(first(nodes), `certs renew --all ${ssh} --yes --output json`));
  if (failed !== '') throw new Error(failed);
}

async function measured(lab: Lab, master: LabHost, renew: () => Promise<void>) {
  await allReady(master);
  const writer = await Writer.start(await administratorAccess(master, { address: lab.vip.address }));
  const started = Date.now();
  await renew();
  const seconds = (Date.now() - started) / 1000;
  await writer.writesAfter(Date.now());
  await writer.stop();
  return { seconds, pause: writer.longestPause(started).ms / 1000, lost: (await writer.lost()).length };
}

/** Compares `certs renew` with `kubeadm certs renew all` and a restart of the static pods, in turns on clusters that kubeadm made. */
export async function renewals(lab: Lab, rounds: number, names: readonly string[]): Promise<Figure[]> {
  const nodes = await raiseWithKubeadm(lab, names);
  const ours: Awaited<ReturnType<typeof measured>>[] = [];
  const theirs: typeof ours = [];
  for (let round = 0; round < rounds; round += 1) {
    theirs.push(await measured(lab, first(nodes), () => byKubeadm(nodes)));
    ours.push(await measured(lab, first(nodes), () => byInstaller(nodes)));
  }
  const figure = (title: string, of: 'seconds' | 'pause' | 'lost'): Figure => ({
    title: `renewal, ${names.length === 1 ? 'one master' : 'three masters'}: ${title}`,
    unit: of === 'lost' ? '' : 's',
    ours: ours.map(one => one[of]),
    anchor: { title: 'kubeadm', values: theirs.map(one => one[of]) },
  });
  return [
    { ...figure('longest pause between writes', 'pause'), goal: goals.pause },
    { ...figure('to the end', 'seconds'), goal: goals.end },
    { ...figure('writes that were lost', 'lost'), goal: none },
  ];
}
