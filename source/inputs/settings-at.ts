import { CONTROL_PLANE } from '../hosts/paths';
import type { ImageName, Settings } from './settings';
import { withoutTag, isNewerTag, tagOf } from './images';
import { publicImage } from './public-images';
import { factsFor } from '../versions/table';

/** The cluster's settings with another version and its images. `from` has the old default tags. Throws for an unknown version. */
export function settingsAt(before: Settings, kubeVersion: string, from = before.facts): Settings {
  const facts = factsFor(kubeVersion);
  if (facts === undefined) throw new Error(`${kubeVersion} is not in the table`);
  const { images } = before;
  const control = ([...CONTROL_PLANE, 'kube-proxy'] as const).map(
    name => [name, retagged(images[name], `v${kubeVersion}`)] as const,
  );
  const moved = (['pause', 'coredns', 'etcd', 'flannel'] as const).map(
    name => [name, movedImage(name, images[name], from.tags[name], facts.tags[name])] as const,
  );
  return {
    ...before,
    kubeVersion,
    facts,
    images: { ...images, ...Object.fromEntries([...control, ...moved]) },
  };
}

function retagged(image: string, tag: string): string {
  return `${withoutTag(image)}:${tag}`;
}

/** An image changes if the default does; a site that has a newer one already keeps it. Some public images have moved to another repository with a new tag. */
function movedImage(role: ImageName, image: string, before: string, after: string): string {
  if (before === after || isNewerTag(tagOf(image), after)) return image;
  return isPublic(role, image) ? publicImage(role, after) : retagged(image, after);
}

function isPublic(role: ImageName, image: string): boolean {
  return image === publicImage(role, tagOf(image));
}
