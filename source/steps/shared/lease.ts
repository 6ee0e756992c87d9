import { apiAccess } from '../../cluster/access';
import { certificatesOn, isInvalid } from '../../cluster/certificates/certificates';
import { answered, until, type Probe } from '../../engine/change';
import type { RunName } from '../../engine/event';
import { Failure } from '../../engine/failure';
import { step, type Guard, type Step, type Upkeep } from '../../engine/step';
import { systemClock, type Clock } from '../../engine/watch';
import { isFinished } from '../../hosts/ask';
import type { Master } from '../../inputs/master';
import {
  apiRequest,
  askApi,
  CHANGED_SINCE,
  listCondition,
  runKubectl,
  WHILE_UNANSWERED,
  type ApiAccess,
} from '../../kubernetes/api/api';
import { KUBE_SYSTEM } from '../../kubernetes/api/names';
import { pathOf, type KubeObject } from '../../kubernetes/api/objects';
import {
  COMMAND,
  EVERY_MS,
  holderOf,
  isSame,
  justEnded,
  leaseNow,
  leaseOf,
  LEASE_NAME,
  refusalBy,
  runOf,
  type Lease,
  type Leased,
} from './lease-object';
import { lostCertificates } from '../../cluster/certificates/lost';

/** A run that has not renewed its lease for this long has ended. */
const LASTS_MS = 60_000;
const ENDED_TIMEOUT_MS = 10 * 60_000;
/** Longer than the API takes to answer a watch. After such a silence, the holder could not renew it either. */
const SILENCE_MS = 30_000;
/** How long a read of this run's own lease stays valid, because changes often follow each other immediately. */
const SEEN_MS = 1000;

/** Waits until the lease has expired. Fails as soon as its holder renews it. */
function hasEnded(lease: Lease, leased: Leased, access: ApiAccess, clock: Clock): Probe {
  const path = pathOf(leaseOf(leased)).replace(/\/[^/]*$/, '');
  const query = { fieldSelector: `metadata.name=${LEASE_NAME}` };
  let since = clock.elapsed();
  let last = since;
  return listCondition(`${runOf(lease)}, has ended`, access, { path, query }, found => {
    const [now] = found as readonly Lease[];
    if (now === undefined) throw new Failure(justEnded(lease));
    if (!isSame(now, lease)) throw new Failure(refusalBy(now));
    const time = clock.elapsed();
    if (time - last > SILENCE_MS) since = time;
    last = time;
    return time - since < LASTS_MS
      ? `it may still be running; this will be known within ${LASTS_MS / 1000} s`
      : undefined;
  });
}

/** Takes the lease, so that only one run changes masters. If the API does not answer, this waits, unless an invalid certificate is the cause. */
export function takeLease(leased: Leased, command: RunName, clock: Clock = systemClock): readonly Step[] {
  const { here, settings } = leased;
  const object = leaseOf(leased);
  if (settings.others.length === 0) return [];
  return [
    step({
      id: 'lease',
      title: 'Make sure that no other run changes masters now',
      probe: async host => {
        const now = new Date();
        const answer = await askApi(host, apiAccess(here), pathOf(object));
        const found = answer.kind === 'silent' ? await certificatesOn(host, now) : [];
        const lost =
          answer.kind === 'silent' && command === 'certs renew' ? await lostCertificates(host, leased) : [];
        return {
          lease: answer.kind === 'found' ? (answer.body as Lease) : undefined,
          // The API cannot answer before certificates are renewed, so nobody can hold anything.
          needsRenewal: found.some(isInvalid) || lost.length > 0,
          now,
        };
      },
      plan: ({ lease, needsRenewal, now }) => {
        const isOwn = lease !== undefined && holderOf(lease) === here.hostname;
        if (needsRenewal || (isOwn && lease.metadata.annotations?.[COMMAND] === command)) return [];
        // This run renews its own lease, which changes the version.
        const input = JSON.stringify(heldBy(here, command, object, isOwn ? undefined : lease, now));
        const healthz = apiRequest(apiAccess(here), '/healthz');
        return [
          until(answered(`the apiserver on ${here.hostname} answers`, healthz), 5 * 60_000),
          ...(lease === undefined || isOwn
            ? []
            : [until(hasEnded(lease, leased, apiAccess(here), clock), ENDED_TIMEOUT_MS)]),
          // `create` and `replace` change nothing if another master was faster.
          runKubectl(
            `${lease === undefined ? 'Create' : 'Take over'} the ${object.kind} ${LEASE_NAME}`,
            [lease === undefined ? 'create' : 'replace', '--filename', '-'],
            { input, already: CHANGED_SINCE, undo: [] },
          ),
        ];
      },
    }),
  ];
}

function heldBy(
  { hostname }: Master,
  command: RunName,
  object: KubeObject,
  before: Lease | undefined,
  now: Date,
): object {
  const version = before === undefined ? {} : { resourceVersion: before.metadata.resourceVersion };
  const time = microTime(now);
  const held = { holderIdentity: hostname, acquireTime: time, renewTime: time };
  return {
    ...object,
    metadata: { ...object.metadata, ...version, annotations: { [COMMAND]: command } },
    ...(object.kind === 'Lease'
      ? { spec: { ...held, leaseDurationSeconds: LASTS_MS / 1000 } }
      : { data: held }),
  };
}

/** A time in the format of a Lease, with microseconds. */
function microTime(time: Date): string {
  return time.toISOString().replace('Z', '000Z');
}

/** Renews the lease, if this host has it. */
function renewal(leased: Leased): Upkeep {
  const object = leaseOf(leased);
  return {
    everyMs: EVERY_MS,
    changes: async host => {
      const { access, lease } = (await leaseNow(host, leased)) ?? {};
      if (access === undefined || lease === undefined || holderOf(lease) !== leased.here.hostname) return [];
      const { resourceVersion } = lease.metadata;
      const renewed = { renewTime: microTime(new Date()) };
      const patch = object.kind === 'Lease' ? { spec: renewed } : { data: renewed };
      return [
        {
          kind: 'merge',
          title: `Renew the ${object.kind} ${LEASE_NAME}`,
          request: apiRequest(access, pathOf(object)),
          // With its version, it is not created again once it was deleted.
          content: JSON.stringify({ metadata: { resourceVersion }, ...patch }),
        },
      ];
    },
  };
}

/** Stops a run that had the lease: while it was suspended, it could not renew it, and another one may have changed the masters. */
function lostLease(leased: Leased, own: Own, clock: Clock): Guard {
  let seen = -Infinity;
  return async host => {
    if (own.held && clock.elapsed() - seen < SEEN_MS) return [];
    const now = await leaseNow(host, leased);
    if (now === undefined) return [];
    const { lease } = now;
    const isOwn = lease !== undefined && holderOf(lease) === leased.here.hostname;
    own.held ||= isOwn;
    if (isOwn) seen = clock.elapsed();
    if (isOwn || !own.held) return [];
    const by =
      lease === undefined
        ? 'another one may have changed the masters since'
        : `another one has taken over: ${runOf(lease)}`;
    throw new Failure({
      code: 'renewal-elsewhere',
      message: `This run was suspended for more than a minute, and ${by}. It makes no more changes.`,
      hint: 'When no other run changes the masters, run the same command again: it continues from the current state.',
    });
  };
}

/** Whether this run has held the lease, and the version of the lease that it tried to replace; '' if there was none. */
interface Own {
  held: boolean;
  tried: string | undefined;
}

/**
 * Takes the lease only before the first change, because a run that finds everything done must change nothing.
 * If no apiserver answers or stores it, nobody else can take it either, so this host is repaired without it.
 */
function firstLease(leased: Leased, own: Own, clock: Clock): Guard {
  const lost = lostLease(leased, own, clock);
  const command = 'install';
  return async host => {
    if (own.held) return lost(host);
    const now = (await isFinished(host)) ? await leaseNow(host, leased) : undefined;
    if (now === undefined) return [];
    const { access, lease } = now;
    const isOwn = lease !== undefined && holderOf(lease) === leased.here.hostname;
    own.held = isOwn && lease.metadata.annotations?.[COMMAND] === command;
    const version = lease?.metadata.resourceVersion ?? '';
    if (own.held || own.tried === version) return [];
    own.tried = version;
    const before = isOwn ? undefined : lease;
    const object = leaseOf(leased);
    return [
      ...(before === undefined ? [] : [until(hasEnded(before, leased, access, clock), ENDED_TIMEOUT_MS)]),
      {
        kind: 'merge',
        title: `Take the ${object.kind} ${LEASE_NAME}`,
        request: apiRequest(access, pathOf(object)),
        content: JSON.stringify(heldBy(leased.here, command, object, before, new Date())),
        // After this time, no other run could have renewed it, either.
        retry: { ...WHILE_UNANSWERED, while: 'no answer|HTTP (429|5..):', withinMs: LASTS_MS },
      },
    ];
  };
}

/** Releases the lease, so that other runs can change masters. Until then, the run renews it. With `first`, the run takes it before its first change. */
export function endLease(
  leased: Leased,
  { first = false, clock = systemClock }: { readonly first?: boolean; readonly clock?: Clock } = {},
): readonly Step[] {
  const { here, settings } = leased;
  const object = leaseOf(leased);
  const own: Own = { held: false, tried: undefined };
  if (settings.others.length === 0) return [];
  return [
    {
      ...step({
        id: 'lease-end',
        title: 'Release the lock on the masters',
        probe: async host => {
          Object.assign(own, { held: false, tried: undefined });
          const answer = await askApi(host, apiAccess(here), pathOf(object));
          return answer.kind === 'found' && holderOf(answer.body as Lease) === here.hostname;
        },
        plan: held =>
          held
            ? [
                runKubectl(
                  `Delete the ${object.kind} ${LEASE_NAME}`,
                  [
                    ...['delete', `${object.kind.toLowerCase()}/${LEASE_NAME}`],
                    ...['--namespace', KUBE_SYSTEM, '--ignore-not-found'],
                  ],
                  { undo: [] },
                ),
              ]
            : [],
      }),
      upkeep: renewal(leased),
      guard: first ? firstLease(leased, own, clock) : lostLease(leased, own, clock),
    },
  ];
}
