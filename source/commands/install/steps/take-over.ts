import type { Desired } from '../../../changes/desired';
import { write } from '../../../engine/change';
import type { HostReader } from '../../../engine/host';
import { Secret } from '../../../engine/secret';
import { KEEPALIVED_PASSWORD, KUBEADM_CONFIG, TILLER_CA, TILLER_SERVER } from '../../../hosts/paths';
import { fromKeptCopies } from './tiller';
import { passwordInUse } from './vip';

/**
 * The secrets that only the first master has in their original places, for a host that has become it. New ones would lock out
 * every Helm client, and separate the masters' keepalived. Empty once kubeadm's configuration exists: an operator may then replace them.
 */
export async function takenOver(host: HostReader): Promise<readonly Desired[]> {
  if ((await host.stat(KUBEADM_CONFIG)) !== undefined) return [];
  const [ca, password] = await Promise.all([host.stat(TILLER_CA.certPath), passwordInUse(host)]);
  return [
    ...(ca === undefined ? await fromKeptCopies(host, [TILLER_SERVER, TILLER_CA]) : []),
    ...(password === undefined ? [] : [write(KEEPALIVED_PASSWORD, new Secret(password), 0o600)]),
  ];
}
