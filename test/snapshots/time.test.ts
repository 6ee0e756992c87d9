import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { LocalHost } from '../../source/hosts/local';
import { savedTime } from '../../source/snapshots/time';
import { varint } from '../../source/snapshots/wal/codec';
import { temporaryDirectory } from '../support/temporary-directory';

/** A LeaseSpec in protobuf. That of a node has no leaseTransitions. */
function lease(time: string, nanos: bigint, transitions = [0x28, 3]): Buffer {
  const renewed = [0x08, ...varint(BigInt(Date.parse(time) / 1000)), 0x10, ...varint(nanos)];
  return Buffer.from([
    0x0a,
    2,
    0x6d,
    0x31,
    0x10,
    15,
    0x22,
    renewed.length,
    ...renewed,
    ...transitions,
    0x1a,
    0,
  ]);
}

const annotation = (time: string) => Buffer.from(`\0{"holderIdentity":"m1","renewTime":"${time}"}\0`);

function timeOf(name: string, content: readonly Buffer[], isRecorded = false): Promise<string> {
  const path = join(temporaryDirectory(), name);
  writeFileSync(path, Buffer.concat(content));
  return savedTime(new LocalHost(), path, isRecorded);
}

const [EARLY, LAST, LATE] = ['2024-03-01T10:00:00Z', '2024-03-01T10:00:02Z', '2024-03-01T10:10:00Z'];

it.each([0n, 123_456_000n, 999_999_000n])(
  'dates a renamed copy by its latest renewal, with %d ns',
  async nanos => {
    const others = [lease(EARLY, 1n), lease(LATE, 1n, []), lease('2049-01-01T00:00:00Z', 1n)];
    expect(await timeOf('20240301T101000Z-copy.db', [lease(LAST, nanos), ...others])).toBe(LAST);
  },
);

it('dates a snapshot of a cluster that elects its leaders with annotations', async () => {
  expect(await timeOf('copy.db', [annotation(LAST), annotation(EARLY)])).toBe(LAST);
});

it('believes a name only if the hash was recorded under it, and the content is not older', async () => {
  const name = '20240301T100002Z-saved.db';
  expect(await timeOf(name, [Buffer.from('no renewal')])).toBe('unknown');
  expect(await timeOf(name, [Buffer.from('no renewal')], true)).toBe(LAST);
  expect(await timeOf(name, [lease(EARLY, 0n)], true)).toBe(EARLY);
});

it('calls the time of a missing file unknown', async () => {
  expect(await savedTime(new LocalHost(), join(temporaryDirectory(), 'none.db'), false)).toBe('unknown');
});
