import { apiAccess } from '../../cluster/access';
import {
  manifestVersion,
  newestOf,
  runningVersions,
  type Running,
} from '../../cluster/record/control-plane-version';
import { recordOf } from '../../cluster/record/record';
import { storedText, readStored, storedFor } from '../../cluster/record/stored';
import { Failure, type FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import type { Master } from '../../inputs/master';
import { kindsOf } from '../../kubernetes/etcd/cluster';
import { APISERVER_KEY } from '../../kubernetes/masters/files';
import { compareVersions } from '../../versions/table';
import { saveBefore } from '../etcd/snapshot';
import type { Readd } from './replacement';

/** An interrupted run that continues uses its first snapshot. */
const FRESH_MS = 30 * 60_000;

/** The suffix of the snapshot's name: the replaced members, or the alarm, so that it cannot be mistaken for another one. */
export function suffix({ due, alarms, snapshot }: Readd): string {
  if (snapshot !== undefined) return snapshot;
  if (due.length === 0) return `before-clearing-${kindsOf(alarms).join('-')}`;
  const names = due.map(
    ({ master, outgoing }) => `${master.hostname}${outgoing === undefined ? '' : `-${outgoing}`}`,
  );
  return `before-readd-${names.join('-')}`;
}

/**
 * Saves and verifies a snapshot of etcd on this host before its members change.
 * Reuses a recent snapshot only if it is the latest: a later one may mean that the members changed again.
 */
export function readdSave(readd: Readd): Step {
  return saveBefore(readd.here, 'readd-save', suffix(readd), FRESH_MS, { latest: true });
}

interface Observed {
  readonly newest: Running | undefined;
  /** The version of the stored apiserver manifest of each master. */
  readonly stored: readonly { readonly hostname: string; readonly version: string }[];
}

async function observe(
  host: HostReader,
  here: Master,
  { steady, all }: { readonly steady: readonly Master[]; readonly all: readonly Master[] },
  read: typeof readStored,
): Promise<Observed> {
  const running = await runningVersions(host, steady);
  const stored = await Promise.all(
    all.map(async ({ hostname }) => {
      const found = await read(host, apiAccess(here), hostname);
      const text = storedText(found, APISERVER_KEY);
      return { hostname, version: manifestVersion(text)?.replace(/^v/, '') ?? '' };
    }),
  );
  return { newest: newestOf(running), stored: stored.filter(({ version }) => version !== '') };
}

/**
 * Why no master can be replaced: its stored files are older than the running control plane,
 * as after `kubeadm upgrade`, or during an upgrade.
 */
function refusalOf({ newest, stored }: Observed): FailureReport | undefined {
  const old = stored.filter(({ version }) => newest && compareVersions(version, newest.version) < 0);
  return newest === undefined || old.length === 0 ? undefined : refusal(newest, old);
}

/** Reports outdated stored files before a run that replaces masters. If the API does not answer, the diagnosis says what to do. */
export async function storedVersions(host: HostReader): Promise<FailureReport | undefined> {
  const { here, masters } = await recordOf(host);
  return refusalOf(await observe(host, here, { steady: masters, all: masters }, readStored));
}

/** Repeats the check of the stored versions during the run. Changes nothing. */
export function readdVersion({ here, steady, due }: Readd): Step {
  const all = [...due.map(({ master }) => master), ...steady];
  return step({
    id: 'readd-version',
    title: 'Verify that the stored files are as new as the running control plane',
    probe: host => observe(host, here, { steady, all }, storedFor),
    plan: observed => {
      const report = refusalOf(observed);
      if (report !== undefined) throw new Failure(report);
      return [];
    },
  });
}

function refusal(newest: Running, old: Observed['stored']): FailureReport {
  const names = old.map(({ hostname, version }) => `${hostname} (v${version})`).join(', ');
  return {
    code: 'older-than-running',
    message: `The stored files for ${names} are older than the running control plane, v${newest.version} (${newest.where}): an older one is not started next to it.`,
    hint: `No master is replaced until \`kube-el7-install upgrade ${newest.version}\` has updated the stored files. Run that, then run this again.`,
  };
}
