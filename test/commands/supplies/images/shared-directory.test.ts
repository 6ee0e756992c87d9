import { chmodSync, mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { expect, it, onTestFinished, vi } from 'vitest';
import { printedBy } from '../../../support/printed';
import { ArchiveWriter } from '../../../../source/commands/supplies/images/archive-writer';
import { temporaryDirectory } from '../../../support/temporary-directory';

const REFUSED = 'belongs to another user';

/** A directory in which every file seems to be another user's. */
function ofAnotherUser(mode: number): string {
  const directory = temporaryDirectory();
  chmodSync(directory, mode);
  const spy = vi.spyOn(process, 'getuid').mockReturnValue(54321);
  onTestFinished(() => spy.mockRestore());
  return directory;
}

it.each(['site.tar', 'site.tar.partial'])("another user's %s in /tmp is not continued", async name => {
  const directory = ofAnotherUser(0o1777);
  writeFileSync(`${directory}/${name}`, 'blobs/sha256/');
  await expect(ArchiveWriter.open(`${directory}/site.tar`)).rejects.toThrow(REFUSED);
  expect(readdirSync(directory)).toEqual([name]);
});

it.each([
  ['rpms', 'build', '.', 'out'],
  ['bundle', 'create', 'out', '--external'],
])("%s %s does not work in another user's directory in /tmp", async (...argv) => {
  const directory = ofAnotherUser(0o1777);
  writeFileSync(`${directory}/variables.external`, '');
  mkdirSync(`${directory}/out.kube-el7-install-work/unpacked`, { recursive: true });
  await expect(printedBy(directory, ...argv)).rejects.toThrow(REFUSED);
  expect(readdirSync(`${directory}/out.kube-el7-install-work`)).toEqual(['unpacked']);
});

it('an archive is written to a disk that reports another owner for all files', async () => {
  const directory = ofAnotherUser(0o777);
  await (await ArchiveWriter.open(`${directory}/site.tar`)).close();
  expect(readdirSync(directory)).toEqual(['site.tar.partial']);
});
