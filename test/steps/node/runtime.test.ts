import { describe, expect, it } from 'vitest';
import { jsonView } from '../../../source/cluster/disclosure/files';
import { runtimeConfiguration, runtimeService } from '../../../source/steps/node/runtime';
import { Failure } from '../../../source/engine/failure';
import { bridge } from '../../../source/runtime/docker/bridge';
import { configuredRoot } from '../../../source/runtime/docker/daemon-json';
import { El7, apply, planOf, settingsWith } from './el7';

const JSON_FILE = '/etc/docker/daemon.json';
const plainHttp = await settingsWith();
const tls = await settingsWith({ registry: { address: '10.0.0.5:5443/kube', plainHttp: false } });
const withDocker = (files: ConstructorParameters<typeof El7>[0] = {}): El7 => {
  const host = new El7(files).unit('docker.service', 'inactive', 'disabled');
  host.packages.set('docker', '1.13.1');
  return host;
};
const json = (host: El7): unknown => JSON.parse(host.text(JSON_FILE) ?? 'null');

describe('docker-configuration', () => {
  it('adds the plain-HTTP registry and log limits to the existing daemon.json', async () => {
    const host = withDocker({
      [JSON_FILE]: '{"insecure-registries": ["a:1"], "storage-driver": "overlay2"}',
    });
    await apply(runtimeConfiguration(plainHttp), host);
    expect(json(host)).toEqual({
      'insecure-registries': ['a:1', '10.0.0.5:5000'],
      'storage-driver': 'overlay2',
      'log-opts': { 'max-size': '50m', 'max-file': '3' },
    });
  });

  it('keeps a daemon.json that is a link, and needs no change', async () => {
    const host = withDocker({ '/srv/daemon.json': '{"log-driver": "journald"}' }).answer(/^stat /, '644\n');
    await host.link(JSON_FILE, '/srv/daemon.json');
    await apply(runtimeConfiguration(tls), host);
    expect((await host.stat(JSON_FILE))?.kind).toBe('link');
  });

  it('starts docker after firewalld, and reloads systemd', async () => {
    const host = withDocker();
    await apply(runtimeConfiguration(tls), host);
    expect(host.text('/etc/systemd/system/docker.service.d/10-kube-el7-install.conf')).toMatch(
      /^\[Unit\]\nAfter=firewalld\.service$/m,
    );
    expect(host.executed).toEqual(['systemctl daemon-reload']);
  });

  it('does not mark a registry with TLS as insecure', async () => {
    const host = withDocker();
    await apply(runtimeConfiguration(tls), host);
    expect(json(host)).not.toHaveProperty('insecure-registries');
  });

  it.each([
    ['the flags name a log driver', '--log-driver=journald', '{}'],
    ['daemon.json names another log driver', '', '{"log-driver": "journald"}'],
    ['daemon.json bounds them already', '', '{"log-opts": {"max-size": "1g"}}'],
  ])('does not change daemon.json if %s', async (_, flags, text) => {
    const host = withDocker({ [JSON_FILE]: text });
    host.dockerFlags = flags;
    await apply(runtimeConfiguration(tls), host);
    expect(host.text(JSON_FILE)).toBe(text);
  });

  it('fills an empty daemon.json, with which docker does not start', async () => {
    const host = withDocker({ [JSON_FILE]: '\n' });
    host.dockerFlags = '--log-driver=journald';
    await apply(runtimeConfiguration(tls), host);
    expect(json(host)).toEqual({});
  });

  it('reads flags of /etc/sysconfig/docker, but not its comments', async () => {
    const options = "OPTIONS='--selinux-enabled --log-driver=journald'\n";
    const host = withDocker({ '/etc/sysconfig/docker': options });
    await apply(runtimeConfiguration(tls), host);
    expect(host.text(JSON_FILE)).toBeUndefined();
    host.put('/etc/sysconfig/docker', `# ${options}`);
    await apply(runtimeConfiguration(tls), host);
    expect(json(host)).toHaveProperty('log-opts');
  });

  it("removes SELinux labels from every line of /etc/sysconfig/docker, and refuses them in a site's unit", async () => {
    const line = "OPTIONS='--selinux-enabled --log-driver=journald'\n";
    const host = withDocker({ '/etc/sysconfig/docker': line + line, '/sys/fs/selinux/enforce': '0' });
    await apply(runtimeConfiguration(tls), host);
    expect(host.text('/etc/sysconfig/docker')).not.toContain('selinux');
    host.answer(/^systemctl cat docker/, '[Service]\nExecStart=/usr/bin/dockerd --selinux-enabled\n');
    await expect(apply(runtimeConfiguration(tls), host)).rejects.toThrow(/started with --selinux-enabled/);
  });

  it('ignores /etc/sysconfig/docker if the unit does not use it', async () => {
    const host = withDocker({ '/etc/sysconfig/docker': "OPTIONS='--log-driver=journald'\n" });
    host.answer('systemctl cat docker.service', '[Service]\nExecStart=/usr/bin/dockerd -H fd://\n');
    await apply(runtimeConfiguration(tls), host);
    expect(json(host)).toHaveProperty('log-opts');
  });

  it("reads the flags from a drop-in's command line and from its variables", async () => {
    const host = withDocker({ [JSON_FILE]: '{"hosts": ["fd://"], "log-driver": "journald"}' });
    const unit = '[Service]\nExecStart=/usr/bin/dockerd -H fd:// \\\n  --log-driver=x\n';
    const command = (words: string): El7 =>
      host.answer('systemctl cat docker.service', `${unit}\n[Service]\nExecStart=\nExecStart=${words}\n`);
    expect(await planOf(runtimeConfiguration(tls), command('/usr/bin/dockerd'))).not.toEqual([]);
    const more = '/usr/bin/dockerd $MORE\nEnvironment="MORE=--log-driver=json-file"';
    await expect(planOf(runtimeConfiguration(tls), command(more))).rejects.toThrow(/sets log-driver,/);
  });

  it.each([
    ['{"hosts": ["tcp://127.0.0.1:2375"]}', '-H fd://', /sets hosts,/],
    [
      '{"exec-opts": ["native.cgroupdriver=systemd"], "log-driver": "json-file", "debug": true}',
      '--exec-opt native.cgroupdriver=systemd --log-driver=journald',
      /sets exec-opts and log-driver,/,
    ],
    ['{"registry-mirrors": []}', '--registry-mirror=https://m', /sets registry-mirrors,/],
    ['{"log-opts": {}, "dns": []}', '--log-driver=x --dns-search=a', undefined],
  ])('refuses %s with the flags %s only if they conflict', async (text, flags, message) => {
    const host = withDocker({ [JSON_FILE]: text });
    host.dockerFlags = flags;
    const planned = planOf(runtimeConfiguration(tls), host);
    await (message === undefined ? planned : expect(planned).rejects.toThrow(message));
  });

  it.each([
    ['{"default-ulimits": {"nofile": {"Name": "nofile", "Hard": 200, "Soft": 100}}}', ''],
    ['{}', '--default-ulimit nofile=100:200'],
  ])('refuses too few open files for etcd, as in the CIS benchmark: %s %s', async (text, flags) => {
    const host = withDocker({ [JSON_FILE]: text });
    host.dockerFlags = flags;
    await expect(planOf(runtimeConfiguration(tls), host)).rejects.toThrow(/only 100 open files/);
  });

  it('refuses if the flags and daemon.json would both set insecure registries', async () => {
    const host = withDocker();
    host.dockerFlags = '--insecure-registry 10.1.0.0/16';
    await expect(planOf(runtimeConfiguration(plainHttp), host)).rejects.toThrow(Failure);
    host.dockerFlags = '--insecure-registry 10.0.0.5:5000';
    host.units.set('docker.service', { active: 'active', file: 'enabled' });
    host.insecure = ['10.0.0.5:5000'];
    await apply(runtimeConfiguration(plainHttp), host);
    expect(json(host)).not.toHaveProperty('insecure-registries');
  });

  it.each(['10.0.0.5:5000', '10.0.0.0/8'])(
    'does not add a registry that the flags already cover, whether docker runs or not: %s',
    async insecure => {
      const host = withDocker();
      host.dockerFlags = `--insecure-registry=${insecure}`;
      await apply(runtimeConfiguration(plainHttp), host);
      host.unit('docker.service', 'active', 'enabled').insecure = [insecure];
      await apply(runtimeConfiguration(plainHttp), host);
      expect(json(host)).not.toHaveProperty('insecure-registries');
      expect(await planOf(runtimeService(plainHttp), host)).toEqual([]);
    },
  );

  it('refuses a daemon.json that is not a JSON object, and says why', async () => {
    for (const [text, where] of [
      ['{\n  "a": 1,\n}', 'line 3'],
      ['{"a": 1', 'it ends too early'],
      ['["a"]', 'it needs braces around it'],
    ] as const) {
      const host = withDocker({ [JSON_FILE]: text });
      await expect(planOf(runtimeConfiguration(plainHttp), host)).rejects.toThrow(
        `daemon.json is not a JSON object (${where}), so`,
      );
    }
  });

  it.each([
    ['1.13.1', ''],
    ['20.10.24', ''],
    [undefined, ''],
    ['23.0.0', '\ufeff'],
  ])('keeps a byte order mark only if docker is known to read it: %s', async (version, mark) => {
    const text = '{"log-driver": "journald"}';
    const host = new El7({ [JSON_FILE]: `\ufeff${text}` });
    if (version !== undefined) host.packages.set('docker-ce', version);
    await apply(runtimeConfiguration(tls), host);
    expect(host.text(JSON_FILE)).toBe(mark + text);
    await apply(runtimeConfiguration(plainHttp), host);
    expect(json(host)).toEqual({ 'log-driver': 'journald', 'insecure-registries': ['10.0.0.5:5000'] });
  });

  it('reads the settings behind a byte order mark', async () => {
    const text = '\ufeff{"data-root": "/srv/docker", "bip": "10.9.0.1/24"}';
    const host = withDocker({ [JSON_FILE]: text });
    expect(await configuredRoot(host)).toBe('/srv/docker');
    expect((await bridge(host, []))?.networks).toEqual(['10.9.0.1/24']);
    expect(jsonView(text)).toContain('/srv/docker');
  });

  it("copies the registry's CA to certs.d, and updates it when it changes", async () => {
    const settings = { ...tls, registry: { ...tls.registry, caFile: '/root/ca.pem' } };
    const host = withDocker({ '/root/ca.pem': 'PEM 1' });
    await apply(runtimeConfiguration(settings), host);
    expect(host.text('/etc/docker/certs.d/10.0.0.5:5443/ca.crt')).toBe('PEM 1');
    host.put('/root/ca.pem', 'PEM 2');
    await apply(runtimeConfiguration(settings), host);
    expect(host.text('/etc/docker/certs.d/10.0.0.5:5443/ca.crt')).toBe('PEM 2');
    host.drop('/root/ca.pem');
    await expect(planOf(runtimeConfiguration(settings), host)).rejects.toThrow(/DOCKER_REGISTRY_CA/);
  });

  it("keeps daemon.json's permissions", async () => {
    const host = withDocker().put(JSON_FILE, '{}', 0o600);
    await apply(runtimeConfiguration(plainHttp), host);
    expect((await host.stat(JSON_FILE))?.mode).toBe(0o600);
  });
});

describe('docker', () => {
  const actions = async (host: El7, settings = plainHttp) =>
    (await planOf(runtimeService(settings), host)).map(change =>
      change.kind === 'service' ? change.action : change.kind,
    );

  it('is enabled, started, and waited for', async () => {
    const host = withDocker({ [JSON_FILE]: '{"insecure-registries": ["10.0.0.5:5000"]}' });
    expect(await actions(host)).toEqual(['enable', 'start', 'await']);
    await apply(runtimeService(plainHttp), host);
  });

  it('is restarted only while it does not know the plain-HTTP registry', async () => {
    const host = withDocker({ [JSON_FILE]: '{"insecure-registries": ["10.0.0.5:5000"]}' });
    host.unit('docker.service', 'active', 'enabled');
    expect(await actions(host, tls)).toEqual([]);
    expect(await actions(host)).toEqual(['restart', 'await']);
    await apply(runtimeService(plainHttp), host);
  });

  it('is waited for, and not restarted, if it runs but does not answer', async () => {
    const host = withDocker().unit('docker.service', 'active', 'enabled');
    host.dockerAnswers = false;
    expect(await actions(host)).toEqual(['await']);
  });

  it('does not count as running just because docker info exits with 0', async () => {
    const host = withDocker().unit('docker.service', 'active', 'enabled');
    host.answer(/^docker info/, '{"ServerErrors":["Cannot connect"],"ServerVersion":""}');
    expect(await actions(host)).toEqual(['await']);
  });

  it("shows docker's own lines of its journal when it does not start", async () => {
    const host = withDocker()
      .answer(/^journalctl -u docker/, 'panic: in a container\n')
      .answer(/^journalctl -u docker.* _TRANSPORT=stdout/, 'unable to configure the Docker daemon\n');
    const report = await runtimeService(plainHttp).diagnose?.(host, { code: 'x', message: 'y' });
    expect(report?.seen).toEqual(['unable to configure the Docker daemon']);
  });

  it('finds the reason above a long stack trace, whose indent the journal has removed', async () => {
    const call = ['go.etcd.io/bbolt.(*DB).Update(0xc0, 0x1)', '/go/src/go.etcd.io/bbolt/db.go:662 +0x3e'];
    const panic = 'panic: invalid freelist page: 48, page type is leaf';
    const journal = [panic, 'goroutine 1 [running]:', ...Array.from({ length: 30 }, () => call).flat()];
    const host = withDocker().answer(/^journalctl -u docker/, ({ args }) =>
      [...journal, 'docker.service failed.'].slice(-Number(args[args.indexOf('-n') + 1])).join('\n'),
    );
    const report = await runtimeService(plainHttp).diagnose?.(host, { code: 'command-failed', message: 'y' });
    expect(report?.seen).toEqual([panic]);
    expect(report?.message).toMatch(/one of its own databases is damaged/);
  });

  it.each([
    [
      'of docker 20.10',
      'failed to start daemon: could not create trust key: unable to load key file /etc/docker/key.json',
      /^docker does not start: .*unable to load key file/,
    ],
    [
      'of docker 1.13, with a known cause',
      'time="2020-12-20T10:00:00+01:00" level=fatal msg="Error starting daemon: Error initializing network controller: list bridge addresses failed: no available network"',
      /no free network for its bridge/,
    ],
    [
      'about a cgroup of its own settings',
      'Error starting daemon: cgroup-parent for systemd cgroup should be a valid slice named as "xxx.slice"',
      /^docker does not start with its settings/,
    ],
    [
      'of docker 23, without a flag of before',
      'unknown flag: --graph',
      /^docker does not start with its settings/,
    ],
  ])(
    'is reported with its own error, not with the messages of systemd, if it does not start: %s',
    async (_, line, is) => {
      const journal = `Starting Docker Application Container Engine...\n${line}\ndocker.service: main process exited, code=exited, status=1/FAILURE\nFailed to start Docker Application Container Engine.\nUnit docker.service entered failed state.\ndocker.service failed.\n`;
      const host = withDocker().answer(/^journalctl -u docker/, journal);
      const failed = { code: 'command-failed', message: 'Job for docker.service failed', hint: 'Look.' };
      expect((await runtimeService(plainHttp).diagnose?.(host, failed))?.message).toMatch(is);
    },
  );
});
