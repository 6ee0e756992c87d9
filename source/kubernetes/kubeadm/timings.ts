import type { EtcdTimings, Settings, Timings } from '../../inputs/settings';
import { OWN_TIMINGS } from '../../inputs/timings';
import { LEAF_MINUTES } from '../../pki/holds';
import { flagsIn, withAddedFlags, withoutFlags } from '../../formats/static-pod';

const HEARTBEAT = 'heartbeat-interval';
const ELECTION = 'election-timeout';
const QUOTA = 'quota-backend-bytes';

/** etcd's flags; none for the defaults. */
export function etcdTimingFlags({ heartbeatMs, electionMs }: EtcdTimings): readonly string[] {
  const own = OWN_TIMINGS.etcd;
  return heartbeatMs === own.heartbeatMs && electionMs === own.electionMs
    ? []
    : [`--${HEARTBEAT}=${heartbeatMs}`, `--${ELECTION}=${electionMs}`];
}

/** The timings in a member's manifest. */
export function etcdTimingsIn(manifest: string): EtcdTimings {
  const { heartbeatMs, electionMs } = OWN_TIMINGS.etcd;
  return {
    heartbeatMs: numberIn(manifest, HEARTBEAT) ?? heartbeatMs,
    electionMs: numberIn(manifest, ELECTION) ?? electionMs,
  };
}

/** The quota in a member's manifest; undefined for etcd's default. */
export function etcdQuotaIn(manifest: string): number | undefined {
  return numberIn(manifest, QUOTA);
}

/** The flags that all members must have in common. */
export function etcdTuningFlags(timings: EtcdTimings, quotaBytes: number | undefined): readonly string[] {
  return [...etcdTimingFlags(timings), ...(quotaBytes === undefined ? [] : [`--${QUOTA}=${quotaBytes}`])];
}

/** A manifest with the timings and the quota of these settings; its other lines stay unchanged. */
export function withEtcdTuning(
  manifest: string,
  settings: Pick<Settings, 'timings' | 'etcdQuotaBytes'>,
): string {
  const flags = etcdTuningFlags(settings.timings.etcd, settings.etcdQuotaBytes);
  return withAddedFlags(
    withoutFlags(manifest, [HEARTBEAT, ELECTION, QUOTA]),
    flags,
    'after',
    'snapshot-count',
  );
}

/** The value of a numeric flag; undefined if it is missing or no number. */
function numberIn(manifest: string, flag: string): number | undefined {
  const value = flagsIn(manifest).get(flag) ?? '';
  return /^\d+$/.test(value) ? Number(value) : undefined;
}

const LEASE = 'leader-elect-lease-duration';

/** The arguments of kube-controller-manager and kube-scheduler: the other two times have the same proportion as the defaults of 15, 10 and 2 s. */
export function leaderElectionArgs({ leaseSeconds }: Timings): Readonly<Record<string, string>> {
  const { leaseSeconds: own } = OWN_TIMINGS;
  if (leaseSeconds === own) return {};
  return {
    [LEASE]: `${leaseSeconds}s`,
    'leader-elect-renew-deadline': `${Math.round((leaseSeconds * 10) / own)}s`,
    'leader-elect-retry-period': `${Math.round((leaseSeconds * 2) / own)}s`,
  };
}

/** The lease duration in the arguments of kube-controller-manager. */
export function leaseIn(extraArgs: Readonly<Record<string, unknown>> | undefined): number {
  return secondsIn(extraArgs?.[LEASE]) ?? OWN_TIMINGS.leaseSeconds;
}

/** Both names of kube-controller-manager's flag for the validity of the kubelets' certificates. */
export const SIGNING = /^(?:experimental-)?cluster-signing-duration$/;

/** kube-controller-manager's flag for the validity of certificates; none for its default of a year. */
export function signingArgs({ facts, certificateMinutes }: Settings): Readonly<Record<string, string>> {
  return certificateMinutes === LEAF_MINUTES
    ? {}
    : { [facts.signingDuration]: goDuration(certificateMinutes * 60) };
}

/** The validity of certificates in these arguments. */
export function signingMinutesIn(extraArgs: Readonly<Record<string, unknown>> | undefined): number {
  const [, duration] = Object.entries(extraArgs ?? {}).find(([name]) => SIGNING.test(name)) ?? [];
  const minutes = Math.floor((secondsIn(duration) ?? 0) / 60);
  return minutes > 0 ? minutes : LEAF_MINUTES;
}

/** A duration in Go's format: "4m0s". */
export function goDuration(seconds: number): string {
  return `${Math.floor(seconds / 60)}m${seconds % 60}s`;
}

/** The seconds of "4m0s" or "30s"; undefined for other formats. */
export function secondsIn(duration: unknown): number | undefined {
  if (typeof duration !== 'string') return undefined;
  const [, minutes = '0', seconds] = /^(?:(\d+)m)?(\d+)s$/.exec(duration) ?? [];
  return seconds === undefined ? undefined : Number(minutes) * 60 + Number(seconds);
}
