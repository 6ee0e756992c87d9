/** One record of etcd's write-ahead log (walpb.Record), and the position of the next one. */
export interface LogRecord {
  readonly type: number;
  readonly sum: number;
  readonly data: Buffer;
  readonly next: number;
}

/** Why there is no valid record: etcd ignores `torn` at the end of the last file, but refuses to start with `damaged`. */
export type Unread = 'end' | 'torn' | 'damaged' | 'too-large';

/** Disks write sectors of this size atomically (wal/decoder.go, minSectorSize). */
const SECTOR = 512;
const FRAME = 8;

/** The position of a record, the state before it, and the limit for its size. */
interface WalCursor {
  readonly file: Buffer;
  readonly offset: number;
  /** The running checksum up to there. */
  readonly sum: number;
  /** Records of this size or more are refused: etcd before 3.5 has such a limit (wal/decoder.go, maxWALEntrySizeLimit). */
  readonly limit: number;
  /** Accepts a record with the right format, without checking its checksum. */
  readonly unchecked?: true;
}

/** Record types of wal/wal.go. */
export const ENTRY = 2;
export const STATE = 3;
export const SUM = 4;

/** The size from which on etcd before 3.5 refuses a record. */
export const LIMIT = 10 * 1024 * 1024;

/** Reads a record like etcd 3.3 to 3.5 (wal/decoder.go, decodeRecord and isTornEntry). */
export function recordAt({ file, offset, sum, limit, unchecked }: WalCursor): LogRecord | Unread {
  if (offset === file.length) return 'end';
  if (offset + FRAME > file.length) return 'torn';
  const high = file.readUInt32LE(offset + 4);
  const length = file.readUInt32LE(offset) + (high & 0xffffff) * 2 ** 32;
  if (length === 0 && high === 0) return 'end';
  const padding = high >= 0x80000000 ? (high >>> 24) & 7 : 0;
  if (length >= limit - padding) return 'too-large';
  const next = offset + FRAME + length + padding;
  if (next > file.length) return 'torn';
  const isTorn = (): boolean => hasEmptySector(file, offset + FRAME, next);
  const parsed = parseRecord(file.subarray(offset + FRAME, offset + FRAME + length));
  // A message that ends too early is reported like a file that ends too early, and so always counts as torn.
  if (parsed === 'short') return 'torn';
  if (parsed === 'wrong') return isTorn() ? 'torn' : 'damaged';
  const isSummed = unchecked === true || parsed.type === SUM || crc32c(parsed.data, sum) === parsed.sum;
  if (!isSummed) return isTorn() ? 'torn' : 'damaged';
  return { ...parsed, next };
}

/** Whether the part in one sector was never written. */
function hasEmptySector(file: Buffer, from: number, to: number): boolean {
  for (let at = from; at < to;) {
    const end = Math.min(to, at - (at % SECTOR) + SECTOR);
    if (file.subarray(at, end).every(byte => byte === 0)) return true;
    at = end;
  }
  return false;
}

/** An invalid protobuf message: it is truncated, or something else. */
type Unparsed = 'short' | 'wrong';

/** The wire types of a record's fields, by their number: type and checksum are numbers, data is bytes. */
const WIRES: readonly (number | undefined)[] = [undefined, 0, 0, 2];

function parseRecord(body: Buffer): Omit<LogRecord, 'next'> | Unparsed {
  let [type, sum] = [0, 0];
  let data: Buffer = Buffer.alloc(0);
  for (let at = 0; at < body.length;) {
    const field = fieldAt(body, at, WIRES);
    if (typeof field === 'string') return field;
    if (field.number === 1) type = Number(BigInt.asIntN(64, field.value));
    if (field.number === 2) sum = Number(BigInt.asUintN(32, field.value));
    if (field.number === 3) data = body.subarray(field.from, field.next);
    at = field.next;
  }
  return { type, sum, data };
}

interface Field {
  readonly number: number;
  readonly wire: number;
  readonly value: bigint;
  /** The position of its content, and of the next field. */
  readonly from: number;
  readonly next: number;
}

/** The field of a protobuf message at a position. */
export function fieldAt(
  body: Buffer,
  at: number,
  wires: readonly (number | undefined)[] = [],
): Field | Unparsed {
  const tag = varintAt(body, at);
  if (typeof tag === 'string') return tag;
  const number = Number(BigInt.asIntN(32, tag.value >> 3n));
  const wire = Number(tag.value & 7n);
  if (number < 1 || (wires[number] ?? wire) !== wire) return 'wrong';
  const field = (next: number, value = 0n, from = tag.next): Field | Unparsed =>
    next > body.length ? 'short' : { number, wire, value, from, next };
  if (wire === 1) return field(tag.next + 8);
  if (wire === 5) return field(tag.next + 4);
  // These messages have no groups; one that results from damage never ends properly.
  if (wire !== 0 && wire !== 2) return 'wrong';
  const value = varintAt(body, tag.next);
  if (typeof value === 'string') return value;
  if (wire === 0) return field(value.next, value.value);
  if (BigInt.asIntN(64, value.value) < 0n) return 'wrong';
  return field(value.next + Number(value.value), value.value, value.next);
}

function varintAt(bytes: Buffer, from: number): { readonly value: bigint; readonly next: number } | Unparsed {
  let value = 0n;
  for (let at = from, shift = 0n; ; at += 1, shift += 7n) {
    if (shift >= 64n) return 'wrong';
    const byte = bytes[at];
    if (byte === undefined) return 'short';
    value |= BigInt(byte & 0x7f) << shift;
    if (byte < 0x80) return { value: BigInt.asUintN(64, value), next: at + 1 };
  }
}

/** The first three fields of a message that starts with numbers, like raft's, by their number minus one. */
export function numbers(message: Buffer): readonly [bigint, bigint, bigint] {
  const found: bigint[] = [];
  for (let at = 0; at < message.length;) {
    const field = fieldAt(message, at);
    if (typeof field === 'string' || field.wire !== 0) break;
    found[field.number - 1] = field.value;
    at = field.next;
  }
  return [found[0] ?? 0n, found[1] ?? 0n, found[2] ?? 0n];
}

/** The number at a position, if there is one. */
export function numberAt(bytes: Buffer, at: number): bigint | undefined {
  const found = varintAt(bytes, at);
  return typeof found === 'string' ? undefined : found.value;
}

/** Encodes a record like etcd, with its frame (wal/encoder.go). */
export function frameOf(type: number, sum: number, data: Buffer): Buffer {
  const record = Buffer.concat([
    Buffer.from([0x08, type, 0x10, ...varint(BigInt(sum)), 0x1a, ...varint(BigInt(data.length))]),
    data,
  ]);
  const padding = (8 - (record.length % 8)) % 8;
  const frame = Buffer.alloc(FRAME + record.length + padding);
  frame.writeUInt32LE(record.length, 0);
  // The highest byte of the length contains the size of the padding.
  if (padding > 0) frame[7] = 0x80 | padding;
  record.copy(frame, FRAME);
  return frame;
}

export function varint(value: bigint): readonly number[] {
  const bytes: number[] = [];
  for (let left = value; ; left >>= 7n) {
    if (left < 0x80n) return [...bytes, Number(left)];
    bytes.push(Number(left & 0x7fn) | 0x80);
  }
}

const TABLE = new Uint32Array(256).map((_, index) => {
  let value = index;
  for (let bit = 0; bit < 8; bit += 1) value = value & 1 ? (value >>> 1) ^ 0x82f63b78 : value >>> 1;
  return value;
});

/** CRC-32 (Castagnoli), continuing a previous checksum. */
export function crc32c(data: Buffer, before: number): number {
  let sum = ~before;
  for (let at = 0; at < data.length; at += 1)
    sum = (TABLE[(sum ^ (data[at] ?? 0)) & 0xff] ?? 0) ^ (sum >>> 8);
  return ~sum >>> 0;
}

/** The readable part of records that etcd ignores. */
export interface Behind {
  /** The latest entry among them; 0 if there are only states. */
  readonly last: bigint;
  /** The latest committed entry according to them. */
  readonly committed: bigint;
}

const ALIGNED = 8;

/**
 * Reads after the place where etcd considers a log to end. After a truncated write, at most the rest of one batch follows.
 * If the disk lost something later, whole batches that had reached the disk follow.
 */
export function behind(file: Buffer, end: number, sum: number): Behind {
  const first = withoutLength(file, end, sum);
  let found: Behind = { last: 0n, committed: 0n };
  if (first !== undefined) found = joined(found, first);
  let before = first?.sum;
  for (let at = first?.next ?? end; at + ALIGNED <= file.length;) {
    if (before === undefined && isZero(file, at)) {
      at += ALIGNED;
      continue;
    }
    const record = unverified(file, at);
    if (record === undefined) {
      before = undefined;
      at += ALIGNED;
      continue;
    }
    // Each record's checksum continues from the previous one, so two consecutive records verify each other.
    if (before !== undefined && crc32c(record.data, before) === record.sum) found = joined(found, record);
    before = record.sum;
    at = record.next;
  }
  return found;
}

/** A record whose length is zeros, so that etcd takes it for the end of the log: its fields and its checksum show where it ends. */
function withoutLength(file: Buffer, offset: number, before: number): LogRecord | undefined {
  if (offset + FRAME > file.length || !isZero(file, offset)) return undefined;
  let next = offset + FRAME;
  for (const number of [1, 2, 3]) {
    const field = fieldAt(file, next, WIRES);
    if (typeof field === 'string' || field.number !== number) return undefined;
    next = field.next;
  }
  const parsed = parseRecord(file.subarray(offset + FRAME, next));
  if (typeof parsed === 'string' || crc32c(parsed.data, before) !== parsed.sum) return undefined;
  return { ...parsed, next: Math.ceil(next / ALIGNED) * ALIGNED };
}

function isZero(file: Buffer, at: number): boolean {
  return file.readUInt32LE(at) === 0 && file.readUInt32LE(at + 4) === 0;
}

/** A record, recognized only by its format. */
function unverified(file: Buffer, offset: number): LogRecord | undefined {
  const record = recordAt({ file, offset, sum: 0, limit: LIMIT, unchecked: true });
  return typeof record === 'string' || record.type < 1 || record.type > SUM + 1 ? undefined : record;
}

function joined(found: Behind, { type, data }: LogRecord): Behind {
  const [, , index] = numbers(data);
  if (type === ENTRY) return { ...found, last: index };
  if (type === STATE) return { ...found, committed: index };
  return found;
}
