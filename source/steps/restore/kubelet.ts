import type { Cluster } from '../../cluster/cluster';
import { remove, service, write, type Change } from '../../engine/change';
import { step, type Step } from '../../engine/step';
import { KUBELET_CONF, KUBELET_CONFIG } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { kubeadmConfig } from '../../kubernetes/kubeadm/kubeadm-config';
import { runtimeOf } from '../../runtime';
import { cgroupDriver } from '../control-plane/kubeadm-config';
import { kubeadmPhase, PHASE_CONFIG } from '../control-plane/kubeadm-init';
import { withoutToken } from '../stored-files/master-files';

/** Makes a kubelet that has lost its files, or never had any, the one of this master. */
export function restoreKubelet({ settings, here }: Cluster): Step {
  return step({
    id: 'restore-kubelet',
    title: 'Configure the kubelet',
    probe: async host => {
      const needed = [KUBELET_CONF, ...(settings.facts.earlyKubeadm ? [] : [KUBELET_CONFIG])];
      const found = await Promise.all(needed.map(path => host.stat(path)));
      return found.includes(undefined)
        ? { driver: await cgroupDriver(host, runtimeOf(settings)) }
        : undefined;
    },
    plan: lacking =>
      lacking === undefined
        ? []
        : [
            write(
              PHASE_CONFIG,
              withoutToken(kubeadmConfig(settings, { ...here, cgroupDriver: lacking.driver })),
              0o600,
            ),
            // In a copy from a lost host, it names a certificate that is not there.
            remove(KUBELET_CONF),
            kubeadmPhase(settings, `Create ${KUBELET_CONF}`, ['kubeconfig', 'kubelet']),
            kubeadmPhase(settings, 'Configure and start the kubelet', ['kubelet-start']),
            ...restOfStart(settings),
            remove(PHASE_CONFIG),
          ],
  });
}

/**
 * In kubeadm 1.11, that phase writes only the configuration:
 * the flags have a phase of their own, and none starts the kubelet (cmd/kubeadm/app/cmd/phases/kubelet.go).
 */
function restOfStart(settings: Settings): readonly Change[] {
  if (!settings.facts.oldKubeadm || settings.facts.earlyKubeadm) return [];
  return [
    kubeadmPhase(settings, "Write the kubelet's flags", ['kubelet', 'write-env-file']),
    service('restart', 'kubelet.service'),
  ];
}
