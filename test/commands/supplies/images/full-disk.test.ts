import { expect, it, onTestFinished, vi } from 'vitest';
import { ArchiveWriter } from '../../../../source/commands/supplies/images/archive-writer';
import { copying } from './copying';

it('images save names the archive if its file system is full', async () => {
  const { from, run } = await copying();
  const error = Object.assign(new Error('write'), { code: 'ENOSPC', syscall: 'write' });
  const full = vi.spyOn(ArchiveWriter.prototype, 'finish').mockRejectedValue(error);
  onTestFinished(() => full.mockRestore());
  await expect(run(['images', 'save', 'a.tar', '--from', `http://${from.address}/old`])).rejects.toThrow(
    /a\.tar cannot be used: the file system is full/,
  );
});
