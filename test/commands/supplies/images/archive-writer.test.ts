import { readFileSync, writeFileSync, writeSync } from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { expect, it, vi } from 'vitest';
import { ArchiveWriter } from '../../../../source/commands/supplies/images/archive-writer';
import { temporaryDirectory } from '../../../support/temporary-directory';

async function archive(): Promise<string> {
  const path = `${temporaryDirectory()}/images.tar`;
  const writer = await ArchiveWriter.open(path);
  await writer.content('one', 'abcdefg'.repeat(100));
  await writer.content('two', 'more');
  await writer.finish();
  await writer.close();
  return readFileSync(path, 'latin1');
}

it('an archive is the same if the disk takes only a part of each write', async () => {
  const whole = await archive();
  const handle = await open(temporaryDirectory());
  await handle.close();
  function short(this: FileHandle, buffer: Buffer, from: number, length: number, at: number) {
    return Promise.resolve({ bytesWritten: writeSync(this.fd, buffer, from, Math.min(length, 100), at) });
  }
  const spy = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'write');
  spy.mockImplementation(short as unknown as FileHandle['write']);
  const written = await archive().finally(() => {
    spy.mockRestore();
  });
  expect(written).toBe(whole);
});

it("leaves another program's unfinished download alone", async () => {
  const path = `${temporaryDirectory()}/images.tar`;
  writeFileSync(`${path}.partial`, 'the first half of something else');
  await expect(ArchiveWriter.open(path)).rejects.toThrow('images.tar.partial exists');
});
