import { describe, expect, it, vi } from 'vitest';
import { packages } from '../../source/preflight/packages';
import { BUNDLE, REPOSITORY_FILE } from '../../source/hosts/paths';
import { inputOf, DNF, WANTED, yumResolves, yumTable } from '../support/yum';
import { El7, settingsWith } from '../steps/node/el7';
import { asking, found, levels } from './found';

const settings = await settingsWith();
const URL = 'http://10.0.0.5/el7/$basearch';
const withUrl = await settingsWith({ yumRepository: URL, yumUnsigned: true });
const check = packages(settings);

const whole = yumResolves(WANTED);

describe('packages', () => {
  it.each([
    ['yum 3', whole],
    ['dnf', DNF],
    ['with the kubernetes-cni that a site copied in 2019', DNF.replace('0.8.7-0', '0.7.5-0')],
  ])('passes if yum resolves the entire transaction: %s', async (_, stdout) => {
    expect(await levels(check, asking({ first: { code: 1, stdout } }))).toEqual(['ok']);
  });

  it('names the dependencies that are also installed', async () => {
    const [finding] = await found(check, asking({ first: { code: 1, stdout: DNF } }));
    expect(finding?.message).toContain('also installed: socat');
  });

  it('queries yum for the exact transaction, and changes nothing', async () => {
    const host = asking({ first: { code: 1, stdout: whole } });
    await found(check, host);
    const asked = host.calls.filter(call => call.what.startsWith('yum'));
    expect(asked[0]?.what).toBe(
      `yum --debuglevel=2 --color=never --assumeno --setopt=alwaysprompt=1 --setopt=assumeyes=0 --setopt=autosavets=0 --setopt=skip_broken=0 --disableexcludes=all install ${WANTED.join(' ')}`,
    );
    expect(asked.every(call => call.kind === 'query' && /--assumeno| list available /.test(call.what))).toBe(
      true,
    );
    expect(host.changes).toEqual([]);
  });

  it('does not run yum if everything is installed', async () => {
    const host = new El7({ '/opt/cni/bin/flannel': '' });
    for (const name of ['kubelet', 'kubeadm', 'kubectl']) host.packages.set(name, '1.20.2');
    host.packages.set('bind-utils', '9').set('docker-ce', '20.10.24');
    expect(await levels(check, host)).toEqual(['ok']);
    expect(host.calls.some(call => call.what.startsWith('yum'))).toBe(false);
  });

  it.each([
    [
      'yum 3',
      'No package docker available.\nNo package kubeadm-1.20.2 available.\n',
      yumResolves(['bind-utils']),
    ],
    ['dnf', 'No match for argument: docker\nNo match for argument: kubeadm-1.20.2\n', ''],
  ])('names the missing packages and the available versions: %s', async (_, output, table) => {
    const list = 'Available Packages\nkubeadm.x86_64     1.19.16-0\n                   site\n';
    const kube = yumResolves(WANTED.filter(one => !/docker|kubeadm/.test(one)));
    const first = { code: 1, stdout: output + (table === '' ? '' : kube), stderr: 'Error: Nothing to do\n' };
    const findings = await found(check, asking({ first, list }));
    expect(findings.map(one => one.message)).toEqual([
      'no repository offers docker, kubeadm-1.20.2; available for kubeadm: 1.19.16',
    ]);
    expect(findings[0]?.fix).toContain('docker-ce');
  });

  it('finds a package that was added after yum cached the metadata', async () => {
    const host = asking({ first: { code: 1, stdout: 'No package kubelet-1.20.2 available.\n' } });
    host.answer(/clean metadata$/, () => (host.answer(/ --assumeno /, { code: 1, stdout: whole }), {}));
    expect(await levels(check, host)).toEqual(['ok']);
  });

  it("deletes a bundle's cached metadata, because yum would keep it if it is newer", async () => {
    const host = asking({ first: { code: 1, stdout: 'No package kubelet-1.20.2 available.\n' } });
    host.put(REPOSITORY_FILE, `baseurl=file://${BUNDLE}/rpms\n`);
    host.answer(
      /--enablerepo=kube-el7-install clean metadata$/,
      () => (host.answer(/ --assumeno /, { code: 1, stdout: whole }), {}),
    );
    expect(await levels(check, host)).toEqual(['ok']);
  });

  it('is fatal if yum resolves a version other than the wanted one', async () => {
    const stdout = yumResolves(WANTED.map(one => one.replace('kubelet-1.20.2', 'kubelet-1.20.1')));
    const [finding] = await found(check, asking({ first: { code: 1, stdout } }));
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.message).toContain('no repository offers kubelet-1.20.2');
  });

  it('warns about the excludes that the installation ignores', async () => {
    const withExcludes = {
      code: 1,
      stdout: `No package docker available.\n${yumResolves(WANTED.filter(one => one !== 'docker'))}`,
    };
    const findings = await found(check, asking({ first: { code: 1, stdout: whole }, withExcludes }));
    expect(findings.map(one => one.level)).toEqual(['ok', 'warning']);
    expect(findings[1]?.message).toContain('excludes docker; the installation ignores excludes');
  });

  it('reports a yum plugin that hides a package', async () => {
    const first = { code: 1, stdout: 'No package kubelet-1.20.2 available.\n' };
    const [finding] = await found(check, asking({ first, withoutPlugins: { code: 1, stdout: whole } }));
    expect(finding?.message).toContain('versionlock');
  });

  it('warns about packages that yum would remove', async () => {
    const rows = WANTED.map(one => [one.replace(/-\d.*$/, ''), one.replace(/^.*-(?=\d)/, '')] as const);
    const stdout = yumTable({
      Installing: [...rows.slice(0, 2), 'podman-docker', ...rows.slice(2)],
      'Removing for dependencies': [['buildah', '1.11', '@extras']],
    });
    const findings = await found(check, asking({ first: { code: 1, stdout } }));
    expect(findings[1]).toMatchObject({ level: 'warning' });
    expect(findings[1]?.message).toContain('yum will remove buildah, podman-docker');
  });

  it.each([
    [
      'a dependency, yum 3',
      'Error: Package: kubelet-1.20.2-0.x86_64 (site)\n           Requires: kubernetes-cni >= 1.2.0\n           Available: kubernetes-cni-0.8.7-0.x86_64 (site)\n               kubernetes-cni = 0.8.7-0\n You could try using --skip-broken to work around the problem\n',
      'kubelet-1.20.2-0.x86_64 requires kubernetes-cni >= 1.2.0, but available is kubernetes-cni-0.8.7-0.x86_64',
      /^Add what is missing/,
    ],
    [
      'a dependency, dnf',
      "Error: \n Problem: conflicting requests\n  - nothing provides conntrack needed by kubelet-1.20.2-0.x86_64 from site\n(try to add '--skip-broken' to skip uninstallable packages)\n",
      'kubelet-1.20.2-0.x86_64 requires conntrack, but no enabled repository has it',
      /^Add what is missing/,
    ],
    [
      'a conflict',
      'Error: docker-ce conflicts with 2:docker-1.13.1-210.git7d71120.el7.centos.x86_64\n You could try using --skip-broken to work around the problem\n',
      'docker-ce conflicts with docker-1.13.1-210.git7d71120.el7.centos.x86_64',
      /^Remove whichever/,
    ],
    [
      'no answer, yum 3',
      'Loaded plugins: fastestmirror\n\n\n One of the configured repositories failed (Unknown),\nCannot find a valid baseurl for repo: base/7/x86_64\n',
      'Cannot find a valid baseurl for repo: base/7/x86_64',
      /^CentOS 7 has no mirrors/,
    ],
    [
      'no answer, dnf',
      "Errors during downloading metadata for repository 'x':\n  - Curl error (7)\nError: Failed to download metadata for repo 'x'\n",
      "Failed to download metadata for repo 'x'",
      /^Fix or disable/,
    ],
    [
      'releasever',
      'http://mirror/7Server/repodata/repomd.xml: [Errno 14] HTTP Error 404 - Not Found\nTrying other mirror.\n',
      'http://mirror/7Server/repodata/repomd.xml: [Errno 14] HTTP Error 404 - Not Found',
      /echo 7 >/,
    ],
    [
      'the database of rpm',
      'error: rpmdb: BDB0113 Thread/process 4711/140 failed: BDB1507 Thread died in Berkeley DB library\nerror: cannot open Packages database in /var/lib/rpm\nError: rpmdb open failed\n',
      'rpmdb open failed',
      /rpm --rebuilddb/,
    ],
    [
      'packages of an interrupted yum',
      "** Found 3 pre-existing rpmdb problem(s), 'yum check' output follows:\nkubelet-1.20.2-0.x86_64 is a duplicate with kubelet-1.19.0-0.x86_64\nNothing to do\n",
      'kubelet-1.20.2-0.x86_64 is a duplicate with kubelet-1.19.0-0.x86_64',
      /cleandupes/,
    ],
    [
      'another Python',
      'There was a problem importing one of the Python modules\nrequired to run yum.\n\n   No module named yum\n',
      'No module named yum',
      /python2/,
    ],
    [
      'the mirrors of CentOS 7, which are gone',
      'Could not retrieve mirrorlist http://mirrorlist.centos.org/?release=7 error was\n14: curl#6 - "Could not resolve host: mirrorlist.centos.org"\nCannot find a valid baseurl for repo: base/7/x86_64\n',
      'Cannot find a valid baseurl for repo: base/7/x86_64',
      /CentOS' vault/,
    ],
    [
      "a mirror with the site's own CA",
      'https://mirror.example/el7/repodata/repomd.xml: [Errno 14] curl#60 - "Peer\'s Certificate issuer is not recognized."\nTrying other mirror.\nIt was impossible to connect to the CentOS servers.\n',
      "Peer's Certificate issuer is not recognized.",
      /ca-trust\/source\/anchors/,
    ],
    ['a wrong clock', 'x: [Errno 14] curl#60 - "Peer\'s Certificate has expired."\n', 'has expired', /clock/],
    [
      'a subscription that has ended',
      'https://cdn.redhat.com/content/dist/rhel/server/7/7.9/x86_64/os/repodata/repomd.xml: [Errno 14] HTTPS Error 403 - Forbidden\n',
      '403 - Forbidden',
      /subscription-manager refresh/,
    ],
    [
      'a full disk',
      '  File "/usr/bin/yum", line 29, in <module>\nIOError: [Errno 28] No space left on device\n',
      'No space left on device',
      /Free space/,
    ],
    [
      'no key on a new host',
      'However, you do not have any GPG public keys installed.\n\nProblem repository: dvd\n',
      'repository dvd must be verified',
      /gpgkey=/,
    ],
    [
      'an unknown message, after a wait for the lock',
      'Existing lock /var/run/yum.pid: another copy is running as pid 7.\nAnother app is currently holding the yum lock; waiting for it to exit...\nOutside the maintenance window\n',
      ': Outside the maintenance window',
      /^Fix or disable/,
    ],
    [
      'a protected package',
      'Error: Trying to remove "systemd", which is protected\n',
      'Trying to remove "systemd", which is protected',
      /protected/,
    ],
  ])('explains why yum cannot resolve the transaction: %s', async (_, stderr, message, fix) => {
    const findings = await found(check, asking({ first: { code: 1, stdout: '', stderr } }));
    expect(findings.map(one => one.level)).toEqual(['fatal']);
    expect(findings[0]?.message).toContain(message);
    expect(findings[0]?.message).not.toMatch(/skip-broken|Loaded plugins/);
    expect(findings[0]?.fix).toMatch(fix);
  });

  it('passes if the yum of a killed run installs the packages while this one waits for the lock', async () => {
    const host = new El7({ '/opt/cni/bin/flannel': '' }).answer(/^yum /, () => {
      for (const name of ['kubelet', 'kubeadm', 'kubectl']) host.packages.set(name, '1.20.2');
      host.packages.set('bind-utils', '9').set('docker-ce', '20.10.24');
      return 'Package kubelet-1.20.2-0.x86_64 already installed and latest version\nNothing to do\n';
    });
    expect(await found(check, host)).toEqual([{ level: 'ok', message: 'all packages are installed' }]);
  });

  it('reports a yum lock held by another process, and a repository that times out', async () => {
    const held = 'Another app is currently holding the yum lock; waiting for it to exit...\n';
    const [first] = await found(check, asking({ first: { code: 124, stdout: held } }));
    expect(first?.message).toContain('another yum is running');
    const [second] = await found(check, asking({ first: { code: 124 } }));
    expect(second?.message).toContain('did not answer within 180 s');
  });

  it('gives yum a temporary copy of a repository file that is not written yet', async () => {
    const host = asking({ first: { code: 1, stdout: whole } });
    const query = vi.spyOn(host, 'query');
    await found(packages(withUrl), host);
    const [asked] = host.calls.filter(call => call.what.includes('--assumeno'));
    expect(asked?.what).toMatch(/^bash -c [^]*mktemp -d \/run\/[^]*trap 'rm -rf "\$d"' EXIT/);
    // An operator may have added a password to the file.
    expect(asked?.what).not.toContain(URL);
    expect(query.mock.calls.map(([command]) => inputOf(command)).join('')).toContain(`baseurl=${URL}\n`);
  });

  it('uses no temporary copy once the repository file is up to date', async () => {
    const path = '/etc/yum.repos.d/kube-el7-install.repo';
    const host = asking({ first: { code: 1, stdout: whole } });
    const query = vi.spyOn(host, 'query');
    await found(packages(withUrl), host);
    const asked = query.mock.calls.map(([command]) => inputOf(command)).join('');
    const [text = ''] = /# Written by kube-el7-install from[^]*?metadata_expire=60\n/.exec(asked) ?? [];
    host.put(path, text).calls.length = 0;
    await found(packages(withUrl), host);
    expect(host.calls.some(call => call.what.startsWith('bash'))).toBe(false);
    host.put(path, text.replace('10.0.0.5', '10.0.0.6')).calls.length = 0;
    await found(packages(withUrl), host);
    expect(host.calls.some(call => call.what.startsWith('bash'))).toBe(true);
  });

  it('reports a reposdir that does not include the repository file', async () => {
    const host = asking({ first: { code: 1, stdout: whole } }).put(
      '/etc/yum.conf',
      '[main]\nreposdir: /etc/yum/site\n',
    );
    const [finding] = await found(packages(withUrl), host);
    expect(finding?.message).toContain('reposdir=/etc/yum/site');
    expect((await levels(check, host))[0]).toBe('ok');
  });
});
