import { describe, expect, it } from 'vitest';
import { readInstalled } from '../../source/steps/node/packages';
import { stopKubelet } from '../../source/steps/teardown/stop';
import { removePackages } from '../../source/commands/undo/steps/remove-packages';
import { readUnit } from '../../source/hosts/ask';
import { dockerRuntime } from '../../source/runtime/docker';
import { FakeHost } from '../support/fake-host';

describe('a systemd that does not answer', () => {
  it.each([
    { code: 124 },
    { code: 1, stderr: 'Failed to get properties: Connection timed out\n' },
    { code: 1, stderr: 'Failed to get properties: Activation of org.freedesktop.systemd1 timed out\n' },
  ])('does not count as a stopped kubelet: %j', async answer => {
    const host = new FakeHost().answer(/^systemctl show/, answer);
    await expect(stopKubelet().probe(host)).rejects.toThrow('systemctl does not answer on master1');
  });

  it('differs from one that does not run, as in the build of an image', async () => {
    const host = new FakeHost().answer(/^systemctl/, { code: 1, stderr: 'Failed to get D-Bus connection' });
    expect(await readUnit(host, 'docker.service')).toMatchObject({ active: '' });
  });
});

it('packages do not count as missing if rpm cannot open its database', async () => {
  const stderr = 'error: cannot open Packages database in /var/lib/rpm\n';
  const host = new FakeHost().answer(/^rpm /, { code: 1, stdout: 'package a is not installed\n', stderr });
  await expect(readInstalled(host, dockerRuntime)).rejects.toMatchObject({
    report: { code: 'rpm-database' },
  });
});

describe('an rpm that waits for a lock', () => {
  it('is asked once, and its packages do not count as missing', async () => {
    const host = new FakeHost().answer(/^rpm /, { code: 124 });
    await expect(readInstalled(host, dockerRuntime)).rejects.toThrow('rpm does not answer on master1');
    expect(host.calls).toHaveLength(1);
  });

  it('is also recognized over ssh, where it is killed because it ignores SIGTERM', async () => {
    const host = new FakeHost().answer(/^rpm /, { code: 137 });
    await expect(readInstalled(host, dockerRuntime)).rejects.toThrow('rpm does not answer');
  });

  it('differs from one that finds no package after a warning of sudo', async () => {
    const stderr = 'sudo: unable to resolve host master1: Connection timed out\n';
    const host = new FakeHost().answer(/^rpm /, { code: 1, stderr });
    expect((await readInstalled(host, dockerRuntime)).versions.size).toBe(0);
  });

  it('does not let undo finish with the packages still installed', async () => {
    const host = new FakeHost().answer(/^rpm /, { code: 124 });
    await expect(removePackages(host, ['kubelet'], [])).rejects.toThrow('rpm does not answer');
  });
});
