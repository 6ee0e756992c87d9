import { randomBytes } from 'node:crypto';
import { until } from '../hosts/until';
import { ApiClient } from './api';
import type { ApiAccess } from './api';
import { Recorder } from './recorder';
import type { RecordingTask } from './recording';
import { longestPause, tally, writeName, writesNamespace } from './writes';
import type { Attempt, Pause } from './writes';

export interface WriterOptions {
  /** Defaults to 50. */
  readonly everyMs?: number;
  /** The timeout of one attempt. Defaults to 1000. */
  readonly timeoutMs?: number;
}

/** A part of a list of the API; `continue` is absent or empty in the last one. */
interface WritesPage {
  readonly metadata?: { readonly continue?: string };
  readonly items: readonly { readonly metadata: { readonly name: string } }[];
}

/**
 * Writes small objects in sequence through a cluster's API, from outside the hosts, and records which were
 * acknowledged. It sees what an application would see.
 */
export class Writer {
  private constructor(
    private readonly access: ApiAccess,
    private readonly run: string,
    private readonly recorder: Recorder<Attempt>,
  ) {}

  /** Starts writing and waits for the first write that is acknowledged. */
  static async start(access: ApiAccess, options: WriterOptions = {}): Promise<Writer> {
    const run = randomBytes(4).toString('hex');
    const { everyMs = 50, timeoutMs = 1000 } = options;
    const task: RecordingTask = { access, run, everyMs, timeoutMs };
    const program = new URL('writer-process.ts', import.meta.url);
    const writer = new Writer(access, run, new Recorder('writer', program, task));
    try {
      await writer.writesAfter(0);
    } catch (problem) {
      await writer.stop();
      throw problem;
    }
    return writer;
  }

  /** Every attempt until now, in order. */
  get attempts(): readonly Attempt[] {
    return this.recorder.lines;
  }

  /** Waits for an acknowledged write that began after a time, and returns when it was acknowledged. */
  writesAfter(since: number, withinMs = 60_000): Promise<number> {
    return until('a write to be acknowledged', withinMs, () => {
      this.recorder.mustRun();
      const found = this.attempts.find(one => one.outcome === 'acknowledged' && one.at > since);
      if (found !== undefined) return found.at + found.ms;
      throw new Error(JSON.stringify(this.attempts[this.attempts.length - 1] ?? 'nothing was tried yet'));
    });
  }

  /** Ends it once its last attempt has ended. */
  stop(): Promise<void> {
    return this.recorder.stop();
  }

  /** The names of the writes that were acknowledged before a time and that the cluster gave a later revision than this one. */
  newerThan(revision: number, before = Infinity): readonly string[] {
    return this.attempts.flatMap(one =>
      one.revision !== undefined && one.revision > revision && one.at < before
        ? [writeName(this.run, one.number)]
        : [],
    );
  }

  /** The longest time between two acknowledged writes, of those that end after `since`. */
  longestPause(since = 0): Pause {
    return longestPause(this.attempts, since);
  }

  /** How many attempts were acknowledged, refused and unclear. */
  get counts(): Readonly<Record<Attempt['outcome'], number>> {
    return tally(this.attempts);
  }

  private async page(client: ApiClient, next: string): Promise<WritesPage> {
    const query = `labelSelector=lab-writes%3D${this.run}&limit=2000&continue=${encodeURIComponent(next)}`;
    const answer = await client.ask('GET', `/api/v1/namespaces/${writesNamespace}/configmaps?${query}`);
    if ('error' in answer) throw new Error(answer.error);
    if (answer.status !== 200) throw new Error(`${answer.status} ${answer.body}`);
    return JSON.parse(answer.body) as WritesPage;
  }

  /** The writes acknowledged until now that the cluster does not have; asked of another address if one is given. */
  async lost(at: Partial<ApiAccess> = {}): Promise<readonly string[]> {
    // A write that is acknowledged during the listing may be missing from the list.
    const acknowledged = this.attempts.filter(one => one.outcome === 'acknowledged');
    const client = new ApiClient({ ...this.access, ...at }, 20_000);
    const there = new Set<string>();
    try {
      // In parts: after half an hour there are tens of thousands, which a busy apiserver does not list in time.
      let next = '';
      do {
        const from = next;
        const part = await until('the list of what was written', 60_000, () => this.page(client, from));
        for (const { metadata } of part.items) there.add(metadata.name);
        next = part.metadata?.continue ?? '';
      } while (next !== '');
      return acknowledged.map(one => writeName(this.run, one.number)).filter(name => !there.has(name));
    } finally {
      client.close();
    }
  }
}
