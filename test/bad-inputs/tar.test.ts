import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openArchive } from '../../source/commands/supplies/images/archive-reader';
import { blobPath, indexOf } from '../../source/commands/supplies/images/archive-writer';
import { sha256 } from '../../source/engine/digest';
import { Failure } from '../../source/engine/failure';
import { TAR_BLOCK, tarHeader } from '../../source/hosts/tar';
import type { Random } from '../support/random';
import { temporaryDirectory } from '../support/temporary-directory';
import { damaged, misshapen } from './damage';
import { forSeeds } from './seeded';

const blobOf = (bytes: Buffer) => ({ digest: `sha256:${sha256(bytes)}`, size: bytes.length });

function bytesOf(random: Random): Buffer {
  const size = random.chance(30) ? random.below(3) * TAR_BLOCK : random.below(1500);
  return Buffer.from(Array.from({ length: size }, () => random.below(256)));
}

/** The files of an archive with a few images, and with other files whose paths need both fields of a header. */
function filesOf(random: Random, edit = (value: unknown) => value): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  const add = (bytes: Buffer) => {
    files.set(blobPath(blobOf(bytes)), bytes);
    return blobOf(bytes);
  };
  const sources = random.several(1, 3, () => {
    const parts = { config: add(bytesOf(random)), layers: random.several(0, 2, () => add(bytesOf(random))) };
    const text = JSON.stringify(edit({ schemaVersion: 2, ...parts }));
    add(Buffer.from(text));
    return { role: 'etcd', image: `site/etcd:${random.below(100)}`, content: { type: 'manifest', text } };
  });
  random.several(0, 2, () =>
    files.set(`${'d'.repeat(1 + random.below(155))}/${'f'.repeat(1 + random.below(100))}`, bytesOf(random)),
  );
  return files.set('index.json', Buffer.from(JSON.stringify(edit(JSON.parse(indexOf(sources as never))))));
}

function tarOf(files: Map<string, Buffer>): Buffer {
  const entries = [...files].flatMap(([name, bytes]) => [
    tarHeader({ name, size: bytes.length, mode: 0o644, seconds: 0 }),
    bytes,
    Buffer.alloc((TAR_BLOCK - (bytes.length % TAR_BLOCK)) % TAR_BLOCK),
  ]);
  return Buffer.concat([...entries, Buffer.alloc(2 * TAR_BLOCK)]);
}

/** The files that the reader finds, or its failure. Any other error fails the test. */
async function read(path: string, bytes: Buffer) {
  writeFileSync(path, bytes);
  try {
    const archive = await openArchive(path);
    const files = new Map<string, Buffer>();
    for (const name of archive.files) files.set(name, Buffer.from(await archive.read(name, 'hex'), 'hex'));
    await archive.close();
    return { files, isCut: archive.isCut };
  } catch (error) {
    if (!(error instanceof Failure)) throw error;
    expect(error.report).toMatchObject({ message: expect.stringContaining(path), hint: expect.any(String) });
    return 'refused';
  }
}

describe('a tar archive', () => {
  const pathOf = () => join(temporaryDirectory(), 'site.tar');

  it('gives back its files, and tar lists the same ones', () => {
    const path = pathOf();
    return forSeeds(60, async random => {
      const files = filesOf(random);
      expect(await read(path, tarOf(files))).toEqual({ files, isCut: false });
      const listed = execFileSync('tar', ['-t'], { input: readFileSync(path), encoding: 'utf8' });
      expect(listed.trimEnd().split('\n')).toEqual([...files.keys()]);
    });
  });

  it('is never taken for whole if it is cut before its end marker', () => {
    const path = pathOf();
    return forSeeds(200, async random => {
      const whole = tarOf(filesOf(random));
      const found = await read(path, whole.subarray(0, random.below(whole.length - TAR_BLOCK)));
      expect(found === 'refused' || found.isCut).toBe(true);
    });
  });

  it.each([
    ['its bytes are damaged', (random: Random) => damaged(tarOf(filesOf(random)), random)],
    [
      'its index or a manifest has another shape',
      (random: Random) =>
        tarOf(filesOf(random, value => (random.chance(50) ? misshapen(value, random) : value))),
    ],
  ])('is read, or refused with its name and a hint, if %s', async (_, archiveOf) => {
    const path = pathOf();
    let refused = 0;
    await forSeeds(400, async random => {
      if ((await read(path, archiveOf(random))) === 'refused') refused += 1;
    });
    expect(refused).toBeGreaterThan(40);
    expect(refused).toBeLessThan(400);
  });
});
