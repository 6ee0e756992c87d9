import { newestOf, runningVersions } from '../../../cluster/record/control-plane-version';
import { recordOf } from '../../../cluster/record/record';
import { write } from '../../../engine/change';
import { check, fatal, warning, type Check } from '../../../engine/check';
import { step, type Step } from '../../../engine/step';
import { readText } from '../../../hosts/ask';
import { STATIC_PODS } from '../../../hosts/paths';
import type { Settings } from '../../../inputs/settings';
import { noRotation } from '../../../preflight/rotation';
import { signerOn, withSigner } from '../../../steps/renewal/control-plane';
import type { Upgrade } from '../upgrade';

/** While the CAs are replaced, allows only the upgrade that `kubeadm upgrade` has begun: `certs rotate-ca` waits for that one. */
export function rotationAllows({ kubeVersion }: Settings): Check {
  return check(noRotation.id, noRotation.title, async host => {
    const found = await noRotation.run(host);
    const refusal = found.find(({ level }) => level === 'fatal');
    if (refusal === undefined) return found;
    const { masters, settings } = await recordOf(host);
    const running = await runningVersions(host, masters);
    const newest = newestOf(running)?.version ?? settings.kubeVersion;
    if (newest === settings.kubeVersion && running.every(({ version }) => version === newest)) return refusal;
    const message = `${refusal.message} An upgrade to ${newest} has begun, too.`;
    return newest === kubeVersion
      ? warning(
          message,
          'This run completes it; undo cannot revert it. Then run kube-el7-install certs rotate-ca.',
        )
      : fatal(message, `Complete that one first: \`kube-el7-install upgrade ${newest}\`.`);
  });
}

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
