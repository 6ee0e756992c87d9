import { until, type Lab, type LabHost } from '../lab';
import { administratorAccess } from '../watch/api';
import { HollowNodes } from '../watch/hollow-nodes';
import { kubectl } from './support';

/** Gives a cluster of masters stand-ins for workers, and waits until kube-proxy and flannel are ready on them. */
export async function hollowWorkers(lab: Lab, master: LabHost, count: number): Promise<HollowNodes> {
  const workers = new HollowNodes(await administratorAccess(master, lab.vip));
  await workers.start(count, master.name);
  await until('kube-proxy and flannel to be ready on all nodes', 600_000, async () => {
    const ready = await kubectl(master, "get daemonsets -A -o jsonpath='{.items[*].status.numberReady}'");
    const nodes = (await kubectl(master, 'get nodes -o name')).trim().split('\n').length;
    if (ready.split(' ').filter(one => Number(one) === nodes).length < 2) throw new Error(`ready: ${ready}`);
  });
  return workers;
}
