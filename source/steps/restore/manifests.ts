import { type Change, run } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { readOptionalText } from '../../hosts/ask';
import {
  CONTROL_PLANE_MANIFESTS,
  ETCD_CLUSTER_MANIFEST,
  ETCD_INIT_HIDDEN,
  ETCD_INIT_MANIFEST,
} from '../../hosts/paths';
import { podIn, withKind } from '../../formats/static-pod';
import { isPodManifest, usesRemoteEtcd, WAITING_KIND, withLocalEtcd } from '../../kubernetes/etcd/manifests';

/**
 * The two possible paths of etcd's manifest. A restore hides it as ETCD_INIT_HIDDEN:
 * while that file exists, the DaemonSet kube-el7-install-masters does not change etcd (make-master.sh).
 */
export const ETCD_MANIFESTS = [ETCD_CLUSTER_MANIFEST, ETCD_INIT_MANIFEST] as const;

/** A manifest as the kubelet sees it: a running pod, an ignored file, or nothing. */
export type Kind = 'pod' | 'waiting' | 'none';

export function kindOf(text: string | undefined): Kind {
  if (text === undefined || text.trim() === '') return 'none';
  return isPodManifest(text) ? 'pod' : 'waiting';
}

/**
 * The same pod in a form that the kubelet ignores:
 * the DaemonSet kube-el7-install-masters does not touch a changed file, but restores a missing one.
 */
export function waitingText(text: string): string {
  return isPodManifest(text) ? withKind(text, WAITING_KIND) : text;
}

/**
 * In a cluster of an earlier version, the apiserver manifest may list lost members. It then gets a new first line that makes it unique:
 * the DaemonSet kube-el7-install-masters overwrites files that it has written before with the restored cluster's content.
 */
export function restoredManifest(text: string, attempt: string): string {
  if (!usesRemoteEtcd(text)) return text;
  const rest = text.replace(/^# Restored by kube-el7-install.*\n/, '');
  return `# Restored by kube-el7-install, ${attempt}: no other master's etcd is asked.\n${withLocalEtcd(rest)}`;
}

/** The control plane's manifests on this host. */
export function controlPlaneOn(
  host: HostReader,
): Promise<readonly { readonly path: string; readonly text: string | undefined }[]> {
  return Promise.all(
    CONTROL_PLANE_MANIFESTS.map(async path => ({ path, text: await readOptionalText(host, path) })),
  );
}

/** Gives the kubelet a hidden etcd manifest back. */
export function unhide(hidden: string): Change {
  // The path to which a hidden etcd manifest belongs: its pod has the same name as the file.
  const path = podIn(hidden).name === 'etcd-init' ? ETCD_INIT_MANIFEST : ETCD_CLUSTER_MANIFEST;
  return run(`Return ${path} to the kubelet`, ['mv', '-f', '-T', ETCD_INIT_HIDDEN, path], 30_000);
}
