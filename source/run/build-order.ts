import { changesOn } from '../changes';
import {
  clusterBuild,
  hostBuild,
  keptBuild,
  olderBuild,
  recordText,
  type BuildRecord,
} from '../cluster/record/newest-build';
import { readRecord } from '../cluster/record/record';
import { buildText, isNewer, type Build } from '../engine/build';
import { write, type Change } from '../engine/change';
import { check, ok, refusing, type Check, type Finding } from '../engine/check';
import type { Bookkeeping } from '../engine/engine';
import type { RunName } from '../engine/event';
import { Failure, failureIn, messageOf } from '../engine/failure';
import type { Host, HostReader } from '../engine/host';
import { shell } from '../engine/shell';
import { hostnameOf, isFinished, present, readText } from '../hosts/ask';
import {
  KEPT_KUBEADM_CONFIG,
  KEPT_PROGRAM,
  KUBEADM_CONFIG,
  KUBELET_CONF,
  LAUNCHER,
  NEWEST_BUILD,
  RESTORE,
} from '../hosts/paths';
import { packageRoot, programFile, thisBuild } from '../package-root';
import { isLauncher, keepProgram } from '../steps/renewal/kept-program';
import { tolerant } from './preflight';

/** They remove the program from this host. If the cluster recorded their build, no master might have one that may renew its certificates. */
const UNRECORDED: readonly RunName[] = ['reset', 'undo'];

const OF_A_CLUSTER = [KUBEADM_CONFIG, KEPT_KUBEADM_CONFIG, KUBELET_CONF, RESTORE];

/** What this host and its cluster know of earlier runs. Only a master can ask the cluster. */
async function recordsOn(host: HostReader) {
  const masters = (await isFinished(host)) ? (await readRecord(host))?.masters : undefined;
  const [own, kept, cluster] = await Promise.all([
    // After an undo, the host is free for any build.
    (await present(host, OF_A_CLUSTER)).length > 0 ? hostBuild(host) : undefined,
    keptBuild(host),
    clusterBuild(host, masters ?? []),
  ]);
  // Without the API, only the program that the timers have spread shows a run on another master.
  const all = [cluster?.record, own, masters !== undefined && cluster === undefined ? kept : undefined];
  return { own, kept, cluster, all };
}

async function findings(host: HostReader, command: RunName, build: Build): Promise<readonly Finding[]> {
  const { cluster, all } = await recordsOn(tolerant(host).host);
  const refusal = olderBuild(build, all);
  if (refusal !== undefined) return [refusing(refusal)];
  const before = cluster?.record;
  if (before === undefined || !isNewer(build, before) || UNRECORDED.includes(command)) return [];
  const text = `this build is newer than the cluster's, ${buildText(before)}: with its first change, it replaces the kept program, and older builds are refused`;
  return [ok(text)];
}

/** The check for a command that changes the cluster. It is listed only if another build has changed the cluster. */
export async function buildChecks(
  host: HostReader,
  command: RunName,
  build = thisBuild,
): Promise<readonly Check[]> {
  const found = await findings(host, command, build).catch((error: unknown) => {
    const failure = failureIn(error);
    if (failure === undefined) throw error;
    return [refusing(failure.report)];
  });
  return found.length === 0 ? [] : [check('build', 'This program', () => Promise.resolve(found))];
}

/** Throws the Failure "older-build" if a newer build has changed the cluster. Otherwise, the result records this one. `note` writes to the run's log. */
export async function admitBuild(
  host: Host,
  command: RunName,
  note: (line: string) => void,
  build = thisBuild,
): Promise<Bookkeeping> {
  const refusal = olderBuild(build, (await recordsOn(host)).all);
  if (refusal !== undefined) throw new Failure(refusal);
  // A repair must not depend on the record: etcd may refuse writes, or the disk may be full.
  const attempt = async () => {
    if (UNRECORDED.includes(command)) return;
    await record(host, build, note).catch((error: unknown) => {
      note(`this build could not be recorded: ${messageOf(error)}`);
    });
  };
  let first: Promise<void> | undefined;
  return {
    // An interrupted run counts too.
    beforeChange: () => (first ??= attempt()),
    // The run may have created the cluster, brought back its API, or restored an earlier record.
    atEnd: async () => first?.then(attempt),
  };
}

/** Like the journal, this is no step of the plan, and `undo` does not revert it. */
async function record(host: Host, build: Build, note: (line: string) => void): Promise<void> {
  const changes = changesOn(host);
  const perform = async (change: Change) => {
    note(changes.describe(change).title);
    if (change.kind !== 'await')
      await changes.perform(change, { note, output: (_, line) => note(line), secret: () => undefined });
  };
  const { own, kept, cluster } = await recordsOn(host);
  const isBehind = (other: Build | undefined) => other === undefined || isNewer(build, other);
  // The program comes first: once the cluster refuses the masters' older copies, only this one can renew its certificates.
  const supersedes = cluster?.record !== undefined && isBehind(cluster.record);
  if (isBehind(kept) && (supersedes || (await present(host, [KEPT_PROGRAM])).length > 0)) {
    const keep = keepProgram(build);
    for (const change of keep.plan(await keep.probe(host))) await perform(change);
  }
  const now = { ...build, host: await hostnameOf(host), program: await commandOn(host) };
  // At the end of an installation, the same build has a lasting place.
  const isDue = (other: BuildRecord | undefined) =>
    isBehind(other) || (other?.host === now.host && other.program !== now.program && !isNewer(other, build));
  if (isDue(own)) await perform(write(NEWEST_BUILD, recordText(now), 0o600));
  if (cluster !== undefined && isDue(cluster.record)) await perform(cluster.replacedBy(now));
}

/** What starts this build on this host: the kept copy, or else the files that are running. */
async function commandOn(host: HostReader): Promise<string> {
  if ((await keptBuild(host)) !== undefined)
    return isLauncher(await readText(host, LAUNCHER)) ? LAUNCHER : `sh ${KEPT_PROGRAM}/templates/launcher.sh`;
  const [archive] = await present(host, [`${packageRoot}kube-el7-install`]);
  return shell`${archive ?? programFile}`;
}
