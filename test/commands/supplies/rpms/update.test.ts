import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { Report } from '../../../../source/commands/supplies/images/progress';
import { updateMetadata } from '../../../../source/commands/supplies/rpms/update';
import { LocalHost } from '../../../../source/hosts/local';
import { FakeHost } from '../../../support/fake-host';
import { IS_SYSTEM_RUN } from '../../../support/system-run';
import { temporaryDirectory } from '../../../support/temporary-directory';

const entry = (type, file) => `  <data type="${type}">\n    <location href="repodata/${file}"/>\n  </data>\n`;
const repomd = (revision, ...parts) =>
  `<repomd>\n  <revision>${revision}</revision>\n${parts.join('')}</repomd>\n`;
const OTHERS = [
  '  <tags><content>Größe</content></tags>\n',
  '  <!-- <data type="primary"> -->\n',
  ...['group', 'updateinfo', 'productid', 'other_site'].map(type => entry(type, `${type}.xml`)),
];
const FILES = ['group.xml', 'other_site.xml', 'productid.xml', 'unlisted', 'updateinfo.xml'];
const BEFORE = repomd(1, entry('primary', 'old.gz'), ...OTHERS, entry('primary_db', 'old.bz2'));
const AFTER = repomd(2, ...OTHERS, entry('primary', 'new.gz'));

let folder;
const at = name => join(folder, 'repodata', name);
const files = () => readdirSync(at('')).sort();
const index = () => readFileSync(at('repomd.xml'), 'utf8');

beforeEach(() => {
  folder = temporaryDirectory();
  mkdirSync(at(''));
  for (const name of [...FILES, 'old.gz', 'old.bz2']) writeFileSync(at(name), name);
  writeFileSync(at('repomd.xml'), BEFORE);
});

/** A stand-in for createrepo: it replaces the repodata of its output directory with a list of packages. */
function createrepo(code = 0) {
  return new FakeHost().answer(/^createrepo_c /, ({ args }) => {
    if (args.includes('--version')) return '';
    const out = join(
      args.includes('--outputdir') ? args[args.indexOf('--outputdir') + 1] : folder,
      'repodata',
    );
    rmSync(out, { recursive: true, force: true });
    if (code !== 0) return { code };
    mkdirSync(out);
    writeFileSync(join(out, 'new.gz'), 'new');
    writeFileSync(join(out, 'repomd.xml'), repomd(2, entry('primary', 'new.gz')));
    return '';
  });
}

async function update(host = createrepo()) {
  let printed = '';
  const report = new Report('json', text => void (printed += text));
  await updateMetadata(host, folder, temporaryDirectory(), report);
  report.end();
  return JSON.parse(printed);
}

it('only the lists of packages are replaced, also by a second run', async () => {
  for (let run = 0; run < 2; run += 1) {
    expect(await update()).toEqual({ images: [], problems: [] });
    expect(index()).toBe(AFTER);
    expect(files()).toEqual([...FILES, 'new.gz', 'repomd.xml'].sort());
  }
});

it('a new repository gets its metadata', async () => {
  rmSync(at(''), { recursive: true });
  await update();
  expect(files()).toEqual(['new.gz', 'repomd.xml']);
});

it('a stale signature is kept, and named with the command that renews it', async () => {
  writeFileSync(at('repomd.xml.asc'), 'signature');
  const { problems, warnings } = await update();
  expect(problems).toEqual([]);
  expect(warnings).toMatchObject([{ fix: expect.stringMatching(/--detach-sign .*repomd\.xml\.asc/) }]);
  expect(existsSync(at('repomd.xml.asc'))).toBe(true);
});

it('a createrepo that is killed changes nothing', async () => {
  const before = files();
  expect((await update(createrepo(137))).problems).toHaveLength(1);
  expect([index(), files()]).toEqual([BEFORE, before]);
});

it.each(['new.gz', 'repomd.xml'])(
  'a run that stops at %s leaves a whole repository, and continues',
  async name => {
    const before = files();
    mkdirSync(at(`${name}.partial`));
    await expect(update()).rejects.toThrow('EISDIR');
    expect([index(), files()]).toEqual([BEFORE, expect.arrayContaining(before)]);
    rmSync(at(`${name}.partial`), { recursive: true });
    await update();
    expect(index()).toBe(AFTER);
  },
);

it('a damaged repomd.xml is not replaced', async () => {
  writeFileSync(at('repomd.xml'), BEFORE.slice(0, -30));
  expect((await update()).problems).toMatchObject([{ message: expect.stringContaining('is damaged') }]);
  expect(index()).toBe(BEFORE.slice(0, -30));
});

it.runIf(IS_SYSTEM_RUN)('groups stay with the real createrepo_c, and every listed file exists', async () => {
  rmSync(at(''), { recursive: true });
  writeFileSync(join(folder, 'comps.xml'), '<comps/>');
  execFileSync('createrepo_c', ['--quiet', '--simple-md-filenames', '--groupfile', 'comps.xml', folder]);
  const types = () =>
    index()
      .match(/type="(?!sha)\w+"/g)
      .sort();
  const before = types();
  expect((await update(new LocalHost())).problems).toEqual([]);
  expect(types()).toEqual(before);
  expect(files()).toEqual([...index().match(/(?<=href="repodata\/)[^"]+/g), 'repomd.xml'].sort());
});
