import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { expect, it } from 'vitest';
import { buildTime } from '../../scripts/build-time';
import { compile } from '../../scripts/compile';
import { root } from '../../scripts/layout';
import { inTemporaryFolder } from './installed';

const COMMITTED = 1798761600;

it("is the commit's time in a clone and in git's archive of it, and unknown in a copy", async () => {
  await inTemporaryFolder(async cwd => {
    const withFiles = async (tree: string) => {
      await mkdir(join(tree, 'scripts'), { recursive: true });
      await copyFile(join(root, '.gitattributes'), join(tree, '.gitattributes'));
      await writeFile(join(tree, 'scripts/commit-time'), '$Format:%ct$\n');
      return tree;
    };
    await withFiles(cwd);
    const script = `git init -q && git add . && git -c user.name=test -c user.email=test@example.com commit -q -m test
      git archive --prefix=exported/ HEAD | tar -x`;
    await execa('sh', ['-ec', script], { cwd, env: { GIT_COMMITTER_DATE: `${COMMITTED} +0000` } });
    expect(await buildTime(cwd, {})).toBe(COMMITTED);
    expect(await buildTime(join(cwd, 'exported'), {})).toBe(COMMITTED);
    expect(await buildTime(await withFiles(join(cwd, 'copy')), {})).toBe(0);
    expect(await buildTime(cwd, { SOURCE_DATE_EPOCH: '5' })).toBe(5);
  });
});

it('is compiled into the program', async () => {
  const { source } = await compile('source/package-root.ts');
  expect(Number(/committed:([\de]+)/.exec(source)?.[1])).toBe(await buildTime());
});
