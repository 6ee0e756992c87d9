import { describe, expect, it } from 'vitest';
import { HOST_VARIABLES } from '../../source/hosts/paths';
import { packages } from '../../source/preflight/packages';
import { WANTED, yumResolves } from '../support/yum';
import { El7, settingsWith } from '../steps/node/el7';
import { asking, found, levels } from './found';

const URL = 'http://10.0.0.5/el7/$basearch';
const withUrl = await settingsWith({ yumRepository: URL });
const check = packages(await settingsWith());
const whole = yumResolves(WANTED);

describe('signatures', () => {
  const host = (repository: string, main = '') =>
    asking({ first: { code: 1, stdout: whole } })
      .put('/etc/yum.conf', `[main]\n${main}\n`)
      .put('/etc/yum.repos.d/site.repo', `[site]\n${repository}\n`);

  it.each(['gpgcheck=1\ngpgkey=http://me:hunter2@mirror/key', 'baseurl=http://mirror/el7?token=hunter2'])(
    'shows no password of %j',
    async repository => {
      const shown = JSON.stringify(await found(check, host(repository)));
      expect(shown).toContain('[secret]');
      expect(shown).not.toContain('hunter2');
    },
  );

  it.each([
    ['http and no check', 'baseurl=http://mirror/el7\ngpgcheck=0', '', 'fatal'],
    ['http and no word of a check', 'baseurl: http://mirror/el7', '', 'fatal'],
    ['a second address', 'baseurl=https://mirror/el7\n    http://other/el7', '', 'fatal'],
    ['options in capitals', 'BaseURL=http://mirror/el7\nGPGCheck=0', 'gpgcheck=1', 'fatal'],
    ['a list of mirrors', 'mirrorlist=http://mirror/list', 'gpgcheck=no', 'fatal'],
    ['https', 'baseurl=https://mirror/el7\ngpgcheck=0', '', undefined],
    ['https with any certificate', 'baseurl=https://mirror/el7\nsslverify=0', '', 'fatal'],
    ['https with any certificate by default', 'baseurl=https://mirror/el7', 'sslverify=False', 'fatal'],
    ['a file', 'baseurl=file:///srv/el7\ngpgcheck=0', '', undefined],
    ['checked', 'baseurl=http://mirror/el7\ngpgcheck=1\ngpgkey=https://mirror/key', '', undefined],
    [
      'checked by default',
      'baseurl=http://mirror/el7\ngpgkey=https://mirror/key',
      'gpgcheck=True',
      undefined,
    ],
    [
      'a key that anybody can replace',
      'baseurl=http://mirror/el7\ngpgcheck=1\ngpgkey=http://mirror/key',
      '',
      'fatal',
    ],
    ['no key', 'baseurl=http://mirror/el7\ngpgcheck=1', '', 'fatal'],
    [
      'a key that is not there',
      'baseurl=http://mirror/el7\ngpgcheck=1\ngpgkey=file:///etc/pki/key',
      '',
      'fatal',
    ],
  ])('%s', async (_, repository, main, level) => {
    const findings = await found(check, host(repository, main));
    expect(findings.slice(1).map(one => one.level)).toEqual(level === undefined ? [] : [level]);
  });

  it('need no gpgkey if rpm already has a key', async () => {
    const known = host('baseurl=http://mirror/el7\ngpgcheck=1').answer('rpm -q gpg-pubkey', 'gpg-pubkey-1\n');
    expect(await levels(check, known)).toEqual(['ok']);
    // That key may be the distribution's.
    known.put('/etc/yum.repos.d/site.repo', '[site]\ngpgcheck=1\ngpgkey=file:///etc/pki/mistyped\n');
    expect(await levels(check, known)).toEqual(['ok', 'warning']);
  });

  const UNSIGNED = 'baseurl=http://mirror/el7\ngpgcheck=0';

  it.each([
    [true, '', ['ok']],
    [undefined, 'YUM_REPOSITORY_UNSIGNED=yes\n', ['ok']],
    [undefined, 'YUM_REPOSITORY_UNSIGNED=no\n', ['ok', 'fatal']],
    [false, 'YUM_REPOSITORY_UNSIGNED=yes\n', ['ok', 'fatal']],
  ])(
    'may be absent with the setting %s, on a host that has stored %j',
    async (yumUnsigned, stored, expected) => {
      const meant = packages(await settingsWith({ yumUnsigned }));
      expect(await levels(meant, host(UNSIGNED).put(HOST_VARIABLES, stored))).toEqual(expected);
    },
  );

  it('are checked in the reposdir of yum.conf', async () => {
    const elsewhere = host('', 'reposdir=/srv/repos/').put('/srv/repos/site.repo', `[site]\n${UNSIGNED}\n`);
    expect(await levels(check, elsewhere)).toEqual(['ok', 'fatal']);
  });

  it('are needed for a repository that the run adds, even if no package comes from it', async () => {
    expect(await levels(packages(withUrl), host('baseurl=https://mirror/el7'))).toEqual(['fatal']);
  });

  it('are also checked for the repository that is not written yet', async () => {
    const stdout = whole.replaceAll(/\bsite\b/g, 'kube-el7-install');
    const findings = await found(packages(withUrl), asking({ first: { code: 1, stdout } }));
    expect(findings[0]).toMatchObject({ level: 'fatal' });
    expect(findings[0]?.fix).toContain('YUM_REPOSITORY_GPGKEY');
    const signed = await settingsWith({ yumRepository: URL, yumGpgKey: 'https://10.0.0.5/key' });
    expect(await levels(packages(signed), asking({ first: { code: 1, stdout } }))).toEqual(['ok']);
  });
});

/** With repo_gpgcheck=1 in [main], which all repositories inherit, yum 3 checks the signature of repomd.xml (yum: config.py, RepoConf; yumRepo.py, _checkRepoXML). */
describe('signed metadata', () => {
  const saying = (output: string): El7 =>
    new El7()
      .answer(/ --assumeno /, ({ args }) =>
        args.includes('--setopt=*.repo_gpgcheck=0')
          ? { code: 1, stdout: whole }
          : { code: 1, stderr: `http://r/repodata/repomd.xml: [Errno -1] ${output}` },
      )
      .answer(/ list available /);

  it('is fatal if yum requires a signature that the repository lacks', async () => {
    const output = 'Error finding signature for repomd.xml for r: failure: repodata/repomd.xml.asc from r';
    const [finding] = await found(check, saying(output));
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.fix).toContain('repo_gpgcheck=0');
  });

  it("is accepted if its key is not imported yet, and yum's own cache is not used", async () => {
    const output = 'Gpg Keys not imported, cannot verify repomd.xml for repo r';
    const host = saying(output);
    expect(await levels(check, host)).toEqual(['ok']);
    // The installation would trust what is in yum's own cache.
    const commands = host.calls.map(({ what }) => what);
    const unverified = commands.filter(command => command.includes('repo_gpgcheck=0'));
    expect(unverified.map(command => command.includes('--setopt=cachedir='))).toEqual([true, true]);
    expect(commands.filter(command => command.includes(' -C '))).toEqual([]);
  });
});
