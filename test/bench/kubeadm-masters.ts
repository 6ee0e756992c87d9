import { randomBytes } from 'node:crypto';
import type { LabHost } from '../lab/lab';
import { accounted } from './accounted';
import type { Side } from './raising';

const LIMIT_MS = 15 * 60_000;
const POD_SUBNET = '10.244.0.0/16';

/** How the other masters join: one after another, or concurrently as kubeadm allows since 1.15. */
type Joining = 'in turn' | 'at once';

/**
 * Plain kubeadm init and join --control-plane, as a fast operator would run them: the pod network is applied
 * while the second master joins.
 */
export function kubeadm(joining: Joining): Side {
  return {
    title: `kubeadm, joins ${joining}`,
    raise: async (lab, { masters: hosts, worker }, joins) => {
      const [first, ...others] = hosts;
      if (first === undefined) throw new Error('kubeadm needs a host');
      // `prepare` enabled this unit, which kubeadm does not have. A kubelet that has just started does not
      // know its disk yet, and permanently rejects kubeadm's etcd pod, which requests some of it.
      const ours = 'systemctl disable --now --quiet kube-el7-install-joined.path';
      await Promise.all([...hosts, worker].map(host => host.succeed(ours)));
      const registry = lab.registry.plain;
      const vip = lab.vip.address;
      const token = `${randomBytes(3).toString('hex')}.${randomBytes(8).toString('hex')}`;
      const run = (host: LabHost, words: readonly string[]): Promise<string> =>
        host.succeed(['bash', ...words].join(' '), { timeoutMs: LIMIT_MS });
      const words = ['bash /root/bare-ha.sh init', registry, lab.kubernetesVersion, vip, token];
      const { code, stdout, stderr, cpuSeconds } = await accounted(first, words.join(' '), LIMIT_MS);
      if (code !== 0) throw new Error(`kubeadm init ended with ${code}: ${stderr}`);
      const [key = '', hash = ''] = stdout.trim().split('\n').pop()?.split(' ') ?? [];
      joins();
      const node = worker.succeed(
        `kubeadm join ${vip}:6443 --token ${token} --discovery-token-ca-cert-hash ${hash}`,
        { timeoutMs: LIMIT_MS },
      );
      const network = run(first, ['/root/bare-flannel.sh', registry, POD_SUBNET]);
      const join = (host: LabHost): Promise<string> =>
        run(host, ['/root/bare-ha.sh join', registry, vip, token, key, hash]);
      if (joining === 'at once') await Promise.all(others.map(join));
      else for (const host of others) await join(host);
      await Promise.all([network, node]);
      return cpuSeconds;
    },
    putBack: async (lab, _, survivor, lost) => {
      const startedAt = Date.now();
      const command = `bash /root/bare-ha.sh forget ${lost.name}`;
      const output = await survivor.succeed(command, { timeoutMs: LIMIT_MS });
      const [token = '', key = '', hash = ''] = output.trim().split('\n').pop()?.split(' ') ?? [];
      const words = ['bash /root/bare-ha.sh join', lab.registry.plain, lab.vip.address, token, key, hash];
      await lost.succeed(words.join(' '), { timeoutMs: LIMIT_MS });
      return (Date.now() - startedAt) / 1000;
    },
  };
}
