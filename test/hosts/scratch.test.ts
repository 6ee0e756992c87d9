import { readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { scratchDirectory } from '../../source/hosts/spool';
import { homeOf } from '../../source/hosts/paths';
import { temporaryDirectory } from '../support/temporary-directory';

let directory: string;

beforeEach(() => {
  directory = temporaryDirectory();
  writeFileSync(join(directory, 'file'), '');
});

describe('a directory for temporary files', () => {
  it('is created in the first writable location, accessible only to its owner', async () => {
    const made = await scratchDirectory([join(directory, 'none'), join(directory, 'file'), directory]);
    expect(dirname(made)).toBe(directory);
    expect(statSync(made).mode & 0o777).toBe(0o700);
    expect(readdirSync(made)).toEqual([]);
  });

  it('fails with the error of each location if none is writable', async () => {
    const places = [join(directory, 'none'), join(directory, 'file'), '/proc'];
    await expect(scratchDirectory(places)).rejects.toMatchObject({
      report: {
        code: 'file-not-written',
        message: expect.stringMatching(/none: ENOENT; .*file: ENOTDIR; \/proc: \w+\)\.$/) as string,
        hint: expect.stringContaining('df -h') as string,
      },
    });
  });

  it('does not depend on TMPDIR', async () => {
    const before = process.env['TMPDIR'];
    process.env['TMPDIR'] = '/none';
    try {
      const made = await scratchDirectory();
      expect(made.startsWith('/none')).toBe(false);
      rmSync(made, { recursive: true });
    } finally {
      if (before === undefined) delete process.env['TMPDIR'];
      else process.env['TMPDIR'] = before;
    }
  });
});

describe('the home directory', () => {
  it.each([
    [{}, '/root'],
    [{ HOME: '' }, '/root'],
    [{ HOME: 'home' }, '/root'],
    [{ HOME: '/home/admin' }, '/home/admin'],
  ])('is derived from the environment %j', (environment, home) => {
    expect(homeOf(environment)).toBe(home);
  });
});
