import { write } from '../../../engine/change';
import { step, type Step } from '../../../engine/step';
import { readText } from '../../../hosts/ask';
import { STATIC_PODS } from '../../../hosts/paths';
import { signerOn, withSigner } from '../../../steps/renewal/control-plane';
import type { Upgrade } from '../../../steps/upgrade/upgrade';

const MANIFEST = `${STATIC_PODS}/kube-controller-manager.yaml`;

/** Follows kubeadm, which names ca.crt as the signer. kube-controller-manager exits if that file has two CAs. */
export function keepSigner({ rotates }: Upgrade, id: string): readonly Step[] {
  if (rotates !== true) return [];
  return [
    step({
      id,
      title: 'Set the CA that kube-controller-manager signs with',
      probe: async host => ({ text: await readText(host, MANIFEST), signer: await signerOn(host) }),
      plan: ({ text, signer }) => {
        const next = withSigner(text, signer);
        return next === text ? [] : write(MANIFEST, next, 0o600);
      },
    }),
  ];
}
