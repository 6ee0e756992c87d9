import { randomBytes } from 'node:crypto';
import type { Lab, LabHost } from '../lab/lab';
import { placeScripts } from '../lab/scenarios/kubeadm-cluster';
import { siteKey } from '../lab/scenarios/ssh-keys';

const LIMIT_MS = 15 * 60_000;

export type Role = 'worker' | 'master';
/** Takes a blank host into a cluster, with commands on its first master. */
export type Adder = (role: Role, host: LabHost) => Promise<unknown>;

export const WAIT_FOR_NODES =
  'kubectl --kubeconfig /etc/kubernetes/admin.conf wait --for=condition=Ready node --all --timeout=5m';

/** Makes a blank host the first master behind a VIP with yum and kubeadm, as kubeadm's guide does. It waits for no node. */
export async function byScript(lab: Lab, first: LabHost): Promise<Adder> {
  const run = (command: string): Promise<string> => first.succeed(command, { timeoutMs: LIMIT_MS });
  const [registry, vip] = [lab.registry.plain, lab.vip.address];
  const token = `${randomBytes(3).toString('hex')}.${randomBytes(8).toString('hex')}`;
  const prepare = `bash bare-prepare.sh ${registry} ${lab.kubernetesVersion}`;
  await placeScripts(first);
  const printed = await run(
    `${prepare} && bash bare-ha.sh init ${registry} ${lab.kubernetesVersion} ${vip} ${token}`,
  );
  const [key = '', hash = ''] = printed.trim().split('\n').pop()?.split(' ') ?? [];
  await run(`bash bare-flannel.sh ${registry} 10.244.0.0/16`);
  const joins: Readonly<Record<Role, string>> = {
    worker: `kubeadm join ${vip}:6443 --token ${token} --discovery-token-ca-cert-hash ${hash}`,
    master: `bash bare-ha.sh join ${registry} ${vip} ${token} ${key} ${hash}`,
  };
  return (role, { name }) =>
    run(`tar -c bare-*.sh | ssh -i ${siteKey} ${name} 'tar -x && ${prepare} && ${joins[role]}'`);
}
