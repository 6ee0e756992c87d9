import { clusterIdOf, recordedClusterId } from '../../cluster/etcd/data';
import type { Membership } from '../../cluster/etcd/membership';
import { run, type Change, directory, write, remove } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { stamp } from '../../engine/format';
import { present, readText, readUnit } from '../../hosts/ask';
import { KEPT, KUBELET_CONF } from '../../hosts/paths';
import { timeOf } from '../../kubernetes/masters/renewal-mark';

/** Where one reset stores the data that it keeps. */
export interface KeptData {
  readonly path: string;
  /** An interrupted run started it, and this one continues. */
  readonly started: boolean;
  /** That run had already removed this host from etcd. */
  readonly left: boolean;
  /** Whether the data is kept. */
  readonly isKept: boolean;
  /** An interrupted run has kept data there. It stays, even if this run keeps nothing. */
  readonly filled?: boolean;
  /** The data directory of the removed etcd, as recorded by an interrupted run: its manifest may be gone by now. */
  readonly data?: string;
  /** The ID of that etcd's cluster; empty if it is not known. */
  readonly clusterId: string;
  /** With nothing to keep: the scheduled snapshots that stay nevertheless. */
  readonly remaining?: readonly string[];
  /** The directories of earlier resets that were abandoned. They stay, but nothing continues them. */
  readonly abandoned: readonly string[];
}

/** The recorded state of a started reset. */
export const RESET = 'reset';

const UNFINISHED = 'unfinished';
const LEFT = 'left-etcd';
const DATA = 'etcd-data';
const CLUSTER_ID = 'etcd-cluster-id';
const NOTES = [LEFT, DATA, CLUSTER_ID, UNFINISHED];

/** How long what a reset has kept counts as current, while the host's etcd is still there. */
const FRESH_MS = 10 * 60_000;

/** The directory of an unfinished reset, or the name of a new one; `purpose` distinguishes undo and reset. */
export async function findKeptData(
  host: HostReader,
  purpose: string,
  {
    now,
    isKept,
    membership,
  }: { readonly now: Date; readonly isKept: boolean; readonly membership: Membership },
): Promise<KeptData> {
  const open: string[] = [];
  for (const name of (await host.list(KEPT)) ?? [])
    if ((await readText(host, `${KEPT}/${name}/${UNFINISHED}`)).trim() === purpose)
      open.push(`${KEPT}/${name}`);
  const known = await knownClusterId(host, membership);
  const fresh = {
    path: `${KEPT}/${stamp(now)}`,
    started: false,
    left: false,
    isKept,
    clusterId: known,
  };
  const path = open.at(-1);
  if (path === undefined) return { ...fresh, abandoned: [] };
  const left = (await host.stat(`${path}/${LEFT}`)) !== undefined;
  const ageMs = now.getTime() - (timeOf(path.slice(KEPT.length + 1))?.getTime() ?? 0);
  if (path !== fresh.path && (await isOutdated(host, path, membership, left, ageMs))) {
    // If the kubelet is still stopped, that run has passed its checks, and they cannot be repeated on this host.
    const started = ['inactive', 'failed'].includes((await readUnit(host, 'kubelet.service')).active);
    return { ...fresh, started, left: started && left && membership.members === undefined, abandoned: open };
  }
  const data = (await readText(host, `${path}/${DATA}`)).trim();
  const clusterId = (await readText(host, `${path}/${CLUSTER_ID}`)).trim() || known;
  return {
    path,
    started: true,
    left,
    isKept,
    // Copies and notes that were cut off do not count.
    filled:
      (await host.list(path))?.some(name => !NOTES.includes(name) && !/\.(?:part|new)$/.test(name)) === true,
    clusterId,
    abandoned: open.slice(0, -1),
    ...(data === '' ? {} : { data }),
  };
}

/** A master without a record of the ID asks its etcd. */
async function knownClusterId(host: HostReader, { own, role, hasForeignData }: Membership): Promise<string> {
  const recorded = await recordedClusterId(host);
  if (recorded !== '' || hasForeignData || role.maker !== 'ours' || role.kind !== 'master') return recorded;
  return (await clusterIdOf(host, own)) ?? '';
}

/** Whether the host has been in use since that reset, in the same cluster or in a new one: then it has data that was not kept. */
async function isOutdated(
  host: HostReader,
  path: string,
  { role, members, mine }: Membership,
  left: boolean,
  ageMs: number,
) {
  const [now, kept] = await Promise.all([
    readText(host, KUBELET_CONF),
    readText(host, `${path}/kubernetes/kubelet.conf`),
  ]);
  if (now !== '' && kept !== '' && now !== kept) return true;
  // A reset removes kubelet.conf before etcd's manifest; an operator may have moved only the manifest.
  const isNode =
    role.maker === 'ours' && role.data !== undefined && (await host.stat(KUBELET_CONF)) !== undefined;
  if (role.etcd === undefined && !isNode) return false;
  if (left && members !== undefined) return mine !== undefined;
  return Math.abs(ageMs) > FRESH_MS;
}

/** Records that the reset has started, so that the next run continues it. */
export function beginKeeping(
  { path, isKept, clusterId, abandoned }: KeptData,
  purpose: string,
  data?: string,
): Step {
  const mark = `${path}/${UNFINISHED}`;
  return step({
    id: 'keep-begin',
    title: isKept ? `Create ${path} for the data to keep` : 'Record the start (nothing is kept)',
    probe: host => present(host, [mark, ...abandoned.map(one => `${one}/${UNFINISHED}`)]),
    plan: marks => [
      marks.includes(mark)
        ? []
        : [
            directory(KEPT, 0o700),
            directory(path, 0o700),
            data === undefined ? [] : write(`${path}/${DATA}`, `${data}\n`, 0o600),
            clusterId === '' ? [] : write(`${path}/${CLUSTER_ID}`, `${clusterId}\n`, 0o600),
            write(mark, `${purpose}\n`, 0o600),
          ],
      marks.filter(one => one !== mark).map(remove),
    ],
  });
}

/** Records that etcd does not have this host as a member any more, so that it is not checked again. */
export function noteLeft({ path }: KeptData): Change {
  return write(`${path}/${LEFT}`, 'yes\n', 0o600);
}

/** Finishes the reset; the next one starts from the beginning. */
export function closeKeptData({ path, isKept, filled, remaining = [] }: KeptData): Step {
  const stays = isKept || filled === true;
  const done = stays ? `Done: the kept data is in ${path}` : 'Done: nothing was kept';
  return step({
    id: 'keep-end',
    title:
      remaining.length === 0 ? done : `${done}, but snapshots with Secrets remain: ${remaining.join(', ')}`,
    probe: async host => (await host.stat(stays ? `${path}/${UNFINISHED}` : path)) !== undefined,
    plan: open => {
      if (!open) return [];
      return stays ? NOTES.map(name => remove(`${path}/${name}`)) : removeTree(path, `Remove ${path}`);
    },
  });
}

/** Deletes a directory recursively, without crossing file systems. */
export function removeTree(path: string, title: string): Change {
  return run(title, ['rm', '--recursive', '--force', '--one-file-system', '--', path], 5 * 60_000);
}
