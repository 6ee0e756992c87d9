import { apiAccess } from '../../cluster/access';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { KUBELET_CONF } from '../../hosts/paths';
import { apiEndpoint, localEndpoint } from '../../kubernetes/kubeadm/api-endpoint';
import { askNodes } from '../../kubernetes/masters/node';
import type { Readd } from '../../steps/masters/replacement';

/** What the other nodes need after their cluster got a VIP. */
export async function nodesLeft(host: HostReader, { settings, here }: Readd): Promise<readonly string[]> {
  const nodes = (await askNodes(host, apiAccess(here))) ?? [];
  const names = nodes.map(({ metadata }) => metadata.name).filter(name => name !== here.hostname);
  if (names.length === 0) return [];
  return [
    `The kubelets on ${listed(names)} connect directly to ${here.hostname}, so they lose the API if it is down. When the VIP answers, run this as root on each of them; their pods keep running:`,
    `sed -i 's|${localEndpoint(here)}|${apiEndpoint(settings, here)}|' ${KUBELET_CONF} && systemctl restart kubelet`,
  ];
}
