import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { downloadPackages } from '../../../../source/commands/supplies/bundle/packages';
import { settings } from '../../../inputs/load-settings';
import { FakeHost } from '../../../support/fake-host';
import { temporaryDirectory } from '../../../support/temporary-directory';
import { yumTable } from '../../../support/yum';

it("packages of file:// repositories are copied, because EL7's yum leaves them where they are", async () => {
  const [folder, media] = [temporaryDirectory(), temporaryDirectory()];
  const [glibc, kubelet] = ['glibc-2.17-0.el7.x86_64.rpm', 'kubelet-1.20.2-0.el7.x86_64.rpm'];
  for (const [place, file] of [
    ['cdrom/Packages', glibc],
    ['cdrom/Packages', kubelet],
    ['7/x86_64', kubelet],
  ] as const) {
    mkdirSync(`${media}/${place}`, { recursive: true });
    writeFileSync(`${media}/${place}/${file}`, place);
  }
  const table = yumTable({
    Installing: [['kubelet', '1.20.2', 'site']],
    'Installing for dependencies': [['glibc', '2.17', 'c7-media']],
  });
  const host = new FakeHost({
    '/etc/yum.repos.d/CentOS-Media.repo': `[c7-media]\nbaseurl=file://${media}/CentOS/\n        file://${media}/cdrom/\n`,
    '/etc/yum.repos.d/site.repo': `[site]\nbaseurl=file://${media}/$releasever/$basearch\n`,
  })
    .answer(/^yum .*--downloadonly/, `${table}exiting because "Download Only" specified\n`)
    .answer(/^rpm -q --provides/, { code: 1 });
  mkdirSync(`${folder}/rpms`);
  expect(await downloadPackages(host, await settings({}), folder)).toEqual([glibc, kubelet]);
  expect(readFileSync(`${folder}/rpms/${kubelet}`, 'utf8')).toBe('7/x86_64');
});

it('a repository with links to itself is searched once, and links to packages are followed', async () => {
  const [folder, media, pool] = [temporaryDirectory(), temporaryDirectory(), temporaryDirectory()];
  const kubelet = 'kubelet-1.20.2-0.el7.x86_64.rpm';
  writeFileSync(`${pool}/file`, 'content');
  mkdirSync(`${pool}/Packages`);
  symlinkSync('../file', `${pool}/Packages/${kubelet}`);
  symlinkSync(`${pool}/Packages`, `${media}/Packages`);
  for (const name of ['7', '7Server']) symlinkSync('.', `${media}/${name}`);
  symlinkSync('gone', `${media}/${kubelet}`);
  const table = yumTable({ Installing: [['kubelet', '1.20.2', 'site']] });
  const host = new FakeHost({ '/etc/yum.repos.d/site.repo': `[site]\nbaseurl=file://${media}\n` }).answer(
    /^yum .*--downloadonly/,
    table,
  );
  expect(await downloadPackages(host, await settings({}), folder)).toEqual([kubelet]);
  expect(readFileSync(`${folder}/rpms/${kubelet}`, 'utf8')).toBe('content');
});

it.each([
  ['$releasever', {}, '7Server'],
  ['${releasever}/$BASEARCH', {}, '7Server/x86_64'],
  ['$site/$releasever', { '/etc/yum/vars/site': 'lab\n', '/etc/yum/vars/releasever': '7.9\n' }, 'lab/7.9'],
])('the variables in file:///%s have the values of this host', async (written, variables, place) => {
  const [folder, media] = [temporaryDirectory(), temporaryDirectory()];
  const kubelet = 'kubelet-1.20.2-0.el7.x86_64.rpm';
  mkdirSync(`${media}/${place}`, { recursive: true });
  writeFileSync(`${media}/${place}/${kubelet}`, '');
  const repository = `[site]\nbaseurl=file://${media}/${written}\n`;
  const host = new FakeHost({ '/etc/yum.repos.d/site.repo': repository, ...variables })
    .answer(/^yum .*--downloadonly/, yumTable({ Installing: [['kubelet', '1.20.2', 'site']] }))
    .answer(/^rpm -q --provides/, 'system-release = 7.9-3.el7\nsystem-release(releasever) = 7Server\n');
  expect(await downloadPackages(host, await settings({}), folder)).toEqual([kubelet]);
});

it("packages are downloaded if yum's configuration turns off its table", async () => {
  const folder = temporaryDirectory();
  const kubelet = 'kubelet-1.20.2-0.el7.x86_64.rpm';
  mkdirSync(`${folder}/rpms`);
  writeFileSync(`${folder}/rpms/${kubelet}`, '');
  const host = new FakeHost().answer(/^yum /, ({ args }) => ({
    stdout: args.includes('--debuglevel=2') ? yumTable({ Installing: [['kubelet', '1.20.2', 'site']] }) : '',
  }));
  expect(await downloadPackages(host, await settings({}), folder)).toEqual([kubelet]);
});
