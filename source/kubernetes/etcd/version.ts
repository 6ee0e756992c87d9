import type { Settings } from '../../inputs/settings';
import { compareVersions } from '../../versions/table';

/** The differences between versions of etcd; steps never compare versions. */
export interface EtcdFacts {
  /** It uses a renewed certificate without a restart, also for a client that connects to its address (etcd#9541). */
  readonly rereadsCertificates: boolean;
  /**
   * It supports learners, which cannot vote until they have caught up: from 3.4.4 on. Earlier releases of 3.4 never
   * promote a second member (etcd#11640).
   */
  readonly learners: boolean;
  /** --pre-vote: from 3.4 on; the default from 3.5 on. */
  readonly preVote: boolean;
  /** --experimental-initial-corrupt-check uses TLS for the other members: from 3.4.4 on (etcd#11621). The flag is gone in 3.7. */
  readonly corruptCheck: boolean;
  /** It refuses log records of 10 MiB or more: 3.5 does not any more (wal/decoder.go). */
  readonly limitsRecords: boolean;
  /** A defragmentation keeps the contents of the file that an interrupted one has left: before 3.3.19 and 3.4.4 (etcd#11613). */
  readonly reusesDefragFile: boolean;
  /** The path of its JSON gateway: /v3beta before 3.4. */
  readonly gateway: 'v3' | 'v3beta';
}

/** A bug after which members may have different data, or less than they acknowledged. */
export interface EtcdFault {
  /** "3.5.0 to 3.5.2" */
  readonly versions: string;
  /** The possible consequence, as the end of a sentence. */
  readonly what: string;
  /** The first version without any of these bugs: "3.5.6". */
  readonly fixedIn: string;
}

/** From etcd's CHANGELOG-3.5.md (pull requests 13908, 14424, 14733); worst first. The last patch releases of Kubernetes 1.22 and 1.23 use 3.5.6 (kubernetes#114108). */
const FAULTS: readonly (EtcdFault & { readonly from: string; readonly to: string })[] = [
  {
    from: '3.5.0',
    to: '3.5.2',
    versions: '3.5.0 to 3.5.2',
    what: 'the data of members can differ silently after one is killed during many writes (etcd#13766, #13514)',
    fixedIn: '3.5.6',
  },
  {
    from: '3.5.3',
    to: '3.5.4',
    versions: '3.5.3 and 3.5.4',
    what: 'a single member can lose acknowledged writes in a crash (etcd#14370)',
    fixedIn: '3.5.6',
  },
  {
    from: '3.5.5',
    to: '3.5.5',
    versions: '3.5.5',
    what: 'the data of members can differ after one crashes during its defragmentation (etcd#14685)',
    fixedIn: '3.5.6',
  },
];

/** The features of the etcd in these settings, from the image's tag, or from Kubernetes' default etcd if the tag is not a version. */
export function etcdFacts({ images, facts }: Pick<Settings, 'images' | 'facts'>): EtcdFacts {
  const version = versionOf(images.etcd) ?? versionOf(`:${facts.tags.etcd}`) ?? '3.4.13';
  const from = (release: string): boolean => compareVersions(version, release) >= 0;
  return {
    learners: from('3.4.4'),
    preVote: from('3.4.0'),
    corruptCheck: from('3.4.4') && !from('3.7.0'),
    limitsRecords: !from('3.5.0'),
    rereadsCertificates: from(from('3.3.0') ? '3.3.4' : '3.2.19'),
    reusesDefragFile: !from(from('3.4.0') ? '3.4.4' : '3.3.19'),
    gateway: from('3.4.0') ? 'v3' : 'v3beta',
  };
}

/** The known bugs of an etcd image, from its tag; undefined if there are none, or the tag is not a version. */
export function faultIn(image: string): EtcdFault | undefined {
  const version = versionOf(image);
  if (version === undefined) return undefined;
  return FAULTS.find(
    ({ from, to }) => compareVersions(version, from) >= 0 && compareVersions(version, to) <= 0,
  );
}

function versionOf(image: string): string | undefined {
  return /:v?(\d+\.\d+(?:\.\d+)?)/.exec(image.slice(image.lastIndexOf('/') + 1))?.[1];
}
