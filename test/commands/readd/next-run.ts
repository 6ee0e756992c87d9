import { readRecord } from '../../../source/cluster/record/record';
import { masterCertificates } from '../../../source/steps/certificates/cluster-certificates';
import { masterFiles } from '../../../source/steps/stored-files/master-files';
import { storeMasters } from '../../../source/steps/stored-files/store-masters';
import { KEPT_KUBEADM_CONFIG, KUBEADM_CONFIG } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import type { ReaddHost } from './readd-host';

/** The steps of the installer that change something on a master of several, and in what the cluster stores for them. */
export async function nextRun(host: ReaddHost): Promise<readonly string[]> {
  const record = await readRecord(host);
  if (record === undefined) throw new Error('there is no record');
  const { settings, here } = record;
  const stored = (['begin', 'end'] as const).map(part => storeMasters(settings, here, part));
  return apply(
    [masterCertificates(settings, here, 'after-api'), masterFiles(settings, here), ...stored],
    host,
  );
}

/** Gives a host the files that the installer leaves on the master that created the cluster. */
export async function madeHere(host: ReaddHost): Promise<void> {
  host.put(KUBEADM_CONFIG, host.text(KEPT_KUBEADM_CONFIG) ?? '', 0o600);
  await nextRun(host);
}
