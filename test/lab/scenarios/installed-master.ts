import { expect } from 'vitest';
import type { Lab, LabHost } from '../lab';
import { complaint, freshHost, install } from './support';

export const token = 'e17e17.0123456789abcdef';
/** Every secret that an installation can have: a registry login, the operator's token and tiller's keys. */
export const site = { registry: 'tls', variables: { TILLER: 'yes' } } as const;
export const options = '--yes --output json --token-file /root/token';

/** A pristine host, ready for the installation of a single master. */
export async function pristineMaster(lab: Lab): Promise<LabHost> {
  const master = await freshHost(lab, 'master1', site);
  await master.write('/root/token', `${token}\n`, 0o600);
  return master;
}

/** The single master that an earlier scenario has left, or a new one. */
export async function standingMaster(lab: Lab): Promise<LabHost> {
  const left = await lab.original('master1');
  const own =
    'kubectl get --raw /healthz && test -e /root/token -a -e /etc/kubernetes/manifests/etcd-cluster.yaml';
  if (left.running && (await left.run(own)).code === 0) return left;
  const master = await pristineMaster(lab);
  expect(complaint(await install(master, options))).toBe('');
  return master;
}
