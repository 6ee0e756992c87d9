import type { Cluster } from '../../cluster/cluster';
import type { HostReader } from '../../engine/host';
import { limitsRecords } from '../../kubernetes/etcd/manifests';
import {
  behind,
  type Behind,
  crc32c,
  frameOf,
  numberAt,
  numbers,
  recordAt,
  SUM,
  varint,
  type LogRecord,
  type Unread,
  LIMIT,
  ENTRY,
  STATE,
} from './codec';

/** The state in etcd's write-ahead log (go.etcd.io/etcd/wal, the same from 3.0 to 3.5). */
export interface LogState {
  /** The last written state of raft. */
  readonly term: bigint;
  readonly vote: bigint;
  /** The latest entry that this member knew to be committed. */
  readonly committed: bigint;
  /** The latest entry; entries after `committed` may have been acknowledged, too. */
  readonly last: bigint;
  /** The time of the latest entries, in seconds since 1970, if known: some contain a lease, which is renewed every few seconds. */
  readonly time?: number;
  /** Where the next record belongs in the last file, and the running checksum up to there. */
  readonly end: number;
  readonly sum: number;
  /** Committed entries after the place where etcd considers the log to end: it ignores them. */
  readonly ignored?: Entries;
  /** A part of a record follows `end`. etcd 3.5.6 does not start if the file ends within it (etcd#15069). */
  readonly torn?: true;
}

/** Entries of the log: the first and the last one. */
export type Entries = readonly [bigint, bigint];

/** A log with which etcd does not start, in a few words with the position. */
export interface LogDamage {
  readonly damage: string;
}

/** Conditions outside of the log's files that determine how etcd reads them. */
export interface LogContext {
  /** The indexes of raft's snapshots (the .snap files). */
  readonly snapshots?: readonly bigint[];
  /** etcd before 3.5 accepts no record of 10 MiB or more. */
  readonly limited?: boolean;
}

/** The other record types of wal/wal.go. */
const METADATA = 1;
const SNAPSHOT = 5;

const WRONG: Readonly<Record<Exclude<Unread, 'end'>, string>> = {
  torn: 'the file ends within a record',
  damaged: 'a record is damaged (its checksum is wrong)',
  'too-large': 'the length of a record is damaged',
};

/** The name of a log file: a sequence number, and the index of its first entry. */
const LOG_FILE = /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/;

/** Parses the files of a log, oldest first and one at a time, with the same rules as etcd at its start. */
export class LogReader {
  #damage: string | undefined;
  #state: readonly [bigint, bigint, bigint] | undefined;
  #metadata: Buffer | undefined;
  #last = 0n;
  /** From this entry to the last one, none is missing. */
  #first: bigint | undefined;
  #snapshots: bigint[] = [];
  #time = 0;
  #sum = 0;
  #end = 0;
  #behind: Behind | undefined;
  #torn = false;

  constructor(private readonly context: LogContext = {}) {}

  /** `last` is the file to which etcd appends: only its end may contain a torn record. */
  add(file: Buffer, last: boolean, name = 'the log'): void {
    if (this.#damage !== undefined) return;
    const limit = this.context.limited === false ? Infinity : LIMIT;
    this.#end = 0;
    for (;;) {
      const record = recordAt({ file, offset: this.#end, sum: this.#sum, limit });
      this.#torn = record === 'torn';
      if (record === 'end' || (record === 'torn' && last)) break;
      const wrong = typeof record === 'string' ? WRONG[record] : this.#take(record);
      if (wrong !== undefined) {
        this.#damage = `${wrong} at byte ${this.#end} of ${name}`;
        return;
      }
      if (typeof record !== 'string') this.#end = record.next;
    }
    if (last) this.#behind = behind(file, this.#end, this.#sum);
  }

  result(): LogState | LogDamage {
    if (this.#damage !== undefined) return { damage: this.#damage };
    if (this.#state === undefined) return { damage: 'it contains no cluster data' };
    const [term, vote, committed] = this.#state;
    const start = this.#start(committed);
    const last = this.#last > start ? this.#last : start;
    if (this.#last > start && (this.#first ?? 0n) > start + 1n)
      return { damage: `the entries from ${start + 1n} to ${(this.#first ?? 0n) - 1n} are missing` };
    if (committed > last)
      return { damage: `it ends at entry ${last}, but entries up to ${committed} were committed` };
    const ignored = this.ignored(last);
    return {
      term,
      vote,
      committed,
      last,
      end: this.#end,
      sum: this.#sum,
      ...(this.#time === 0 ? {} : { time: this.#time }),
      ...(ignored === undefined ? {} : { ignored }),
      ...(this.#torn && { torn: true }),
    };
  }

  /** The committed entries that etcd ignores, if the log ends at the entry `end`, or at a later one that was read. */
  ignored(end: bigint): Entries | undefined {
    const after = this.#last > end ? this.#last : end;
    const { last, committed } = this.#behind ?? { last: 0n, committed: 0n };
    return committed > after ? [after + 1n, last > committed ? last : committed] : undefined;
  }

  /** The first entry that etcd reads: that of the latest existing snapshot in the log (snap, LoadNewestAvailable). */
  #start(committed: bigint): bigint {
    const { snapshots } = this.context;
    const usable = this.#snapshots.filter(
      index => index <= committed && (snapshots === undefined || snapshots.includes(index)),
    );
    return usable.reduce((newest, index) => (index > newest ? index : newest), 0n);
  }

  /** What is wrong with it, if anything. */
  #take(record: LogRecord): string | undefined {
    if (record.type === SUM) {
      if (this.#sum !== 0 && record.sum !== this.#sum)
        return 'earlier records are damaged (the checksum is wrong)';
      this.#sum = record.sum;
      return undefined;
    }
    // recordAt has verified it.
    this.#sum = record.sum;
    const [first, second, third] = numbers(record.data);
    switch (record.type) {
      case METADATA:
        if (this.#metadata !== undefined && !this.#metadata.equals(record.data))
          return 'it names another member';
        this.#metadata = record.data;
        return undefined;
      case ENTRY:
        this.#entry(third, record.data);
        return undefined;
      case STATE:
        this.#state = [first, second, third];
        return undefined;
      case SNAPSHOT:
        this.#snapshots.push(first);
        return undefined;
      default:
        return 'a record has a type that etcd does not know';
    }
  }

  /** raftpb.Entry: type, term, index. A later entry with a lower index replaces all from there on. */
  #entry(index: bigint, data: Buffer): void {
    if (this.#first === undefined || index < this.#first || index > this.#last + 1n) this.#first = index;
    this.#last = index;
    this.#time = Math.max(this.#time, renewal(data));
  }
}

const LEASES = '/registry/leases/';
const LATEST = 5_000_000_000n;

/** The time of a lease renewal in an entry: field 4 of its LeaseSpec, a message of seconds and nanoseconds; 0 if there is none. */
function renewal(entry: Buffer): number {
  let newest = 0;
  for (let at = entry.indexOf(LEASES); at >= 0; at = entry.indexOf(0x22, at + 1)) {
    if (entry[at] !== 0x22 || entry[at + 2] !== 0x08 || (entry[at + 1] ?? 255) > 14) continue;
    const seconds = numberAt(entry, at + 3) ?? LATEST;
    if (seconds < LATEST) newest = Math.max(newest, Number(seconds));
  }
  return newest;
}

/** The record at the end of the log that marks all of it as committed. */
export function commitAll({ term, vote, last, sum }: LogState): Buffer {
  const data = Buffer.concat(
    [term, vote, last].map((value, index) => Buffer.from([(index + 1) * 8, ...varint(value)])),
  );
  return frameOf(STATE, crc32c(data, sum), data);
}

/** Bytes in the format of the shell's printf. */
export function printable(bytes: Buffer): string {
  return [...bytes].map(byte => `\\${byte.toString(8).padStart(3, '0')}`).join('');
}

/** The log in a data directory: its latest file, and its state. */
export interface FoundLog {
  readonly path: string;
  readonly state: LogState;
}

/** The entry's index in the name of a raft snapshot: term, then index (snap/snapshotter.go). */
const SNAPSHOT_FILE = /^[0-9a-f]{16}-([0-9a-f]{16})\.snap$/;

const SAVED = '.broken';

/**
 * The committed entries that etcd dropped from its log when it last started: it had taken the rest of the log for a truncated write,
 * removed it, and kept a copy of the file (wal/repair.go).
 */
export async function droppedEntries(host: HostReader, directory: string): Promise<Entries | undefined> {
  const files = (await host.list(`${directory}/wal`)) ?? [];
  const name = files.filter(one => LOG_FILE.test(one) && files.includes(`${one}${SAVED}`)).at(-1);
  if (name === undefined) return undefined;
  const reader = new LogReader({ limited: false });
  reader.add((await host.read(`${directory}/wal/${name}${SAVED}`)) ?? Buffer.alloc(0), true);
  return reader.ignored(BigInt(`0x${name.slice(17, 33)}`) - 1n);
}

/** Reads the log in a data directory like etcd does, starting with its oldest file; or returns what is wrong with it. */
export async function logIn(
  host: HostReader,
  directory: string,
  { settings }: Pick<Cluster, 'settings'>,
): Promise<FoundLog | LogDamage> {
  const [files, snapshots] = await Promise.all([
    host.list(`${directory}/wal`),
    host.list(`${directory}/snap`),
  ]);
  const names = (files ?? []).filter(name => LOG_FILE.test(name));
  const newest = names.at(-1);
  if (newest === undefined) return { damage: 'it does not exist' };
  const reader = new LogReader({
    snapshots: (snapshots ?? []).flatMap(name => {
      const entry = SNAPSHOT_FILE.exec(name)?.[1];
      return entry === undefined ? [] : [BigInt(`0x${entry}`)];
    }),
    limited: limitsRecords(settings),
  });
  // One at a time, because each has 64 MB.
  for (const name of names) {
    const bytes = await host.read(`${directory}/wal/${name}`);
    reader.add(bytes ?? Buffer.alloc(0), name === newest, name);
  }
  const result = reader.result();
  return 'damage' in result ? result : { path: `${directory}/wal/${newest}`, state: result };
}
