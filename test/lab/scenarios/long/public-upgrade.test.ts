import { beforeAll, describe, expect, test } from 'vitest';
import { compareVersions } from '../../../../source/versions/table';
import { kubernetesVersion } from '../../artifacts/recipes';
import { RELEASES, wantedReleases } from '../../artifacts/releases';
import { Lab, until } from '../../lab';
import type { LabHost } from '../../lab';
import { versionsOf } from '../in-use';
import { addedRepositories, expectSigned, getNodeAndTarball, operatorsFiles, stockHosts } from '../new-user';
import { kubectl } from '../support';

const [from = '', to] = wantedReleases().filter(version => compareVersions(version, '1.24.0') >= 0);

const repositoryOf = (version: string): string =>
  `baseurl=https://pkgs.k8s.io/core:/stable:/v${version.replace(/\.\d+$/, '')}/rpm/`;

/** A stock host with Node.js and the tarball, and a function that runs the installer there with npx. */
async function withNpx(face: 'internet' | 'internet-by-proxy') {
  const lab = await Lab.open(undefined, console.log);
  await stockHosts(lab, ['master1'], face);
  const host = lab.host('master1');
  const tarball = await getNodeAndTarball(host);
  const npx = async (words: string): Promise<void> => {
    const command = `npx --yes ./${tarball} ${words} --yes`;
    console.log(`# ${command}\n${await host.succeed(command, { timeoutMs: 900_000 })}`);
  };
  return { host, npx, before: await operatorsFiles(host) };
}

describe.skipIf(to === undefined)(`a stock host, and two minor versions from 1.24 on in ${RELEASES}`, () => {
  let master: Awaited<ReturnType<typeof withNpx>>;

  async function expectRunning(host: LabHost, version: string): Promise<void> {
    // The API of a single master can be unavailable for a moment after its kubelet is upgraded.
    await until(`master1 to be Ready with ${version}`, 180_000, async () => {
      await kubectl(host, 'wait --for=condition=Ready --timeout=10s node/master1');
      expect(await versionsOf(host)).toEqual([`v${version}`]);
    });
    for (const name of ['kubelet', 'kubeadm', 'kubectl']) await expectSigned(host, name, 'kubernetes');
    expect(await operatorsFiles(host)).toBe(master.before);
  }

  beforeAll(async () => {
    master = await withNpx('internet');
  });

  test(`becomes a master of ${from}`, async () => {
    await master.npx(`--external --kube-version ${from}`);
    await expectRunning(master.host, from);
    await expectSigned(master.host, 'containerd.io', 'docker');
    await expectSigned(master.host, 'container-selinux', 'centos');
  });

  test(`is upgraded to ${to ?? ''}, and keeps the repository of ${from}`, async () => {
    await master.npx(`upgrade ${to ?? ''}`);
    await expectRunning(master.host, to ?? '');
    const added = await addedRepositories(master.host);
    for (const version of [from, to ?? '']) expect(added).toContain(repositoryOf(version));
  });
});

test.each([kubernetesVersion, from].filter(Boolean))(
  'behind a proxy, a stock host is prepared for %s, and undo removes the added repositories',
  async version => {
    const { host, npx, before } = await withNpx('internet-by-proxy');
    await npx(`prepare --external --kube-version ${version}`);
    expect(await host.succeed('kubeadm version -o short')).toBe(`v${version}\n`);
    expect(await addedRepositories(host)).toContain('vault.centos.org');
    await npx('undo');
    expect(await addedRepositories(host)).toBe('');
    expect(await operatorsFiles(host)).toBe(before);
  },
);
