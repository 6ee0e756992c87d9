import { beforeAll, expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import { versions } from '../../../source/commands/doctor/examinations/versions';
import { host as hostState, services } from '../../../source/commands/doctor/examinations/host-health';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { DoctorHost } from './doctor-host';

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

async function findingOf(name: 'docker' | 'kubelet', state: string, journal: string) {
  const host = new DoctorHost(made)
    .answer(
      new RegExp(`^systemctl show --property=LoadState\\S* ${name}\\.service`),
      `LoadState=loaded\nActiveState=${state}\nUnitFileState=enabled\n`,
    )
    .answer(/^journalctl /, journal);
  if (name === 'docker') host.answer(/^docker /, { code: 1 });
  return (await examineCluster(host, { examinations: [services] })).findings[0];
}

it('names the cause of a kubelet that exits while the API server still runs', async () => {
  const line =
    'F0319 00:49:31.254570 6599 server.go:273] failed to run Kubelet: failed to create kubelet: misconfiguration: kubelet cgroup driver: "systemd" is different from docker cgroup driver: "cgroupfs"';
  const found = await findingOf('kubelet', 'activating', line);
  expect(found?.code).toBe('kubelet-down');
  expect(found?.message).toContain('do not use the same cgroup driver');
  expect(found?.fix).toContain('/etc/sysconfig/kubelet');
});

it('names the cause of a docker that does not start', async () => {
  const line =
    'failed to start daemon: error initializing graphdriver: overlay2: unknown option overlay2.override_kernel_check';
  const found = await findingOf('docker', 'failed', `${line}\ndocker.service failed.\n`);
  expect(found?.code).toBe('runtime-down');
  expect(found?.fix).toContain('/etc/docker/daemon.json');
});

it("shows docker's own reason for an unknown cause, without passwords", async () => {
  const found = await findingOf('docker', 'failed', 'failed to use http://me:s3cretword@proxy:3128\n');
  expect(found?.message).toContain('docker does not start: failed to use');
  expect(found?.message).not.toContain('s3cretword');
});

it.each(['docker', 'kubelet'] as const)('blames no earlier error if %s was stopped', async name => {
  const found = await findingOf(name, 'inactive', 'E0101 10:00:00.0 1 a.go:1] no space left on device\n');
  expect(found?.fix).toMatch(/^`systemctl restart /);
});

it('reports a newer kubelet that yum has installed, before it starts', async () => {
  const host = new DoctorHost(made).answer('kubelet --version', 'Kubernetes v1.28.2\n');
  const { findings } = await examineCluster(host, { examinations: [versions] });
  expect(findings.map(({ code }) => code)).toEqual(['kubelet-version']);
  expect(findings[0]?.message).toContain('master1 (at its next start) v1.28.2');
});

it.each([
  ['/etc/hostname', 'localhost.localdomain\n', 'hostnamectl set-hostname master1'],
  ['/etc/sysconfig/network-scripts/ifcfg-eth0', 'ONBOOT=no\n', 'ONBOOT=yes'],
])('reports a master that would not come back after a boot, because of %s', async (path, text, fix) => {
  const { findings } = await examineCluster(new DoctorHost(made).put(path, text));
  expect(findings.filter(({ level }) => level !== 'ok')).toMatchObject([
    { code: 'host-changed', fix: expect.stringContaining(fix) as string },
  ]);
});

it('reports a docker that answers, but does not list its containers', async () => {
  const host = new DoctorHost(made).answer(/^docker ps /, { code: 124 });
  const { findings } = await examineCluster(host, { examinations: [services] });
  expect(findings.map(({ code }) => code)).toEqual(['runtime-down']);
});

it('reports a master of a hardened cluster that was prepared without HARDENING', async () => {
  const host = new DoctorHost(
    await certified({ age: 0, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nHARDENING=yes\n' }),
  );
  const report = async () => JSON.stringify(await examineCluster(host, { examinations: [hostState] }));
  const modes = '/etc/systemd/system/kubelet.service.d/10-kube-el7-install-modes.conf';
  host.drop(modes);
  expect(await report()).toContain('HARDENING=yes');
  host.put(modes, '');
  expect(await report()).not.toContain('HARDENING=yes');
});
