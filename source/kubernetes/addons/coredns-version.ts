import { isNewerTag, releaseOf } from '../../inputs/images';
import type { VersionFacts } from '../../versions/facts';

/** The bug of a CoreDNS image, as the end of a sentence; undefined if none is known, or its tag names no release. */
export function corednsFault(image: string): string | undefined {
  const release = releaseOf(image);
  // From 1.8.1 on, its client notices a dead connection to the API by HTTP/2 pings (kubernetes#95981).
  return release !== undefined && isNewerTag('1.8.1', release)
    ? `with CoreDNS ${release}, new Services do not resolve for five minutes after a master is lost`
    : undefined;
}

/** The advice for a version of Kubernetes whose Corefile no CoreDNS without that bug accepts; undefined for the others. */
export function noCorednsFits({ minor, tags }: VersionFacts): string | undefined {
  return corednsFault(`coredns:${tags.coredns}`) === undefined
    ? undefined
    : `No CoreDNS without this bug fits Kubernetes ${minor}: use 1.16 or later. Otherwise, delete CoreDNS' pods after a master is lost.`;
}
