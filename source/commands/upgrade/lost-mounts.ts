import { fatal, warning, type Finding } from '../../engine/check';
import { listed } from '../../engine/format';
import { CONTROL_PLANE } from '../../hosts/paths';
import { configuredFlags, configuredMounts } from './configured-flags';

/** What kubeadm mounts by itself (cmd/kubeadm/app/phases/controlplane/volumes.go). */
const OF_KUBEADM =
  /^\/etc\/(?:ssl\/certs|pki|kubernetes\/(?:pki|(?:controller-manager|scheduler)\.conf))(?:\/|$)|\/ca-certificates$|\/volume\/exec$/;

const isWithin = (path: string, mount: string): boolean => `${path}/`.startsWith(mount.replace(/\/*$/, '/'));

/** Finds mounts that are only in the manifests, which are given in the order of CONTROL_PLANE. Pure. */
export function lostMounts(configuration: string, manifests: readonly string[]): readonly Finding[] {
  return CONTROL_PLANE.flatMap((program, at) => {
    const flags = (configuredFlags(configuration).get(program) ?? []).map(flag => flag.split('='));
    const kept = [
      ...(configuredMounts(configuration).get(program) ?? []),
      ...flags.flatMap(([name, path = '']) => (name === '--flex-volume-plugin-dir' ? path : [])),
    ];
    const isKept = (path: string) => OF_KUBEADM.test(path) || kept.some(mount => isWithin(path, mount));
    const lost = [...(manifests[at] ?? '').matchAll(/^[ -]*mountPath: *["']?([^\s"']+)/gm)]
      .map(([, path = '']) => path)
      .filter(path => !isKept(path));
    if (lost.length === 0) return [];
    const needing = flags
      .filter(([, path = '']) => !isKept(path) && lost.some(mount => isWithin(path, mount)))
      .map(([name = '']) => name);
    const what = `the upgrade would remove mounts that only the manifest of ${program} has: ${listed(lost)}`;
    const fix =
      'Add them to its extraVolumes: `kubectl --namespace kube-system edit configmap kubeadm-config`. Then run this again.';
    return needing.length === 0
      ? warning(what, fix)
      : fatal(`${what}; it needs them for ${listed(needing)}`, fix);
  });
}
