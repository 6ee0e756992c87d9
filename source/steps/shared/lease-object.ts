import { apiAccess } from '../../cluster/access';
import type { RunName } from '../../engine/event';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { systemClock, type Clock } from '../../engine/watch';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { askApi, type ApiAccess } from '../../kubernetes/api/api';
import { KUBE_SYSTEM } from '../../kubernetes/api/names';
import { pathOf, type KubeObject } from '../../kubernetes/api/objects';

export const LEASE_NAME = 'kube-el7-install-renewal';
/** The annotation with the command that holds the lease. */
export const COMMAND = 'kube-el7-install/command';
/** How often a run renews its lease. */
export const EVERY_MS = 10_000;
/** A run that has not renewed its lease for this long has ended. */
export const LASTS_MS = 60_000;

export interface Lease {
  readonly metadata: {
    readonly resourceVersion: string;
    readonly annotations?: Readonly<Record<string, string>>;
  };
  readonly spec?: Holder;
  readonly data?: Holder;
}

interface Holder {
  readonly holderIdentity: string;
  readonly acquireTime: string;
}

/** The masters, and on which one this runs. */
export interface Leased {
  readonly here: Master;
  readonly settings: Settings;
}

/** The object that names the holder: a Lease, or a ConfigMap in an API without this version of Leases. */
export function leaseOf({ settings: { facts } }: Pick<Leased, 'settings'>): KubeObject {
  const metadata = { name: LEASE_NAME, namespace: KUBE_SYSTEM };
  return facts.leases
    ? { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', metadata }
    : { apiVersion: 'v1', kind: 'ConfigMap', metadata };
}

export function holderOf({ spec, data }: Lease): string {
  return (spec ?? data)?.holderIdentity ?? '';
}

/** "upgrade on master2, since 2026-12-21 10:02 UTC" */
export function runOf({ metadata, spec, data }: Lease): string {
  const { holderIdentity = '', acquireTime = '' } = spec ?? data ?? {};
  const command = metadata.annotations?.[COMMAND] ?? 'a run';
  return `${command} on ${holderIdentity}, since ${acquireTime.slice(0, 16).replace('T', ' ')} UTC`;
}

/** The patch that takes the lease. With its version, it fails if another run was faster. */
export function heldBy(leased: Leased, command: RunName, { metadata }: Lease, now: Date): object {
  const held = {
    holderIdentity: leased.here.hostname,
    acquireTime: microTime(now),
    renewTime: microTime(now),
  };
  return {
    metadata: { resourceVersion: metadata.resourceVersion, annotations: { [COMMAND]: command } },
    ...(leased.settings.facts.leases
      ? { spec: { ...held, leaseDurationSeconds: LASTS_MS / 1000 } }
      : { data: held }),
  };
}

/** The patch that renews the lease. */
export function renewed({ settings }: Leased, { metadata: { resourceVersion } }: Lease, now: Date): object {
  return {
    metadata: { resourceVersion },
    [settings.facts.leases ? 'spec' : 'data']: { renewTime: microTime(now) },
  };
}

/** A time in the format of a Lease, with microseconds. */
function microTime(time: Date): string {
  return time.toISOString().replace('Z', '000Z');
}

/** The lease, if another master has it. */
async function leaseElsewhere(host: HostReader, leased: Leased): Promise<Lease | 'silent' | undefined> {
  const now = await leaseNow(host, leased);
  if (now === undefined) return 'silent';
  return now.lease && ![leased.here.hostname, ''].includes(holderOf(now.lease)) ? now.lease : undefined;
}

/**
 * Whether another master has the lease: `refused` if its run renews it, `interrupted` if it probably has ended. Only changes count, as in client-go's
 * leader election (tools/leaderelection): the times in the lease are from a clock that may be wrong.
 */
export async function runElsewhere(
  host: HostReader,
  leased: Leased,
  clock: Clock = systemClock,
): Promise<{ readonly refused: FailureReport } | { readonly interrupted: string } | undefined> {
  const first = await leaseElsewhere(host, leased);
  if (first === undefined || first === 'silent') return undefined;
  const began = clock.elapsed();
  while (clock.elapsed() - began < 2.5 * EVERY_MS) {
    await clock.sleep(1000);
    const now = await leaseElsewhere(host, leased);
    if (now === undefined) return undefined;
    if (now !== 'silent' && !isSame(now, first)) return { refused: refusalBy(now) };
  }
  return { interrupted: runOf(first) };
}

export function isSame(one: Lease, other: Lease): boolean {
  return one.metadata.resourceVersion === other.metadata.resourceVersion;
}

/** For templates/renew-certificates.sh, the code renewal-elsewhere means that it has nothing to do. */
export function refusalBy(lease: Lease): FailureReport {
  const holder = holderOf(lease);
  return {
    code: 'renewal-elsewhere',
    message: `Another run is changing the masters: ${runOf(lease)}. Only one may do so at a time.`,
    hint: `Nothing was changed. Wait until it has finished, then run this again. "kube-el7-install status" on ${holder} shows its progress.`,
  };
}

export function justEnded(lease: Lease): FailureReport {
  return {
    code: 'renewal-elsewhere',
    message: `Another run has just changed the masters: ${runOf(lease)}. This one was checked before that.`,
    hint: 'Nothing was changed. Run the same command again.',
  };
}

/** A suspended run cannot renew its lease. `lease` is what it finds afterwards. */
export function lostTo(lease: Lease | undefined): FailureReport {
  const by =
    lease === undefined
      ? 'another one may have changed the masters since'
      : `another one has taken over: ${runOf(lease)}`;
  return {
    code: 'renewal-elsewhere',
    message: `This run was suspended for more than a minute, and ${by}. It makes no more changes.`,
    hint: 'When no other run changes the masters, run the same command again: it continues from the current state.',
  };
}

/** An apiserver that restarts may accept a connection and not answer for long. */
const ANSWER_MS = 3000;

/** The lease, and where it was read: on this host, or else on the master that answers first. Undefined if none answers. */
export async function leaseNow(
  host: HostReader,
  leased: Leased,
): Promise<{ readonly access: ApiAccess; readonly lease: Lease | undefined } | undefined> {
  const ask = async (master: Master) => {
    const access = apiAccess(master);
    const answer = await askApi(host, access, pathOf(leaseOf(leased)), { timeoutMs: ANSWER_MS });
    if (answer.kind === 'silent') throw new Error(answer.reason);
    return { access, lease: answer.kind === 'found' ? (answer.body as Lease) : undefined };
  };
  return ask(leased.here)
    .catch(() => Promise.any(leased.settings.others.map(ask)))
    .catch(() => undefined);
}
