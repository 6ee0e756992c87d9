import type { Change } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { readText } from '../../hosts/ask';
import { CLUSTER_CA } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { askApi, dataIn, patchObject } from '../../kubernetes/api/api';
import { CLUSTER_INFO_MAP } from '../../kubernetes/kubeadm/kubeadm-config';
import { trustedCas, withTrust } from '../../formats/kubeconfig';
import { apiAccess } from '../access';

/** Writes this host's CAs to cluster-info, from which a joining host takes them, unless those that it has are sufficient. Both are PEM. */
export async function publishCas(
  host: HostReader,
  here: Master,
  suffices: (published: string, own: string) => boolean,
): Promise<readonly Change[]> {
  const own = await readText(host, CLUSTER_CA.certPath);
  const text = dataIn(await askApi(host, apiAccess(here), CLUSTER_INFO_MAP))?.['kubeconfig'] ?? '';
  const published = trustedCas(text);
  if (published === undefined || suffices(published, own)) return [];
  const data = { kubeconfig: withTrust(text, Buffer.from(own).toString('base64')) };
  return [patchObject('Write the CAs to the ConfigMap cluster-info', CLUSTER_INFO_MAP, { data })];
}
