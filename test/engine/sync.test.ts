import { open, type FileHandle } from 'node:fs/promises';
import { expect, it, vi } from 'vitest';
import { syncDirectory } from '../../source/engine/sync';
import { temporaryDirectory } from '../support/temporary-directory';

it.each([
  ['EINVAL', false],
  ['ENOTSUP', false],
  ['EIO', true],
  ['ENOSPC', true],
])('the sync of a directory that ends with %s fails: %s', async (code, fails) => {
  const directory = temporaryDirectory();
  const handle = await open(directory);
  await handle.close();
  const error = Object.assign(new Error(code), { code });
  const spy = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync').mockRejectedValue(error);
  const thrown = await syncDirectory(directory).catch((found: unknown) => found);
  spy.mockRestore();
  expect(thrown).toBe(fails ? error : undefined);
});
