import type { Answer, FakeHost } from '../support/fake-host';
import { copyFields } from './state';
import type { FakeSystemd } from './systemd';
import type { FakeYum } from './yum';

/** A fake docker 1.13 without containers. It reads daemon.json when it starts. */
export class FakeDocker {
  dockerFlags = '';
  cgroupDriver = 'systemd';
  insecure: string[] = [];
  dockerAnswers = true;
  storage: Readonly<Record<string, unknown>> = {
    Driver: 'overlay2',
    DriverStatus: [['Backing Filesystem', 'xfs']],
  };

  constructor(host: FakeHost, systemd: FakeSystemd, yum: FakeYum) {
    systemd.onStart.set('docker.service', () => {
      const read: unknown = JSON.parse(host.text('/etc/docker/daemon.json') ?? '{}');
      this.insecure = (read as { 'insecure-registries'?: string[] })['insecure-registries'] ?? [];
    });
    host
      .answer('systemctl cat docker.service', () =>
        yum.packages.has('docker')
          ? `[Service]\nExecStart=/usr/bin/dockerd $OPTIONS ${this.dockerFlags}\n`
          : { code: 1 },
      )
      .answer(/^docker info/, () =>
        systemd.isActive('docker.service') && this.dockerAnswers
          ? this.#info()
          : { code: 1, stderr: 'Cannot connect to the Docker daemon' },
      )
      .answer('docker ps --format {{.Names}}', '');
  }

  take(other: FakeDocker): void {
    copyFields<FakeDocker>(this, other, 'cgroupDriver', 'insecure');
  }

  #info(): Answer {
    const networks = this.insecure.filter(name => name.includes('/'));
    const configs = ['docker.io', ...this.insecure.filter(name => !networks.includes(name))].map(
      name => [name, { Secure: name === 'docker.io' }] as const,
    );
    return JSON.stringify({
      ServerVersion: '1.13.1',
      CgroupDriver: this.cgroupDriver,
      LoggingDriver: 'json-file',
      DockerRootDir: '/var/lib/docker',
      RegistryConfig: {
        IndexConfigs: Object.fromEntries(configs),
        InsecureRegistryCIDRs: ['127.0.0.0/8', ...networks],
      },
      ...this.storage,
    });
  }
}
