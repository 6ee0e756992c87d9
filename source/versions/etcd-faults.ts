import { compareVersions } from './table';

const LOST_WRITES = 'a single member can lose acknowledged writes in a crash (etcd#14370)';
const CORRUPTION = "a member's data can be corrupted if it gets a snapshot during its defragmentation";
const STALE_READS = 'a member can answer with outdated data';

/** The worst known bug of each release, from etcd's CHANGELOG-3.4.md and CHANGELOG-3.5.md. Each entry holds up to the next one. */
const FAULTS: readonly (readonly [from: string, what?: string])[] = [
  ['3.0.0', LOST_WRITES],
  ['3.4.21', CORRUPTION],
  ['3.4.38', STALE_READS],
  ['3.4.42'],
  [
    '3.5.0',
    'the data of members can differ silently after one is killed during many writes (etcd#13766, #13514)',
  ],
  ['3.5.3', LOST_WRITES],
  ['3.5.5', 'the data of members can differ after one crashes during its defragmentation (etcd#14685)'],
  ['3.5.6', 'a transaction can be applied in part, so that the data of members differs'],
  ['3.5.17', CORRUPTION],
  ['3.5.23', STALE_READS],
  ['3.5.28'],
];

/** A bug after which members may have different data, or less than they acknowledged. */
export interface EtcdFault {
  /** The release and its bug, as the end of a sentence. */
  readonly what: string;
  /** The next release without any of these bugs: "3.5.28". */
  readonly fixedIn: string;
}

/** The worst known bug of a release of etcd; undefined if there is none. */
export function faultOf(release: string): EtcdFault | undefined {
  const next = FAULTS.findIndex(([from]) => compareVersions(from, release) > 0);
  const what = FAULTS[next - 1]?.[1];
  const [fixedIn = ''] = FAULTS.slice(next).find(([, bug]) => bug === undefined) ?? [];
  return what === undefined ? undefined : { what: `in etcd ${release}, ${what}`, fixedIn };
}
