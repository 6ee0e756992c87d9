import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { downloadPackages } from '../../../../source/commands/supplies/bundle/packages';
import { settings } from '../../../inputs/load-settings';
import { FakeHost } from '../../../support/fake-host';
import { temporaryDirectory } from '../../../support/temporary-directory';
import { asksForRepositories, inputOf, yumRepositories, yumTable } from '../../../support/yum';

/** A host whose yum says that it has these repositories. */
function hostWith(repositories: Readonly<Record<string, object>>, files = {}) {
  return new FakeHost(files).answer(asksForRepositories, yumRepositories(repositories));
}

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
  const host = hostWith({
    'c7-media': { baseurl: [`file://${media}/CentOS/`, `file://${media}/cdrom/`] },
    site: { baseurl: [`file://${media}/7/x86_64`] },
  }).answer(/^yum .*--downloadonly/, `${table}exiting because "Download Only" specified\n`);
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
  const host = hostWith({ site: { baseurl: [`file://${media}`] } }).answer(/^yum .*--downloadonly/, table);
  expect(await downloadPackages(host, await settings({}), folder)).toEqual([kubelet]);
  expect(readFileSync(`${folder}/rpms/${kubelet}`, 'utf8')).toBe('content');
});

it("packages are downloaded if yum's configuration turns off its table", async () => {
  const folder = temporaryDirectory();
  const kubelet = 'kubelet-1.20.2-0.el7.x86_64.rpm';
  mkdirSync(`${folder}/rpms`);
  writeFileSync(`${folder}/rpms/${kubelet}`, '');
  const host = hostWith({ site: {} }).answer(/^yum /, ({ args }) => ({
    stdout: args.includes('--debuglevel=2') ? yumTable({ Installing: [['kubelet', '1.20.2', 'site']] }) : '',
  }));
  expect(await downloadPackages(host, await settings({}), folder)).toEqual([kubelet]);
});

it.each([
  ['over HTTP', { baseurl: ['http://mirror/el7'] }],
  ['from a list of mirrors over HTTP', { lists: ['http://mirror/list'] }],
  ['from a server that is not verified', { baseurl: ['https://mirror/el7'], sslverify: false }],
])('unsigned packages %s are bundled only with YUM_REPOSITORY_UNSIGNED=yes', async (_, site) => {
  const kubelet = 'kubelet-1.20.2-0.el7.x86_64.rpm';
  const download = async more => {
    const folder = temporaryDirectory();
    mkdirSync(`${folder}/rpms`);
    writeFileSync(`${folder}/rpms/${kubelet}`, '');
    const host = hostWith({ site }).answer(
      /^yum /,
      yumTable({ Installing: [['kubelet', '1.20.2', 'site']] }),
    );
    return downloadPackages(host, { ...(await settings({})), ...more }, folder);
  };
  await expect(download({})).rejects.toThrow(/does not check signatures/);
  expect(await download({ yumUnsigned: true })).toEqual([kubelet]);
});

describe('signatures', () => {
  const KUBELET = 'kubelet-1.20.2-0.el7.x86_64.rpm';
  const NO_KEY = 'RSA sha1 ((MD5) PGP) md5 NOT OK (MISSING KEYS: (MD5) PGP#f4a80eb5) ';
  const SITE = { gpgcheck: true, gpgkey: ['https://me:hunter2@mirror.example/key?token=hunter2'] };

  /** Downloads one package of the repository site-7. rpm has these verdicts with the host's keys, and with the repository's. */
  async function download(host: FakeHost, withOwnKeys: string, withImported = withOwnKeys) {
    const folder = temporaryDirectory();
    mkdirSync(`${folder}/rpms`);
    writeFileSync(`${folder}/rpms/${KUBELET}`, '');
    let isImported = false;
    host
      .answer(/^yum /, yumTable({ Installing: [['kubelet', '1.20.2', 'site-7']] }))
      .answer(/^rpm --root \S+ --import /, () => ((isImported = true), ''))
      .answer(/^rpm .*--checksig /, ({ args }) => {
        const verdict = args.includes('--root') && isImported ? withImported : withOwnKeys;
        return `${args.at(-1) ?? ''}: ${verdict}\n`;
      });
    return downloadPackages(host, await settings({}), folder);
  }
  const checking = () => hostWith({ 'site-7': SITE }).answer(/^curl /);

  it.each([
    ['rsa sha1 (md5) pgp md5 OK', NO_KEY],
    ['rsa sha1 md5 OK', NO_KEY],
    [NO_KEY, 'digests signatures OK'],
  ])(
    "are accepted if rpm prints %j with the host's keys, and %j with the repository's",
    async (own, imported) => {
      expect(await download(checking(), own, imported)).toEqual([KUBELET]);
    },
  );

  it.each([
    NO_KEY,
    'sha1 md5 OK',
    'digests OK',
    'digests SIGNATURES NOT OK',
    'rsa sha1 (md5) pgp MD5 NOT OK',
  ])('are refused if rpm prints %j', async verdict => {
    await expect(download(checking(), verdict)).rejects.toThrow(`keys signed ${KUBELET}`);
  });

  it('are skipped only if yum says gpgcheck=0, whatever a file in /etc/yum.repos.d says', async () => {
    const files = { '/etc/yum.repos.d/unused.repo': '[site-7]\ngpgcheck=0\n' };
    expect(await download(hostWith({ 'site-7': { gpgcheck: false } }), NO_KEY)).toEqual([KUBELET]);
    for (const repositories of [{ 'site-7': { gpgcheck: true } }, {}])
      await expect(download(hostWith(repositories, files), NO_KEY)).rejects.toThrow('keys signed');
  });

  it('are not skipped if yum does not tell its configuration', async () => {
    const stderr =
      'Traceback\nyum.Errors.ConfigError: Error accessing file for config http://me:hunter2@a/b\n';
    const host = new FakeHost().answer(asksForRepositories, { code: 1, stderr });
    await expect(download(host, NO_KEY)).rejects.toThrow(/must be signed: .*ConfigError.*\[secret\]@a\/b$/);
  });

  it("keep the password of a key's URL out of arguments and messages", async () => {
    let input = '';
    const host = hostWith({ 'site-7': { ...SITE, proxy: 'http://proxy.example:3128' } }).answer(
      /^curl /,
      command => {
        input = inputOf(command);
        return { code: 22, stderr: 'curl: hunter2' };
      },
    );
    const message = await download(host, NO_KEY).catch(String);
    expect(input).toBe(`url = "${SITE.gpgkey.join()}"\nproxy = "http://proxy.example:3128"\n`);
    expect(message).toContain('mirror.example/key?[secret] cannot be read');
    expect(JSON.stringify([message, host.calls])).not.toContain('hunter2');
  });
});
