import type { Settings } from '../inputs/settings';
import type { ImageName } from '../inputs/variables';
import { usesKeepalived } from '../inputs/vip-mode';

/** A part of the installation that starts as soon as its images are there. */
export type ImageGroup = 'etcd' | 'control-plane' | 'addons';

/** An image with the part of the cluster that it runs. */
export interface UsedImage {
  readonly role: ImageName;
  readonly image: string;
  readonly group: ImageGroup;
}

/** The images of a cluster with these settings. The installation pulls exactly these, one group after the other. */
export function usedImages({ images, vip, tiller, facts }: Settings): readonly UsedImage[] {
  const groups: Readonly<Record<ImageGroup, readonly ImageName[]>> = {
    etcd: ['pause', 'etcd', ...(usesKeepalived(vip) ? ['keepalived' as const] : [])],
    'control-plane': ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kube-proxy', 'coredns'],
    addons: [
      'flannel',
      ...(facts.flannel.cniPluginImage ? ['flannel-cni-plugin' as const] : []),
      ...(tiller ? ['tiller' as const] : []),
    ],
  };
  return (Object.keys(groups) as ImageGroup[]).flatMap(group =>
    groups[group].map(role => ({ role, image: images[role], group })),
  );
}

/** Their names, each once. */
export function neededImages(settings: Settings): readonly string[] {
  return [...new Set(usedImages(settings).map(({ image }) => image))];
}
