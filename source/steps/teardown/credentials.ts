import { posix } from 'node:path';
import { remove, run, type Change } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { present, readText } from '../../hosts/ask';
import {
  ADMIN_KUBECONFIG,
  ADMINISTRATOR,
  CLUSTER_CA,
  HELM_CA,
  HELM_CLIENT,
  TILLER_CA,
} from '../../hosts/paths';
import { isOnlyOurs } from '../../kubernetes/kubeadm/kubeconfig';
import { copyOf } from '../certificates/cluster-certificates';
import { removeEmpty } from './clear';

const BEFORE = copyOf(ADMIN_KUBECONFIG);
const DIRECTORY = posix.dirname(ADMIN_KUBECONFIG);

/** Removes root's credentials for this cluster. They are recognized by its CAs, so this step comes before those are deleted. */
export function rootCredentials(): Step {
  return step({
    id: 'root-credentials',
    title: "Remove root's credentials for the cluster",
    probe: async host => ({ helm: await helmFiles(host), kubeconfig: await kubeconfigChanges(host) }),
    plan: ({ helm, kubeconfig }) => [helm.map(remove), kubeconfig],
  });
}

/** Root's certificate for this cluster's tiller. The paths are Helm's defaults, so they may also hold that for another cluster. */
async function helmFiles(host: HostReader): Promise<readonly string[]> {
  const [trusted, own] = await Promise.all([readText(host, HELM_CA), readText(host, TILLER_CA.certPath)]);
  return own !== '' && trusted === own
    ? present(host, [HELM_CLIENT.keyPath, HELM_CLIENT.certPath, HELM_CA])
    : [];
}

async function kubeconfigChanges(host: HostReader): Promise<readonly Change[]> {
  const [text, ca, own, mounts, found, names, directory] = await Promise.all([
    readText(host, ADMIN_KUBECONFIG),
    readText(host, CLUSTER_CA.certPath),
    readText(host, ADMINISTRATOR.certPath),
    readText(host, '/proc/mounts'),
    present(host, [CLUSTER_CA.keyPath, BEFORE]),
    host.list(DIRECTORY),
    host.stat(DIRECTORY),
  ]);
  // On a worker, an operator has put it there.
  if (!found.includes(CLUSTER_CA.keyPath) || !isOnlyOurs(text, ca + own)) return [];
  if (found.includes(BEFORE)) {
    const command = ['mv', '--force', '--no-target-directory', BEFORE, ADMIN_KUBECONFIG] as const;
    return [run(`Restore the previous ${ADMIN_KUBECONFIG}`, command, 10_000)];
  }
  const isLast = names?.length === 1 && directory?.kind === 'directory' && !mounts.includes(` ${DIRECTORY} `);
  return [remove(ADMIN_KUBECONFIG), ...(isLast ? [removeEmpty(DIRECTORY)] : [])];
}
