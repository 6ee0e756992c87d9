import { isDeepStrictEqual } from 'node:util';
import type { HostReader } from '../../engine/host';
import { quorumOf } from '../../kubernetes/etcd/cluster';
import { reasonIn } from '../../engine/answer';
import { etcdctlCommand } from '../access';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { etcdctlOnline } from './etcdctl';

/** The hash of all keys of a large database takes a while. */
const TIMEOUT_MS = 2 * 60_000;

export interface MemberHash {
  readonly name: string;
  readonly hash: number;
  readonly revision: number;
  /** The compact revision, from which the hash starts: members can be compared only if it is the same. */
  readonly compacted: number;
}

export interface Comparison {
  /** Groups of members with the same data, the largest first. */
  readonly groups: readonly (readonly string[])[];
  /** The revision at which they were compared. */
  readonly revision?: number;
  /** Members that did not answer or could not be compared, and why. */
  readonly silent: readonly { readonly name: string; readonly reason: string }[];
}

/**
 * Compares the data of members with `etcdctl endpoint hashkv`, which also works under CORRUPT: at their latest
 * revision, or, if those differ, at the latest revision that all have. Reads only.
 */
export async function compareHashes(
  host: HostReader,
  settings: Settings,
  masters: readonly Master[],
): Promise<Comparison> {
  const newest = await askAll(host, settings, masters);
  const revision = Math.min(...newest.flatMap(one => ('hash' in one ? [one.revision] : [])));
  const same = newest.every(one => !('hash' in one) || one.revision === revision);
  const compared = comparison(same ? newest : await askAll(host, settings, masters, revision), revision);
  const drift = compared.silent.some(({ reason }) => OTHER_HISTORY.test(reason)) && drifted(newest);
  // If anything has changed meanwhile, a member may only have been late.
  return drift && isDeepStrictEqual(await askAll(host, settings, masters), newest) ? drift : compared;
}

const OTHER_START = 'its history starts at another revision';
const OTHER_HISTORY = new RegExp(`${OTHER_START}|revision has been compacted`);

/**
 * Groups members by their latest state, if a quorum has the same one. The revision of a member with wrong data may have
 * drifted so far that it has none in common with the others (etcd#13766, etcd#16106). Pure.
 */
function drifted(answers: readonly Answered[]): Comparison | undefined {
  const hashes = answers.filter((one): one is MemberHash => 'hash' in one);
  const stateOf = ({ revision, compacted, hash }: MemberHash): string => `${revision} ${compacted} ${hash}`;
  const groups = [...new Set(hashes.map(stateOf))]
    .map(state => hashes.filter(one => stateOf(one) === state))
    .sort((one, other) => other.length - one.length);
  const [largest = []] = groups;
  const [first] = largest;
  if (first === undefined || largest.length < quorumOf(answers.length)) return undefined;
  return {
    groups: groups.map(group => group.map(({ name }) => name)),
    revision: first.revision,
    silent: answers.filter(one => 'reason' in one),
  };
}

type Answered = MemberHash | { readonly name: string; readonly reason: string };

function askAll(host: HostReader, settings: Settings, masters: readonly Master[], revision?: number) {
  return Promise.all(masters.map(master => askOne(host, settings, master, revision)));
}

async function askOne(host: HostReader, settings: Settings, master: Master, revision: number | undefined) {
  const at = revision === undefined ? [] : [`--rev=${revision}`];
  const asked = etcdctlCommand(
    master,
    'endpoint',
    'hashkv',
    '--command-timeout=110s',
    ...at,
    '--write-out=json',
  );
  const { code, stdout, stderr } = await host.query(await etcdctlOnline(host, settings, asked), {
    timeoutMs: TIMEOUT_MS,
  });
  const name = master.hostname;
  if (code !== 0) return { name, reason: reasonIn(stderr.split('\n')) ?? `etcdctl exited with code ${code}` };
  return parseHash(name, stdout) ?? { name, reason: 'its answer cannot be read' };
}

/** The output of etcdctl: a list, because it can query several members (etcdctl/ctlv3/command/ep_command.go). */
function parseHash(name: string, text: string): MemberHash | undefined {
  try {
    const [one] = JSON.parse(text) as readonly {
      readonly HashKV?: {
        readonly header?: { readonly revision?: number };
        readonly hash?: number;
        readonly compact_revision?: number;
      };
    }[];
    const { header, hash = 0, compact_revision: compacted = 0 } = one?.HashKV ?? {};
    return header === undefined ? undefined : { name, hash, revision: header.revision ?? 0, compacted };
  } catch {
    return undefined;
  }
}

/** Groups members with the same hash. Members with another compact revision than most cannot be compared. Pure. */
export function comparison(answers: readonly Answered[], revision: number): Comparison {
  const hashes = answers.filter((one): one is MemberHash => 'hash' in one);
  const compacted = mostOften(hashes.map(one => one.compacted));
  const comparable = hashes.filter(one => one.compacted === compacted);
  const groups = [...new Set(comparable.map(({ hash }) => hash))]
    .map(hash => comparable.filter(one => one.hash === hash).map(({ name }) => name))
    .sort((one, other) => other.length - one.length);
  return {
    groups,
    ...(comparable.length === 0 ? {} : { revision }),
    silent: [
      ...answers.flatMap(one => ('reason' in one ? [one] : [])),
      ...hashes.filter(one => one.compacted !== compacted).map(({ name }) => ({ name, reason: OTHER_START })),
    ],
  };
}

function mostOften(numbers: readonly number[]): number | undefined {
  const count = (number: number): number => numbers.filter(one => one === number).length;
  return [...new Set(numbers)].sort((one, other) => count(other) - count(one))[0];
}

/** The data that a majority of the voters has, and the members that differ from it; undefined without a majority. */
export function majorityOf(
  { groups }: Comparison,
  voters: number,
): { readonly agreed: readonly string[]; readonly diverged: readonly string[] } | undefined {
  const [agreed = [], ...rest] = groups;
  return agreed.length < quorumOf(Math.max(voters, 1)) ? undefined : { agreed, diverged: rest.flat() };
}
