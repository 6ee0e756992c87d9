import { strict as assert } from 'node:assert';
import type { LabHost } from '../lab';
import { home } from './support';

/** Each image that a host has pulled, with its digest. */
const pulledImages = `if systemctl --quiet is-active docker
then docker images --digests --format '{{.Repository}}:{{.Tag}} {{.Digest}}'
else ctr --namespace k8s.io images ls | awk '$1 !~ /@|^sha256:|^REF$/ { print $1, $3 }'
fi | grep -v /lab-probe:`;

/**
 * Asserts that the hosts of a cluster have pulled exactly the images that `images verify` names on the first one, with the flags of the installation.
 * An upgraded cluster has the images of several versions, and so several sets of flags.
 */
export async function expectKnownImages(
  hosts: readonly LabHost[],
  flags = '',
  ...more: readonly string[]
): Promise<void> {
  const named = async (words: string): Promise<readonly string[]> => {
    const verify = `cd ${home} && ./kube-el7-install images verify --output json ${words}`;
    const { images } = JSON.parse((await hosts[0]?.succeed(verify)) ?? '') as {
      readonly images: readonly { readonly image: string; readonly digest: string }[];
    };
    return images.map(({ image, digest }) => `${image} ${digest}`);
  };
  const known = (await Promise.all([flags, ...more].map(named))).flat();
  const pulled = await Promise.all(hosts.map(one => one.succeed(pulledImages)));
  const found = pulled.flatMap(lines => lines.trim().split('\n'));
  assert.deepEqual([...new Set(found)].sort(), [...new Set(known)].sort());
}
