import { readdirSync, readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { etcdLogCause } from '../../source/cluster/causes/etcd-log';
import { commitAll, LogReader, type LogState } from '../../source/snapshots/wal/log';
import { WrittenLog } from '../snapshots/wal/written';
import type { Random } from '../support/random';
import { damaged } from './damage';
import { forSeeds } from './seeded';

/** A log of batches, and after each record its length and its last entry. */
function logOf(random: Random) {
  const log = new WrittenLog().state(0);
  const ends = [{ length: log.length, last: 0, committed: 0 }];
  let [last, committed] = [0, 0];
  random.several(1, 20, () => {
    if (random.chance(70)) log.entry((last += 1), 1 + random.below(700));
    else log.state((committed += random.below(last - committed + 1)));
    ends.push({ length: log.length, last, committed });
  });
  return { bytes: log.bytes, ends, last, committed };
}

function read(bytes: Buffer) {
  const reader = new LogReader();
  reader.add(bytes, true);
  return reader.result();
}

describe("etcd's write-ahead log", () => {
  it('is read up to its last whole record, wherever it is cut', () =>
    forSeeds(500, random => {
      const { bytes, ends } = logOf(random);
      const at = ends[0].length + random.below(bytes.length - ends[0].length + 1);
      const [whole] = ends.filter(({ length }) => length <= at).slice(-1);
      expect(read(bytes.subarray(0, at))).toMatchObject({
        end: whole.length,
        last: BigInt(whole.last),
        committed: BigInt(whole.committed),
      });
    }));

  it('gives a state that it once had, or says what is damaged', async () => {
    let refused = 0;
    await forSeeds(2000, random => {
      const { bytes, ends } = logOf(random);
      const result = read(Buffer.concat([damaged(bytes, random), Buffer.alloc(random.below(2) * 1024)]));
      if ('damage' in result) {
        refused += 1;
        expect(result.damage).toMatch(/^(it|the|a|earlier) \w+/);
      } else {
        const had = ends.map(({ last, committed }) => [BigInt(last), BigInt(committed)]);
        expect(had).toContainEqual([result.last, result.committed]);
      }
    });
    expect(refused).toBeGreaterThan(200);
  });

  it("is damaged by any flipped bit in an entry's content", () =>
    forSeeds(300, random => {
      const { bytes } = new WrittenLog().state(0).entry(1, 600).state(1);
      bytes[bytes.indexOf('BBBB') + random.below(600)] ^= 1 << random.below(8);
      expect(read(bytes)).toEqual({ damage: expect.stringContaining('its checksum is wrong') });
    }));

  it('has all entries committed after the record that says so', () =>
    forSeeds(200, random => {
      const { bytes, last } = logOf(random);
      const after = read(Buffer.concat([bytes, commitAll(read(bytes) as LogState)]));
      expect(after).toMatchObject({ last: BigInt(last), committed: BigInt(last) });
    }));
});

it("etcd's output gives no cause, or one with a fix and a short line, however it is damaged", async () => {
  const folder = new URL('../fixtures/etcd-logs/', import.meta.url);
  const logs = readdirSync(folder).map(name => readFileSync(new URL(name, folder)));
  let found = 0;
  await forSeeds(600, random => {
    const cause = etcdLogCause(damaged(random.pick(logs), random).toString());
    if (cause === undefined) return;
    found += 1;
    expect([cause.code, cause.message, cause.fix, cause.line]).not.toContain('');
    expect(cause.line.length).toBeLessThan(500);
  });
  expect(found).toBeGreaterThan(200);
});
