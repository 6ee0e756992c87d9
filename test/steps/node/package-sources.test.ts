import { describe, expect, it } from 'vitest';
import { versionsAtSite } from '../../../source/preflight/offer';
import { packages } from '../../../source/preflight/packages';
import { packageSources, removeSource } from '../../../source/steps/node/package-sources';
import {
  neededPackages,
  packageName,
  packages as installPackages,
} from '../../../source/steps/node/packages';
import { hasMoved, yumRepository } from '../../../source/steps/node/yum-repository';
import { BUILT_PACKAGES, BUNDLE, REPOSITORY_FILE } from '../../../source/hosts/paths';
import { repositoryFiles } from '../../../source/packages/official-binaries';
import { repositoryFlags } from '../../../source/packages/yum';
import { masterRepositories } from '../../../source/packages/master-repositories';
import { deadRepositoryFlags, FROM_MASTER } from '../../../source/packages/sources';
import { listIn, readYumConfiguration } from '../../../source/packages/yum-configuration';
import { factsFor } from '../../../source/versions/table';
import { load } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { inputOf, yumResolves } from '../../support/yum';
import { found } from '../../preflight/found';
import { El7, planOf, settingsWith } from './el7';

const REPOS = '/etc/yum.repos.d';
const STOCK = ['os', 'updates', 'extras']
  .map(name => `[${name}]\nmirrorlist=http://mirrorlist.centos.org/?release=$releasever&repo=${name}\n`)
  .concat('[centosplus]\nmirrorlist=http://mirrorlist.centos.org/?repo=centosplus\nenabled=0\n')
  .join('\n');
const KUBERNETES = /^(kube|cri-tools)/;

/** A host whose own repositories have the packages that match, and whose yum fails while it uses a dead mirror. */
function hostWith(own, files = {}, id = 'centos') {
  const host = new El7({ '/etc/os-release': `ID="${id}"\n`, ...files });
  return host.answer(/ --assumeno /, async ({ args, input }) => {
    const written = (await host.list(REPOS)).map(name => host.text(`${REPOS}/${name}`));
    const sources = [...written, inputOf({ input }), ...args].join('\n');
    if (sources.includes('mirrorlist.centos.org') && !args.includes('--disablerepo=os,updates,extras'))
      return { code: 1, stderr: 'Cannot find a valid baseurl for repo: base/7/x86_64\n' };
    const source = name =>
      KUBERNETES.test(name)
        ? /pkgs\.k8s\.io|baseurl=file:/
        : name === 'containerd.io'
          ? /download\.docker\.com/
          : /vault\.centos\.org/;
    const asked = args.slice(args.indexOf('install') + 1);
    const absent = asked.filter(one => !own.test(one) && !source(packageName(one)).test(sources));
    const table = yumResolves(asked.filter(one => !absent.includes(one)));
    return { code: 1, stdout: absent.map(one => `No package ${one} available.\n`).join('') + table };
  });
}

const NOTHING = /^$/;
const stock = () => hostWith(NOTHING, { [`${REPOS}/CentOS-Base.repo`]: STOCK });
const mirrored = (own, id) => hostWith(own, { [`${REPOS}/site.repo`]: '[site]\nbaseurl=https://m/\n' }, id);
const builder = async version =>
  new Map(repositoryFiles(version).map(({ name }) => [name, Buffer.from(`built ${name}`)]));

async function publicAt(kubeVersion, more = {}) {
  const facts = factsFor(kubeVersion);
  const runtime = facts.dockershim ? 'docker' : 'containerd';
  return settingsWith({ kubeVersion, facts, runtime, packageSources: 'public', ...more });
}

async function added(host, settings) {
  await apply(packageSources(settings, { builder }), host);
  return (await host.list(REPOS)).flatMap(name => /^kube-el7-install-(.*)\.repo$/.exec(name)?.[1] ?? []);
}

describe("a master's repositories", () => {
  const DEAD = '[kubernetes]\nbaseurl=https://packages.cloud.google.com/yum/repos/kubernetes-el7-x86_64\n';
  const master = new El7({
    [`${REPOS}/all.repo`]: `${DEAD}[site]\nbaseurl=https://m/\n[dvd]\nbaseurl=file:///mnt\n[off]\nbaseurl=https://off/\nenabled=0\n`,
    [`${REPOS}/k8s.repo`]: '[k8s]\nbaseurl=https://me:canary@pkgs.k8s.io/\ngpgkey=file:///etc/k8s.key\n',
    '/etc/k8s.key': 'a key',
  });
  const ofKubeadm = async (more = {}) =>
    settingsWith({ masterRepositories: await masterRepositories(master), ...more });

  it('are not added to a host whose own have all packages', async () => {
    expect(await apply(packageSources(await ofKubeadm()), mirrored(/./))).toEqual([]);
  });

  it('are not added for a dead one, which is only left out', async () => {
    const host = mirrored(/./).put(`${REPOS}/kubernetes.repo`, DEAD);
    await apply(packageSources(await ofKubeadm()), host);
    expect(host.text(FROM_MASTER)).not.toContain('baseurl');
    expect(await repositoryFlags(host)).toEqual(['--disablerepo=kubernetes']);
  });

  it('give the missing packages before a public source does, without those that are dead or only its own', async () => {
    const host = mirrored(/^(?!kube)/).put(`${REPOS}/kubernetes.repo`, DEAD);
    expect(await added(host, await ofKubeadm({ packageSources: 'public' }))).toEqual([]);
    expect(host.text(FROM_MASTER).match(/^\[.*/gm)).toEqual(['[master-k8s]']);
    expect([(await host.stat(FROM_MASTER)).mode, host.text('/etc/k8s.key')]).toEqual([0o600, 'a key']);
    expect(await repositoryFlags(host)).toEqual(['--disablerepo=kubernetes']);
  });

  it('are followed by a public source for what they lack, too', async () => {
    const host = mirrored(/^(?!kube)/);
    const masters = await masterRepositories(new El7({ [`${REPOS}/all.repo`]: DEAD }));
    expect(await added(host, await publicAt('1.20.2', { masterRepositories: masters }))).toEqual(['1.20.2']);
    expect(host.text(FROM_MASTER)).toBeUndefined();
  });
});

describe('on EL8 and EL9', () => {
  const later = (version, own = /^(?!kube|cri-|containerd)/, id = 'rocky') =>
    mirrored(own).put(
      '/etc/os-release',
      `ID="${id}"\nID_LIKE="rhel centos fedora"\nVERSION_ID="${version}"\n`,
    );

  it.each([
    ['8.10', ['iptables', 'iptables-ebtables']],
    ['9.4', ['iptables-nft']],
  ])('a minimal %s gets its own packages, tar, and containerd before 2', async (version, names) => {
    const host = later(version);
    await host.remove('/usr/sbin/ebtables');
    host.packages.delete('iptables');
    const settings = await publicAt('1.29.4');
    const needed = await neededPackages(host, settings);
    expect(needed.filter(name => /tables|^tar|containerd/.test(name))).toEqual([
      ...names,
      ...['tar', 'containerd.io-1.*'],
    ]);
    expect(await neededPackages(host, settings, false)).not.toContain('containerd.io-1.*');
  });

  it.each(['8', '9'])("containerd comes from Docker's repository for EL%s", async version => {
    const host = later(version);
    expect(await added(host, await publicAt('1.29.4'))).toEqual(['1.29', 'containerd']);
    expect(host.text(`${REPOS}/kube-el7-install-containerd.repo`).split('\n')).toEqual(
      expect.arrayContaining([
        `baseurl=https://download.docker.com/linux/rhel/${version}/x86_64/stable`,
        'gpgkey=https://download.docker.com/linux/rhel/gpg',
        'includepkgs=containerd.io-1.*',
      ]),
    );
  });

  it("CentOS Stream does not get CentOS 7's vault", async () => {
    expect(await added(later('9', NOTHING, 'centos'), await publicAt('1.29.4'))).not.toContain('vault');
  });

  it("only a master of the host's generation gives its repositories", async () => {
    const given = async master => {
      const host = later('9.4');
      master.put(`${REPOS}/k8s.repo`, '[k8s]\nbaseurl=https://pkgs.k8s.io/\n');
      await added(host, await settingsWith({ masterRepositories: await masterRepositories(master) }));
      return host.text(FROM_MASTER);
    };
    expect(await given(new El7())).toBeUndefined();
    expect(await given(later('9.2'))).toContain('[master-k8s]');
  });

  it("yum's configuration is that of dnf", async () => {
    const host = later('9').put('/etc/yum.conf', '[main]\nproxy=http://old\n');
    host.put('/etc/dnf/dnf.conf', '[main]\nproxy=http://new\n');
    expect((await readYumConfiguration(host)).get('main').get('proxy')).toBe('http://new');
  });

  it("a host takes its own system's repository in a bundle", async () => {
    const [host, url] = [later('8.10'), `file://${BUNDLE}/rpms`];
    const settings = await settingsWith({ yumRepository: url });
    await apply([yumRepository(settings, url)], host);
    expect(host.text(REPOSITORY_FILE)).toMatch(/^baseurl=\S+\/rpms-el8$[^]*^module_hotfixes=1$/m);
    expect(await hasMoved(host, settings)).toBe(false);
    expect(await repositoryFlags(host)).toContain('--disablerepo=*');
  });

  it('YUM_REPOSITORY leaves $releasever to each host', async () => {
    const loaded = await load({ text: "DOCKER_REGISTRY=r:5000\nYUM_REPOSITORY='https://m/el$releasever'\n" });
    expect(loaded.settings.yumRepository).toBe('https://m/el$releasever');
  });
});

describe('public sources', () => {
  it.each([
    ['a stock CentOS', '1.20.2', stock, ['1.20.2', 'vault']],
    ['a stock CentOS', '1.29.4', stock, ['1.29', 'containerd', 'vault']],
    ['a mirror of CentOS', '1.23.17', () => mirrored(/^(?!kube|cri-|containerd)/), ['1.23.17']],
    ['a mirror of CentOS', '1.24.0', () => mirrored(/^(?!kube|cri-|containerd)/), ['1.24', 'containerd']],
    ['a mirror without extras', '1.29.4', () => mirrored(/^(?!container)/), ['containerd', 'vault']],
    ["a site's own containerd.io", '1.29.4', () => mirrored(/^(?!container-selinux)/), []],
    ['a site with everything', '1.20.2', () => mirrored(/./), []],
    ['RHEL without extras', '1.20.2', () => mirrored(/^(?!kube|docker)/, 'rhel'), ['1.20.2']],
  ])('adds to %s what it lacks for %s', async (_, version, host, sources) => {
    expect(await added(host(), await publicAt(version))).toEqual(sources);
  });

  it("checks signatures, and leaves the operator's files as they are", async () => {
    const host = stock();
    for (const name of await added(host, await publicAt('1.29.4'))) {
      const text = host.text(`${REPOS}/kube-el7-install-${name}.repo`);
      expect(text.match(/^gpgcheck=1\ngpgkey=(https|file):/gm)).toHaveLength(text.match(/^\[/gm).length);
    }
    expect(host.text(`${REPOS}/CentOS-Base.repo`)).toBe(STOCK);
    expect(await repositoryFlags(host)).toEqual(['--disablerepo=os,updates,extras']);
  });

  it('names several mirrors of the vault, in a fixed order', async () => {
    const host = stock();
    await added(host, await publicAt('1.29.4'));
    const extras = (await readYumConfiguration(host)).get('kube-el7-install-vault-extras');
    expect(listIn(extras, 'baseurl')).toEqual(
      ['vault.centos.org', 'archive.kernel.org/centos-vault', 'linuxsoft.cern.ch/centos-vault'].map(
        mirror => `https://${mirror}/7.9.2009/extras/x86_64/`,
      ),
    );
    expect(extras.get('failovermethod')).toBe('priority');
  });

  it.each([
    ['mirrorlist=http://mirrorlist.centos.org?arch=$basearch&repo=sclo-rh', true],
    ['baseurl=HTTP://Mirror.CentOS.org.:80/centos/7/os', true],
    ['baseurl=ftp://me@mirror.centos.org', true],
    ['baseurl=https://packages.cloud.google.com:443//yum/repos/kubernetes-el7-x86_64', true],
    ['baseurl=http://yum.kubernetes.io/repos/kubernetes-el7-x86_64', true],
    ['baseurl=http://download.fedoraproject.org/pub/epel/7/$basearch', true],
    ['baseurl=https://packages.cloud.google.com/yum/repos/cloud-sdk-el7-x86_64', false],
    ['baseurl=http://cache.example/http://mirror.centos.org/centos', false],
    ['baseurl=http://mirror.centos.org/centos\nmetalink=https://site.example/list', false],
  ])('knows a dead repository by its host: %j, %s', async (options, isDead) => {
    const host = new El7({ [`${REPOS}/a.repo`]: `[a]\n${options}\n` });
    expect(deadRepositoryFlags(await readYumConfiguration(host))).toEqual(isDead ? ['--disablerepo=a'] : []);
  });

  it('writes the built packages before the file that names them, and only once', async () => {
    const [host, settings] = [stock(), await publicAt('1.20.2')];
    await added(host, settings);
    expect(host.changes.map(({ what }) => what).slice(-2)).toEqual([
      `${BUILT_PACKAGES}/1.20.2/repodata/repomd.xml`,
      `${REPOS}/kube-el7-install-1.20.2.repo`,
    ]);
    expect(host.text(`${BUILT_PACKAGES}/1.20.2/kubelet-1.20.2-0.x86_64.rpm`)).toContain('built kubelet');
    expect(await apply(packageSources(settings, { builder }), host)).toEqual([]);
  });

  it('has no step for a site, or with a bundle, and leaves out no repository there', async () => {
    expect(packageSources(await settingsWith())).toEqual([]);
    expect(packageSources(await publicAt('1.20.2', { yumRepository: `file://${BUNDLE}/rpms` }))).toEqual([]);
    expect(await repositoryFlags(stock())).toEqual([]);
  });

  it("removes the source of a reverted upgrade, and keeps the earlier version's", async () => {
    const [host, before] = [stock(), await publicAt('1.20.2')];
    await added(host, before);
    const files = host.modes();
    host.answer(/ --assumeno /, { code: 1, stdout: 'No package kubeadm-1.21.14 available.\n' });
    expect(await added(host, await publicAt('1.21.14'))).toEqual(['1.20.2', '1.21.14', 'vault']);
    await apply(removeSource(before, '1.21.14'), host);
    expect(host.modes()).toEqual(files);
    expect(removeSource(await publicAt('1.29.4'), '1.29.15')).toEqual([]);
  });

  it("lists a site's own versions beside dead mirrors, before a run has added a source", async () => {
    const host = stock().answer(/ list kubelet$/, ({ args }) =>
      args.includes('--disablerepo=os,updates,extras')
        ? { stdout: 'kubelet.x86_64  1.30.3-0  site\n' }
        : { code: 1, stderr: 'Cannot find a valid baseurl for repo: base/7/x86_64' },
    );
    expect(await versionsAtSite(host, await publicAt('1.29.4'))).toContain('1.30.3');
  });

  it('offers the last release of the installed version, if no repository has that version', async () => {
    const host = stock().answer(/ list kubelet$/, 'kubelet.x86_64  1.26.3-0  @kubernetes\n');
    expect(await versionsAtSite(host, await publicAt('1.26.3'))).toContain('1.26.15');
  });

  it('leaves out a dead repository, also if the others have all packages', async () => {
    const google =
      '[kubernetes]\nbaseurl=https://packages.cloud.google.com/yum/repos/kubernetes-el7-x86_64\n';
    const host = mirrored(/./).put(`${REPOS}/kubernetes.repo`, google);
    expect(await added(host, await publicAt('1.29.4'))).toEqual(['remaining']);
    expect(await repositoryFlags(host)).toEqual(['--disablerepo=kubernetes']);
  });

  it('offers the last release of each minor version, unless yum lists that minor version', async () => {
    const host = stock().answer(
      / list kubelet$/,
      'kubelet.x86_64  1.29.4-150500.2.1  kube-el7-install-1.29\n',
    );
    const offered = await versionsAtSite(host, await publicAt('1.20.2'));
    expect(offered.filter(one => /^1\.(20|29|30)\./.test(one))).toEqual([
      '1.30.14',
      '1.29.4',
      '1.20.15',
      '1.20.2',
    ]);
  });
});

describe('the check of packages', () => {
  it('resolves the transaction with the sources that the run will add', async () => {
    const host = stock()
      .put('/etc/pki/rpm-gpg/RPM-GPG-KEY-CentOS-7', 'key')
      .answer(/ list available /);
    const findings = await found(packages(await publicAt('1.29.4')), host);
    expect(findings.map(({ level }) => level)).toEqual(['ok', 'ok']);
    expect(findings[0].message).toBe(
      "missing packages will come from CentOS' vault, download.docker.com and pkgs.k8s.io (1.29)",
    );
  });

  it.each([
    ['dead mirrors', stock],
    ['missing packages', () => mirrored(/^(?!kube)/)],
  ])('gives a site one message for %s, with the way out', async (_, host) => {
    const findings = await found(packages(await settingsWith()), host().answer(/ list available /));
    expect(findings).toEqual([
      expect.objectContaining({ level: 'fatal', fix: expect.stringContaining('--external') }),
    ]);
  });
});

describe("the site's repository", () => {
  it('is only for root, also if an earlier run has written it', async () => {
    const [host, url] = [new El7(), 'https://m/Ab12Cd34/el7'];
    const step = yumRepository(await settingsWith({ yumRepository: url }), url);
    await apply([step], host);
    expect(await host.stat(REPOSITORY_FILE)).toMatchObject({ mode: 0o600 });
    host.put(REPOSITORY_FILE, host.text(REPOSITORY_FILE), 0o644);
    expect(await planOf(step, host)).toMatchObject([{ mode: 0o600 }]);
    const [first] = await planOf(installPackages(await settingsWith()), host);
    expect(first).toMatchObject({ command: { file: 'chmod', args: ['600', REPOSITORY_FILE] } });
  });

  it("deletes yum's metadata of another URL before it writes the new one", async () => {
    const host = new El7();
    const at = async url => apply([yumRepository(await settingsWith({ yumRepository: url }), url)], host);
    await at('https://m/1.29');
    await at('https://m/1.30');
    expect(host.changes.map(({ what }) => what)).toEqual([
      REPOSITORY_FILE,
      'yum --disablerepo=* --enablerepo=kube-el7-install clean metadata',
      REPOSITORY_FILE,
    ]);
  });
});
