import { desiredStep } from '../../changes/desired';
import { write } from '../../engine/change';
import type { Step } from '../../engine/step';
import { ADMIN_CONF } from '../../hosts/paths';

const KUBECTL_PROFILE = '/etc/profile.d/kube-el7-install.sh';

const TEXT = `# Written by kube-el7-install: on a master, root's kubectl works without a kubeconfig of its own.
if [ -z "\${KUBECONFIG:-}" ] && [ ! -e "\${HOME:-}/.kube/config" ] && [ -r ${ADMIN_CONF} ]; then
  export KUBECONFIG=${ADMIN_CONF}
fi
`;

/**
 * Lets root use kubectl on every master, also on one that only ran `kubeadm join`. It has no effect on a worker.
 * Unlike a copy in /root/.kube, admin.conf follows renewed certificates and replaced CAs.
 */
export function kubectlProfile(): Step {
  return desiredStep({ id: 'kubectl-profile', title: 'Configure kubectl for root' }, [
    write(KUBECTL_PROFILE, TEXT, 0o644),
  ]);
}
