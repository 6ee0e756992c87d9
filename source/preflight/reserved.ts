import { fatal, warning, type Findings, type Purpose } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask, readText } from '../hosts/ask';
import { KUBELET_SYSCONFIG } from '../hosts/paths';
import { amountOf } from '../inputs/fields';
import type { Settings } from '../inputs/settings';
import { CPU_REQUESTS } from '../kubernetes/cpu-requests';
import type { Flag } from '../steps/node/kubelet-arguments';
import { usesKeepalived } from '../inputs/vip-mode';

/**
 * The kubelet does not start if it must reserve more than the host has, or if a required reservation is missing
 * (pkg/kubelet/cm, validateNodeAllocatable and cpumanager.NewManager; kubernetes#70161).
 */
export async function reserved(
  host: HostReader,
  settings: Settings,
  flags: readonly Flag[],
  purpose: Purpose,
): Promise<Findings> {
  const last = (flag: string): string => flags.filter(({ name }) => name === flag).pop()?.value ?? '';
  const parts = [settings.systemReserved, last('kube-reserved')]
    .flatMap(list => list.split(','))
    .map(part => part.split('='));
  const sumOf = (resource: string): number =>
    parts.reduce((sum, [name, amount = '']) => sum + (name === resource ? amountOf(amount) : 0), 0);
  const [cpu, memory] = [sumOf('cpu'), sumOf('memory')];
  const [, kib = Infinity] = /^MemTotal:\s+(\d+) kB$/m.exec(await readText(host, '/proc/meminfo')) ?? [];
  const processors = cpu === 0 ? Infinity : Number((await ask(host, 'nproc', [])).stdout.trim());
  const over = [
    ...(cpu >= processors ? [`${cpu} of ${processors} processors`] : []),
    ...(memory >= Number(kib) * 1024 ? ['all memory or more'] : []),
  ];
  if (last('cpu-manager-policy') === 'static' && cpu === 0 && last('reserved-cpus') === '') {
    return fatal(
      `${KUBELET_SYSCONFIG} has --cpu-manager-policy=static, with which the kubelet does not start unless processors are reserved for the system`,
      'Reserve some in the variables file, for example KUBELET_SYSTEM_RESERVED=cpu=500m,memory=500Mi',
    );
  }
  if (over.length === 0)
    return purpose === 'install' ? crowded(settings, Math.round((processors - cpu) * 1000)) : [];
  return fatal(
    `KUBELET_SYSTEM_RESERVED and --kube-reserved reserve ${over.join(' and ')} of this host: the kubelet does not start, or has nothing left for pods`,
    'Reserve less, for example KUBELET_SYSTEM_RESERVED=cpu=200m,memory=500Mi',
  );
}

const COREDNS_REPLICAS = 2;

/** Only a warning: a master works without CoreDNS, if a worker can run that. */
function crowded({ vip, others }: Settings, allocatable: number): Findings {
  const { controlPlane, etcd, flannel, coredns, dnsJob, keepalived, masters, swap } = CPU_REQUESTS;
  const optional = (usesKeepalived(vip) ? keepalived : 0) + (others.length > 0 ? masters + swap : 0);
  const requested = controlPlane + etcd + flannel + COREDNS_REPLICAS * coredns + dnsJob + optional;
  if (allocatable >= requested) return [];
  return warning(
    `KUBELET_SYSTEM_RESERVED and --kube-reserved leave ${allocatable}m of CPU, but the pods of a master request up to ${requested}m: some may stay Pending or be evicted`,
    `Add a processor, or reserve ${requested - allocatable}m less before you create the cluster.`,
  );
}
