import { basename } from 'node:path';
import { OWN, type RestoreSource } from '../cluster/diagnosis';
import { parseSnapshotStatus } from '../cluster/etcd/etcdctl';
import type { ClusterRecord } from '../cluster/record/record';
import type { HostReader } from '../engine/host';
import { listed } from '../engine/format';
import { readOptionalText } from '../hosts/ask';
import { memberDirectory } from './attempt';
import {
  lastRestoreIn,
  ownData,
  snapshot,
  snapshotPaths,
  timeOf,
  verdictPath,
  type OwnData,
  type Snapshot,
} from './data';

/** The usable sources of a restore, and the unusable ones with the reason. */
export interface FoundSources {
  /** Latest first; then those from before an earlier restore, and snapshots that are probably of another cluster. */
  readonly sources: readonly RestoreSource[];
  readonly rejected: readonly { readonly id: string; readonly reason: string }[];
  /** The highest revision that a client may have seen, as far as this host knows. */
  readonly known: number;
  /** `known` is only an estimate, because this host's own etcd does not show its revision. */
  readonly estimated: boolean;
}

/** How sources are searched for. */
export interface SearchOptions {
  /** The named source is used, or else the first. So older snapshots are not verified, unless it is unusable. */
  readonly chosen?: boolean;
  /** Gets what is being read. */
  readonly onProgress?: ((text: string) => void) | undefined;
}

/** The revision of this host's own etcd, if it is known. */
interface Revision {
  readonly revision?: number;
}

/** An estimate, if this host's own etcd cannot tell how much came after the snapshots: two hours of a small cluster. */
const UNKNOWN = 20_000;

/**
 * Finds the sources on this host from which a lost cluster can be restored.
 * Reads only, and needs no quorum. `named` is the id of a source, which may be a snapshot in another directory.
 */
export async function findSources(
  host: HostReader,
  record: ClusterRecord,
  named?: string,
  options: SearchOptions = {},
): Promise<FoundSources> {
  options.onProgress?.("Opening a copy of this host's etcd data");
  const own = await ownData(host, record);
  const found = await verified(host, record, own, { ...options, named });
  const usable = found.flatMap(one => ('rejected' in one ? [] : [one]));
  const choice = 'untested' in own ? ({ mustBeNamed: true } as const) : {};
  const all = [
    ...memberSource(own, record),
    ...usable.map(one => ({ ...snapshotSource(one, own), ...choice })),
  ];
  const earlier = await beforeLastRestore(host, all);
  const rank = ({ id, foreign }: RestoreSource): number => (foreign ? 2 : Number(earlier.includes(id)));
  const revisions = [own.revision ?? 0, ...all.map(one => (rank(one) === 0 ? one.revision : 0))];
  return {
    sources: all
      .map(one => (rank(one) === 1 ? { ...one, loss: earlierLoss(one) } : one))
      .sort(
        (a, b) => rank(a) - rank(b) || b.revision - a.revision || (a.id === OWN ? -1 : b.id === OWN ? 1 : 0),
      ),
    rejected: [
      ...('unusable' in own ? [{ id: OWN, reason: own.unusable }] : []),
      ...found.flatMap(one => ('rejected' in one ? [{ id: one.path, reason: one.rejected }] : [])),
    ],
    known: Math.max(0, ...revisions) + ('unusable' in own ? UNKNOWN : 0),
    estimated: own.revision === undefined,
  };
}

/** The source of a restore: the one with the id `named`, or else the newest of this cluster. */
export function sourceOf(
  { sources = [] }: Partial<Pick<FoundSources, 'sources'>>,
  named: string | undefined,
): RestoreSource | undefined {
  return sources.find(({ id, foreign, mustBeNamed }) =>
    named === undefined ? !foreign && !mustBeNamed : id === named,
  );
}

/** Verifies the named snapshot, and then the others on this host, the latest first. Each is read completely, several times. */
async function verified(
  host: HostReader,
  record: ClusterRecord,
  own: OwnData,
  { named, chosen, onProgress }: SearchOptions & { readonly named: string | undefined },
): Promise<readonly Snapshot[]> {
  const first = named === undefined || named === OWN ? [] : [named];
  const others = [...(await snapshotPaths(host))].sort((a, b) => basename(b).localeCompare(basename(a)));
  const paths = [...new Set([...first, ...others])];
  const found: Snapshot[] = [];
  let source: (Age & { readonly path: string }) | undefined;
  if ((named ?? OWN) === OWN && !('unusable' in own))
    source = { ...own, path: `${await memberDirectory(host)}/snap/db` };
  const isNeeded = async (path: string): Promise<boolean> => {
    if (chosen !== true || source === undefined || !(await isOlder(host, path, source))) return true;
    // One that knows of a later restore would be the first.
    return (
      named === undefined && (await lastRestoreIn(host, path)) > (await lastRestoreIn(host, source.path))
    );
  };
  for (const [at, path] of paths.entries()) {
    if (!(await isNeeded(path))) continue;
    onProgress?.(`Verifying snapshot ${at + 1} of ${paths.length}`);
    const one = await snapshot(host, record, path);
    const isUsed = named === undefined ? !('foreign' in one || 'untested' in own) : path === named;
    if (isUsed && 'revision' in one) source ??= one;
    found.push(one);
  }
  return found;
}

type Age = Pick<RestoreSource, 'revision' | 'time'>;

/** Whether a snapshot was saved before a source, and with no higher revision. Then it says nothing about that source. */
async function isOlder(host: HostReader, path: string, { revision, time }: Age): Promise<boolean> {
  const saved = parseSnapshotStatus(await readOptionalText(host, verdictPath(path)));
  return saved !== undefined && saved.revision <= revision && (await timeOf(host, path)) <= time;
}

/**
 * The ids of sources from before the latest restore of this cluster. Their revision may be higher than the present one: it
 * counts changes that the restore has discarded.
 */
async function beforeLastRestore(
  host: HostReader,
  all: readonly RestoreSource[],
): Promise<readonly string[]> {
  if (all.every(({ id }) => id === OWN)) return [];
  const own = await lastRestoreIn(host, `${await memberDirectory(host)}/snap/db`);
  const restores = new Map<string, string>();
  for (const { id } of all.filter(({ foreign }) => foreign !== true))
    restores.set(id, id === OWN ? own : await lastRestoreIn(host, id));
  const latest = [own, ...restores.values()].sort().at(-1);
  return [...restores].flatMap(([id, restore]) => (restore === latest ? [] : [id]));
}

function earlierLoss({ time }: RestoreSource): string {
  return `It is from before the cluster was last restored. Lost: that restore, and everything after ${time}.`;
}

function memberSource(own: OwnData, { here, masters }: ClusterRecord): readonly RestoreSource[] {
  if ('unusable' in own) return [];
  const { revision, time, bytes, unread } = own;
  const others = masters.flatMap(({ hostname }) => (hostname === here.hostname ? [] : [hostname]));
  const what = unread === undefined ? 'everything that' : 'what';
  const kept = `Kept: ${what} etcd on ${here.hostname} ever received, up to revision ${revision} of ${time}.`;
  const without = `Lost: what ${listed(others)} committed without it, for example just before the failure; how much is not known here.`;
  const nothing = unread === undefined ? ['Nothing that had reached its disk is lost.'] : [];
  const damaged =
    unread === undefined
      ? []
      : [
          `The end of its log is damaged: its entries ${unread[0]} to ${unread[1]} cannot be read, and those that its database did not have yet are lost.`,
        ];
  const loss = [kept, ...damaged, ...(others.length === 0 ? nothing : [without])].join(' ');
  return [{ id: OWN, revision, time, bytes, loss }];
}

/** A verified snapshot as a source, with what is lost compared with this host's own etcd. */
export function snapshotSource(
  { path, revision, time, bytes, unsigned, foreign }: Exclude<Snapshot, { readonly rejected: string }>,
  own: Revision,
): RestoreSource {
  if (foreign === true) return { id: path, revision, time, bytes, foreign, loss: FOREIGN };
  const lost = `Lost: everything after revision ${revision} (${time})`;
  const copied =
    unsigned === true
      ? " It is a copy of etcd's database file, without a checksum: its pages are intact, but if etcd was running, its latest changes may be lost, too."
      : '';
  return { id: path, revision, time, bytes, loss: `${lost}${since(own, revision)}.${copied}` };
}

const FOREIGN =
  "It does not contain this cluster's CA: it is probably from another cluster, or from before the CA was replaced. All data of this cluster would be lost. It is used only if you choose it.";

function since(own: Revision, revision: number): string {
  if (own.revision === undefined)
    return "; it is not known how much that is, because this host's own etcd cannot be read";
  const ahead = own.revision - revision;
  if (ahead <= 0) return "; this host's own etcd has nothing newer";
  const changes = ahead === 1 ? 'change' : 'changes';
  return `: at least ${ahead} ${changes}, because this host's own etcd has revision ${own.revision}`;
}
