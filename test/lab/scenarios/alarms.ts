import { LEASE_NAME } from '../../../source/steps/shared/lease-object';
import { KUBE_SYSTEM } from '../../../source/kubernetes/api/names';
import type { LabHost } from '../lab';
import { ADMIN } from './kubeadm-cluster';
import { home } from './support';

/** They depend on the machine that all hosts share. */
export const OF_THE_MACHINE = ['etcd-slow-disk', 'etcd-slow-network', 'vip-flapping'];

interface Report {
  readonly findings: readonly { readonly code: string; readonly level: string; readonly message: string }[];
  readonly notExamined: readonly { readonly title: string; readonly reason: string }[];
}

/** doctor's findings on a host of a healthy cluster, except the expected codes. Each is a false alarm. */
export async function alarms(
  host: LabHost,
  expected: readonly string[] = [],
  program = `${home}/kube-el7-install`,
): Promise<readonly string[]> {
  const { stdout, stderr } = await host.run(`${program} doctor --output json`);
  if (!stdout.startsWith('{')) throw new Error(`doctor on ${host.name}: ${stdout}${stderr}`);
  const { findings, notExamined } = JSON.parse(stdout) as Report;
  return [
    ...findings
      .filter(({ code, level }) => level !== 'ok' && ![...OF_THE_MACHINE, ...expected].includes(code))
      .map(({ code, message }) => `${host.name}, ${code}: ${message}`),
    ...notExamined.map(({ title, reason }) => `${host.name}, ${title}: ${reason}`),
  ];
}

/** Whether a run is changing the masters, or may be: what doctor then finds is no false alarm. */
export async function isChanging(host: LabHost): Promise<boolean> {
  const { stderr } = await host.run(`${ADMIN} get lease ${LEASE_NAME} --namespace ${KUBE_SYSTEM}`);
  return !stderr.includes('NotFound');
}
