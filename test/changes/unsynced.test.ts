import { describe, expect, it } from 'vitest';
import { damagedPackages, packages as checkPackages } from '../../source/preflight/packages';
import { queryYum } from '../../source/packages/transaction';
import { packages } from '../../source/steps/node/packages';
import { pullStep } from '../../source/steps/node/pull-images';
import { readUnit } from '../../source/hosts/ask';
import { BOOT_ID, KUBELET_CONF, PACKAGES_MARKER, UNSYNCED } from '../../source/hosts/paths';
import { dockerRuntime } from '../../source/runtime/docker';
import { El7, planOf, settingsWith } from '../steps/node/el7';
import { apply } from '../support/apply';
import { FakeHost } from '../support/fake-host';

const settings = await settingsWith();
const markers = (host: FakeHost) => host.modes().flatMap(([path]) => (path.startsWith(UNSYNCED) ? path : []));

describe('packages', () => {
  const step = packages(settings);
  const VERIFIED = [
    'S.5......  c /etc/sysconfig/kubelet',
    'S.5....T.  c /etc/edited',
    'S.5......    /usr/bin/kubelet',
  ].join('\n');

  /** A host on which yum has ended, but the sync has not. */
  async function interrupted(): Promise<El7> {
    const host = new El7({ '/etc/edited': "the site's" }).answer(/syncfs/, { code: 137 });
    await expect(apply([step], host)).rejects.toThrow();
    host.calls.length = 0;
    return host
      .answer(/syncfs|^yum (?:clean|.* reinstall)|still empty|^rpm -V|^touch /)
      .answer(/^stat -c %Y /, '4900\n');
  }

  it('are only synced by the next run if they are intact', async () => {
    const host = await interrupted();
    host.answer(/^rpm -V .* docker-/, {
      code: 1,
      stdout: '.M.......    /usr/bin/docker\nmissing   d /usr/share/doc/a',
    });
    await apply([step], host);
    expect(host.executed).toEqual([expect.stringContaining('syncfs')]);
    expect(markers(host)).toEqual([]);
  });

  it("are reinstalled if they are damaged, except those from before, and without the site's files", async () => {
    const host = await interrupted();
    host
      .put('/etc/sysconfig/kubelet', '')
      .answer(/^rpm -V .* (?:kubelet|kernel)-/, { code: 1, stdout: VERIFIED });
    expect(await checkPackages(settings).run(host)).toContainEqual(
      expect.objectContaining({
        level: 'warning',
        message: expect.stringMatching(/: kubelet-1.20.2$/) as unknown,
      }),
    );
    await apply([step], host);
    expect(host.executed).toContain('yum -y --disableexcludes=all reinstall kubelet-1.20.2-0.x86_64');
    expect(host.changes.filter(({ kind }) => kind === 'remove').map(({ what }) => what)).toEqual([
      '/etc/sysconfig/kubelet',
      PACKAGES_MARKER,
    ]);
  });

  it('are left alone if the site has installed them long after the interruption', async () => {
    const host = (await interrupted()).answer(/^rpm -V /, VERIFIED).answer(/^stat -c %Y /, '1000\n');
    expect(await damagedPackages(host)).toBeUndefined();
  });

  it('must be reinstalled by hand on a node whose kubelet needs them', async () => {
    const host = (await interrupted()).put(KUBELET_CONF, 'a');
    host.answer(/^rpm -V .* kubeadm-/, 'S.5......    /usr/bin/kubeadm');
    expect((await damagedPackages(host))?.level).toBe('warning');
    host.answer(/^rpm -V .* kubelet-/, VERIFIED);
    const { level, fix } = (await damagedPackages(host)) ?? {};
    expect([level, fix]).toEqual([
      'fatal',
      expect.stringContaining('reinstall kubelet-1.20.2 kubeadm-1.20.2 &&'),
    ]);
  });

  it.each([
    ['not-found', '', true],
    ['masked', '[Unit]', true],
    ['masked', '', false],
  ])('a masked unit is %s if its file has "%s" (interrupted: %s)', async (loaded, text, isInterrupted) => {
    const host = new FakeHost({ '/usr/lib/systemd/system/a.service': text }).answer(
      /show/,
      'LoadState=masked',
    );
    if (isInterrupted) host.put(PACKAGES_MARKER, '');
    expect(await readUnit(host, 'a.service')).toMatchObject({ loaded });
  });

  it('yum is asked again after its damaged cache was deleted', async () => {
    const stderr = 'Error importing repomd.xml from lab: Damaged repomd.xml file';
    const host = new FakeHost().answer(/ list$/, { code: 1, stderr });
    host.answer(/ clean metadata$/, () => (host.answer(/ list$/, 'kubelet'), {}));
    expect(await queryYum(host, ['list'], undefined)).toMatchObject({ code: 0, stdout: 'kubelet' });
  });
});

describe('an image', () => {
  const pull = (image: string) =>
    pullStep({ id: 'pull', title: 'Pull' }, () => Promise.resolve([image]), dockerRuntime);
  const commands = async (image: string, host: FakeHost) =>
    (await planOf(pull(image), host)).map(change => change.kind === 'run' && change.command.file);

  function pulling(meanwhile: (host: FakeHost) => unknown): FakeHost {
    return new FakeHost({ [BOOT_ID]: 'first\n' })
      .answer(/^docker info/, JSON.stringify({ ServerVersion: '1.13.1', DockerRootDir: '/data/docker' }))
      .answer(/^docker image inspect/, { code: 1 })
      .answer('docker pull a:1', (_, host) => (meanwhile(host.answer(/^docker image inspect .* a:1$/)), {}));
  }

  it("is marked until the runtime's file system is synced", async () => {
    const host = pulling(() => undefined);
    await apply([pull('a:1')], host);
    expect(host.changes.map(({ kind }) => kind)).toEqual(['write', 'execute', 'execute', 'remove']);
    expect(host.executed[1]).toMatch(/syncfs[^]* \/data\/docker$/);
  });

  it('is not marked after a failed pull, so that one which is loaded by hand counts', async () => {
    const host = pulling(() => undefined).answer(/^docker pull/, { code: 1 });
    await expect(apply([pull('a:1')], host)).rejects.toThrow('docker pull a:1');
    expect(markers(host)).toEqual([]);
  });

  it('is pulled again after an interruption, and after a boot removed before any pull', async () => {
    const host = pulling(one => one.answer(/syncfs/, { code: 137 }));
    await expect(apply([pull('a:1')], host)).rejects.toThrow();
    expect(await commands('a:1', host)).toEqual(['docker']);
    host.put(BOOT_ID, 'second\n');
    expect(await commands('a:1', host)).toEqual(['flock', 'docker']);
    expect(await commands('b:1', host)).toEqual(['flock', 'docker']);
  });

  it('stays marked if its host booted during the pull', async () => {
    const host = pulling(one => one.put(BOOT_ID, 'second\n'));
    await expect(apply([pull('a:1')], host)).rejects.toThrow();
    expect(markers(host)).toHaveLength(1);
  });
});
