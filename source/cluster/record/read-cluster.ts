import type { HostReader } from '../../engine/host';
import type { Settings } from '../../inputs/settings';
import type { Cluster } from '../cluster';
import { readKubeadmCluster } from './kubeadm-cluster';
import { readRecord, recordOf } from './record';

/** The cluster of this master, whether this installer or kubeadm has made it; undefined on any other host. */
export async function readCluster(host: HostReader): Promise<Cluster | undefined> {
  return (await readRecord(host)) ?? readKubeadmCluster(host);
}

/** The same, or the failure that says what this host is instead. */
export async function clusterOf(host: HostReader): Promise<Cluster> {
  return (await readCluster(host)) ?? recordOf(host);
}

/** The settings of a command that runs on both kinds of masters. */
export async function clusterSettings(host: HostReader): Promise<{ readonly settings: Settings }> {
  return { settings: (await clusterOf(host)).settings };
}
