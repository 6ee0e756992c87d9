import type { Lab } from '../lab/lab';
import { first, freshNodes, joining, namesOf, three, type Nodes } from '../lab/scenarios/masters';
import { authorize, know, siteKey } from '../lab/scenarios/ssh-keys';
import { complaint, install } from '../lab/scenarios/support';
import type { Figure } from './figures';
import { goals } from './goals';
import { whole } from './raising';
import { byScript, WAIT_FOR_NODES } from './script';
import { keepEvents } from './several-masters';

/** Makes a cluster of blank hosts, with commands on the first one. */
type Side = (lab: Lab, nodes: Nodes) => Promise<void>;

const installer: Side = async (lab, nodes) => {
  const hosts = `--masters ${namesOf(nodes.masters)} --workers ${namesOf(nodes.workers)}`;
  const flags = `--vip ${lab.vip.address} ${hosts} --ssh --ssh-key ${siteKey} --yes --output json`;
  const run = await install(first(nodes), flags);
  if (complaint(run) !== '') throw new Error(complaint(run));
  keepEvents('blank-cluster')(run.stdout);
};

const script: Side = async (lab, nodes) => {
  const add = await byScript(lab, first(nodes));
  for (const host of joining(nodes)) await add(nodes.masters.includes(host) ? 'master' : 'worker', host);
};

/** The seconds until the last command has ended, and all nodes are Ready. */
async function round(lab: Lab, side: Side): Promise<number> {
  const nodes = await freshNodes(
    lab,
    { masters: three, workers: ['worker1', 'worker2'] },
    { prepared: false },
  );
  for (const host of joining(nodes)) {
    await authorize(first(nodes), host);
    await know(first(nodes), host);
  }
  const started = Date.now();
  await side(lab, nodes);
  await first(nodes).succeed(WAIT_FOR_NODES, { timeoutMs: 6 * 60_000 });
  const seconds = ((await whole(nodes.masters)) - started) / 1000;
  console.log(`five hosts are Ready after ${seconds.toFixed(1)} s`);
  return seconds;
}

/** Compares an installation over ssh with kubeadm's guide, host after host, in turns on five blank hosts. */
export async function blankCluster(lab: Lab, rounds: number): Promise<Figure[]> {
  const [ours, values]: [number[], number[]] = [[], []];
  for (let index = 1; index <= rounds; index += 1) {
    console.log(`blank cluster, ${index} of ${rounds}: the script, then the installer`);
    values.push(await round(lab, script));
    ours.push(await round(lab, installer));
  }
  const title = 'three masters and two workers, from blank hosts';
  return [{ title, unit: 's', ours, anchor: { title: 'script', values }, goal: goals.cluster }];
}
