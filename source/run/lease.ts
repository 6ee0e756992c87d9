import { missingAddress, readRecord } from '../cluster/record/record';
import type { Change } from '../engine/change';
import type { RunName } from '../engine/event';
import type { EventStream } from '../engine/events';
import { Failure, messageOf, type FailureReport } from '../engine/failure';
import type { Host, HostReader, HttpOutcome } from '../engine/host';
import { type Step, step, type Stage } from '../engine/step';
import { Stopped } from '../engine/wait';
import type { Clock } from '../engine/watch';
import { isFinished } from '../hosts/ask';
import { apiRequest, kubectl, WHILE_UNANSWERED, type ApiAccess } from '../kubernetes/api/api';
import { KUBE_SYSTEM } from '../kubernetes/api/names';
import { pathOf } from '../kubernetes/api/objects';
import {
  EVERY_MS,
  heldBy,
  holderOf,
  isSame,
  justEnded,
  LASTS_MS,
  LEASE_NAME,
  leaseNow,
  leaseOf,
  lostTo,
  refusalBy,
  renewed,
  runOf,
  type Lease,
  type Leased,
} from '../steps/shared/lease-object';

const PAUSE_MS = 1000;
const TRIES = 5;
/** How long a look at this run's own lease stays valid, because changes often follow each other immediately. */
const SEEN_MS = 1000;
/** While no apiserver answers, a repair of this host spends at most one part in this many on asking again. */
const ASKING_SHARE = 10;
const ENDED_TIMEOUT_MS = 10 * 60_000;
const DELETE_TIMEOUT_MS = 20_000;

export interface LeaseOptions {
  readonly command: RunName;
  readonly host: Host;
  readonly reader: HostReader;
  readonly stream: EventStream;
  readonly signal: AbortSignal;
  readonly clock: Clock;
  /** Writes to the run's log. */
  readonly note: (line: string) => void;
}

/** `no-cluster`: this host is no master of one. `unwritable`: the API refuses writes, so nobody else can take the lease either. */
type Taken = 'held' | 'no-cluster' | 'unwritable' | 'silent';

/**
 * The lease of one run, which lets only one master change the cluster. It is taken, renewed and released through any master that answers.
 * Like the journal, it is the run's bookkeeping: no change in a plan or an event.
 */
export class RunLease {
  readonly #options: LeaseOptions;
  readonly #over = new AbortController();
  /** `replaced`: this run has replaced etcd's data, and a lease in there is from the time of its snapshot. */
  #state: 'wanted' | 'held' | 'replaced' | 'released' = 'wanted';
  #leased: Leased | undefined;
  #taking: Promise<Taken> | undefined;
  #nextLook = -Infinity;
  /** Whether a change beyond this host has to wait until an apiserver answers. */
  #isRequired = false;
  #hasWritten = false;
  #hasChanged = false;
  /** The lease of an interrupted run that this one has taken over. */
  #former: Lease | undefined;

  constructor(options: LeaseOptions) {
    this.#options = options;
  }

  /** Before the plan is made. Returns the refusal if another run has the lease. Without an API, `mayChange` tries again. */
  async open(): Promise<FailureReport | undefined> {
    void this.#keepRenewing();
    try {
      this.#isRequired = (await this.#attempt('lease')) !== 'no-cluster';
      return undefined;
    } catch (error) {
      if (error instanceof Failure) return error.report;
      throw error;
    }
  }

  /** Called with the planned stages. A run that removes this master must also work if its cluster is dead. */
  expect(stages: readonly Stage[]): void {
    if (stages.some(({ steps }) => steps.some(leaves))) this.#isRequired = false;
  }

  /** Releases the lease while this host still has access to the cluster. */
  async beforeStep(step: Step): Promise<void> {
    if (leaves(step)) await this.release();
  }

  /** Takes the lease, or makes sure that this run still has it. Parallel steps share one attempt. */
  #attempt(step: string): Promise<Taken> {
    const { clock } = this.#options;
    const began = clock.elapsed();
    this.#taking ??= this.#take(step)
      .then(taken => {
        const now = clock.elapsed();
        if (taken === 'held') this.#nextLook = now + SEEN_MS;
        if (taken === 'silent') this.#nextLook = now + Math.min(ASKING_SHARE * (now - began), LASTS_MS);
        return taken;
      })
      .finally(() => {
        this.#taking = undefined;
      });
    return this.#taking;
  }

  /** Called before each change. Without the lease, only this host may be changed. */
  async mayChange(step: Step, change: Change): Promise<void> {
    if (this.#state === 'released' || change.kind === 'await') return;
    const isWanted = this.#isRequired && this.#state === 'wanted' && step.lease !== 'unawaited';
    const needsIt = isWanted && reachesCluster(step, change);
    if (needsIt || this.#options.clock.elapsed() >= this.#nextLook) {
      const taken = await this.#attempt(step.id);
      if (needsIt && taken === 'silent') await this.#awaitApi(step.id);
    }
    if (step.lease === 'replaced') this.#state = 'replaced';
    this.#hasChanged = true;
  }

  /** An unfinished run leaves the lease to expire, so that the checks on other masters name that run. */
  async close(isComplete: boolean): Promise<void> {
    if (this.#over.signal.aborted) return;
    this.#over.abort();
    if (isComplete) await this.release();
    else if (!this.#hasChanged) await this.release(this.#former);
  }

  /** Deletes this host's lease, or puts `former` back. If that fails, it expires. */
  async release(former?: Lease): Promise<void> {
    const { host, reader, clock, note } = this.#options;
    if (this.#state === 'replaced') await this.#attempt('lease');
    const leased = this.#hasWritten && this.#state !== 'released' ? this.#leased : undefined;
    this.#state = 'released';
    for (let tries = 0; leased !== undefined && tries < TRIES; tries += 1) {
      if (tries > 0) await clock.sleep(PAUSE_MS);
      const now = await leaseNow(reader, leased);
      if (now === undefined) continue;
      const { access, lease } = now;
      if (lease === undefined || holderOf(lease) !== leased.here.hostname) return;
      const { resourceVersion } = lease.metadata;
      if (former !== undefined) {
        const { metadata, spec, data } = former;
        const patch = { metadata: { resourceVersion, annotations: metadata.annotations }, spec, data };
        if (isStored(await this.#merge(access, leased, patch))) return;
        continue;
      }
      const object = `${leaseOf(leased).kind.toLowerCase()}/${LEASE_NAME}`;
      const server = `--server=https://${access.address}:6443`;
      const command = kubectl(server, 'delete', object, '--namespace', KUBE_SYSTEM, '--ignore-not-found');
      const { code, stderr } = await host.execute(command, { timeoutMs: DELETE_TIMEOUT_MS });
      if (code === 0) return;
      note(`not released: ${stderr}`);
    }
  }

  /** A copy of a master has its hostname, and must not take or release the original's lease. */
  async #cluster(): Promise<Leased | undefined> {
    const { reader } = this.#options;
    const record = (await isFinished(reader)) ? await readRecord(reader) : undefined;
    return record && (await missingAddress(reader, record)) === undefined ? record : undefined;
  }

  async #take(step: string): Promise<Taken> {
    const { command, reader, clock } = this.#options;
    const leased = (this.#leased ??= await this.#cluster());
    if (leased === undefined) return 'no-cluster';
    for (let tries = 0; tries < TRIES; tries += 1) {
      const now = await leaseNow(reader, leased);
      if (now === undefined) return 'silent';
      const { access, lease } = now;
      const holder = lease === undefined ? '' : holderOf(lease);
      if (this.#state === 'held') {
        if (holder !== leased.here.hostname) throw new Failure(lostTo(lease));
        return 'held';
      }
      if (lease !== undefined && holder !== '' && this.#state !== 'replaced')
        await this.#inherit(lease, leased, step);
      // A patch cannot demand that its object is new. So the lease is created empty, and taken by its version: only one run wins.
      const patch = lease === undefined ? leaseOf(leased) : heldBy(leased, command, lease, clock.date());
      const answer = await this.#merge(access, leased, patch);
      if (!isStored(answer) && !isPassing(answer)) return 'unwritable';
      this.#hasWritten = true;
      if (lease !== undefined && isStored(answer)) {
        this.#state = 'held';
        return 'held';
      }
    }
    return 'silent';
  }

  /**
   * This host's lock shows that its own earlier run has ended. Another master's run has ended if its lease stays unchanged:
   * as in client-go's leader election, the times in it do not count, because their clock may be wrong.
   */
  async #inherit(lease: Lease, leased: Leased, step: string): Promise<void> {
    const { reader, clock } = this.#options;
    if (holderOf(lease) === leased.here.hostname) {
      if (!this.#hasWritten) this.#former = lease;
      return;
    }
    if (this.#former !== undefined && isSame(this.#former, lease)) return;
    let since = clock.elapsed();
    const hasEnded = await this.#until(step, `${runOf(lease)}, has ended`, ENDED_TIMEOUT_MS, async () => {
      const now = await leaseNow(reader, leased);
      // While no apiserver answers, the holder cannot renew it either.
      if (now === undefined) since = clock.elapsed();
      else if (now.lease === undefined) throw new Failure(justEnded(lease));
      else if (!isSame(now.lease, lease)) throw new Failure(refusalBy(now.lease));
      return clock.elapsed() - since >= LASTS_MS;
    });
    if (!hasEnded) throw new Failure(refusalBy(lease));
    this.#former = lease;
  }

  async #awaitApi(step: string): Promise<void> {
    const answers = async () => (await this.#attempt(step)) !== 'silent';
    if (await this.#until(step, 'an apiserver answers', WHILE_UNANSWERED.withinMs, answers)) return;
    throw new Failure({
      code: 'timed-out',
      message:
        'No apiserver answers, so it is not known whether another run is changing the cluster. Only this host was changed.',
      hint: 'Find the cause with `kube-el7-install doctor`. When an apiserver answers, run the same command again.',
    });
  }

  /** A wait with its events; false if it has timed out. */
  async #until(step: string, title: string, timeoutMs: number, isMet: () => Promise<boolean>) {
    const { stream, signal, clock } = this.#options;
    const began = clock.elapsed();
    stream.emit({ type: 'wait-started', step, title, timeoutMs });
    do {
      if (clock.elapsed() - began >= timeoutMs) return false;
      await clock.sleep(PAUSE_MS, signal);
      if (signal.aborted) throw new Stopped();
    } while (!(await isMet()));
    stream.emit({ type: 'wait-finished', step, title, ms: clock.elapsed() - began });
    return true;
  }

  async #keepRenewing(): Promise<void> {
    const { clock, note } = this.#options;
    const { signal } = this.#over;
    for (;;) {
      await clock.sleep(EVERY_MS, signal);
      if (signal.aborted) return;
      await this.#renew().catch((error: unknown) => note(`not renewed: ${messageOf(error)}`));
    }
  }

  async #renew(): Promise<void> {
    const { reader, clock } = this.#options;
    const leased = this.#leased;
    if (leased === undefined || this.#state === 'wanted' || this.#state === 'released') return;
    const { access, lease } = (await leaseNow(reader, leased)) ?? {};
    if (access !== undefined && lease !== undefined && holderOf(lease) === leased.here.hostname)
      await this.#merge(access, leased, renewed(leased, lease, clock.date()));
  }

  async #merge(access: ApiAccess, leased: Leased, patch: object): Promise<HttpOutcome> {
    const { host, note } = this.#options;
    const request = apiRequest(access, pathOf(leaseOf(leased)));
    const answer = await host.merge({ ...request, body: JSON.stringify(patch) });
    if (!isStored(answer)) note(`PATCH ${request.url}: ${'error' in answer ? answer.error : answer.body}`);
    return answer;
  }
}

/** The stages of a run that has not got the lease: its events report that like any other failure. */
export function refusedStages(report: FailureReport): readonly Stage[] {
  const title = 'Make sure that no other run changes masters now';
  const probe = (): Promise<never> => Promise.reject(new Failure(report));
  return [{ id: 'lease', title: 'Other runs', steps: [step({ id: 'lease', title, probe, plan: () => [] })] }];
}

function leaves({ lease, host }: Step): boolean {
  return lease === 'left' && host === undefined;
}

/** Other masters are changed over ssh, or through the API. */
function reachesCluster({ host }: Step, change: Change): boolean {
  return (
    (change.on ?? host) !== undefined ||
    change.kind === 'merge' ||
    (change.kind === 'run' && change.command.file === 'kubectl')
  );
}

function isStored(answer: HttpOutcome): boolean {
  return 'status' in answer && answer.status < 300;
}

/** Another run was faster, or the API is busy. */
function isPassing(answer: HttpOutcome): boolean {
  if ('error' in answer) return true;
  return (
    [404, 409, 429, 503, 504].includes(answer.status) || new RegExp(WHILE_UNANSWERED.while).test(answer.body)
  );
}
