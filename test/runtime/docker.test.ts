import { spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { runtimeConfiguration, runtimeService } from '../../source/steps/node/runtime';
import type { Command } from '../../source/engine/host';
import { dockerRuntime } from '../../source/runtime/docker';
import { El7, apply, planOf, settingsWith } from '../steps/node/el7';
import { FakeHost } from '../support/fake-host';

const { containers, images } = dockerRuntime;
const line = ({ file, args }: Command): string => [file, ...args].join(' ');
const JSON_FILE = '/etc/docker/daemon.json';
const etcd = { image: 'r/etcd:3', environment: 'ETCDCTL_API=3', directory: '/d' } as const;

describe('docker as the runtime', () => {
  it('has the expected commands to run, stop and remove containers, and to copy files', () => {
    const commands = [
      containers.run({ ...etcd, program: 'etcdctl', network: 'host' }, 'get'),
      containers.log('id', 7, '--timestamps'),
      containers.stop(['a', 'b'], 10),
      containers.removeLeft,
      ...images
        .copyOut('r/etcd:3', 'n', ['/a/etcdctl', '/b/etcdctl'], '/bin/etcdctl')
        .map(({ command }) => command),
    ];
    expect(commands.map(line)).toEqual([
      'docker run --rm --user 0 --network host --security-opt label=disable --security-opt seccomp=unconfined --env ETCDCTL_API=3 --volume /d:/d:ro --entrypoint etcdctl r/etcd:3 get',
      'docker logs --timestamps --tail 7 id',
      'docker stop --time 10 a b',
      'sh -c docker ps --all --quiet --filter name=^/?k8s_ --filter name=^/?kube-el7-install- | xargs --no-run-if-empty docker rm --force --volumes',
      'docker create --name n r/etcd:3 etcdctl',
      'sh -c docker cp --follow-link "$1:/a/etcdctl" "$2" || docker cp --follow-link "$1:/b/etcdctl" "$2" sh n /bin/etcdctl',
      'docker rm --force n',
    ]);
  });

  it.each([
    ['docker-1.13.1-88.git07f3374.el7', 'exec n etcdctl get'],
    [
      'docker-1.13.1-84.git07f3374.el7',
      'run --rm --log-driver none --user 0 --network container:n --volumes-from n --security-opt label=disable --security-opt seccomp=unconfined --env ETCDCTL_API=3 --entrypoint etcdctl inspect --format {{.Image}} n get',
    ],
  ])('runs a program with exec, or in a second container if exec is broken: %s', (version, expected) => {
    const { args } = containers.exec('n', 'etcdctl', 'get');
    const fakes = `rpm() { echo ${version}; }\ndocker() { echo "$*"; }\n`;
    const run = spawnSync('sh', ['-c', fakes + String(args[1]), ...args.slice(2)], { encoding: 'utf8' });
    expect(run.stdout).toBe(`${expected}\n`);
  });

  it('finds containers by their full name, and pod containers by the dockershim prefix', async () => {
    const host = new FakeHost()
      .answer('docker ps --all --quiet --filter name=^/?n$', { stdout: 'id\n' })
      .answer('docker ps --quiet --filter name=^/?k8s_keepalived_', { stdout: 'a\nb\n' })
      .answer('docker ps --all --quiet --filter name=^/?k8s_ --filter name=^/?kube-el7-install-', {
        code: 1,
        stdout: 'id\n',
      });
    expect(await containers.named(host, 'n')).toBe(true);
    expect(await containers.running(host, 'keepalived')).toEqual(['a', 'b']);
    expect(await containers.left(host)).toBe(false);
  });

  it.each<[string, Record<string, string>, string | undefined, string | undefined]>([
    ['by default', {}, '172.17.0.0/16', '172.18.0.0/16'],
    ['of daemon.json', { [JSON_FILE]: '{"bip": "10.9.0.1/24"}' }, '10.9.0.1/24', undefined],
    [
      "of EL7's own file",
      { '/etc/sysconfig/docker-network': 'DOCKER_NETWORK_OPTIONS="--bip=10.9.0.1/24"\n' },
      '10.9.0.1/24',
      undefined,
    ],
    [
      'of the pools of the site',
      { [JSON_FILE]: '{"default-address-pools": [{"base": "10.9.0.0/16", "size": 24}]}' },
      '10.9.0.0/24',
      '10.9.1.0/24',
    ],
    ['for another bridge', { [JSON_FILE]: '{"bridge": "none"}' }, undefined, undefined],
    ['for another bridge, by a flag', { '/etc/sysconfig/docker': "OPTIONS='-b none'" }, undefined, undefined],
  ])('predicts the networks that docker will create %s', async (_, files, first, second) => {
    const found = await dockerRuntime.ownNetwork(new El7(files), ['eth0']);
    expect(found?.networks.slice(0, 2)).toEqual(found && [first, second].filter(Boolean));
    expect(found === undefined).toBe(first === undefined);
    expect(await dockerRuntime.ownNetwork(new El7(files), ['docker0'])).toBeUndefined();
  });
});

describe("SELinux labels, with which CoreDNS does not start on EL7's kernel", () => {
  const OPTIONS = '/etc/sysconfig/docker';
  const text = "# --selinux-enabled\nOPTIONS='--selinux-enabled --log-driver=journald'\n";
  const labelling = (files: Readonly<Record<string, string>> = {}): El7 => {
    const host = new El7({ [OPTIONS]: text, '/sys/fs/selinux/enforce': '0', ...files });
    host.packages.set('docker', '1.13.1');
    const SecurityOptions = ['name=seccomp,profile=default', 'name=selinux'];
    return Object.assign(host.unit('docker.service', 'active', 'enabled'), {
      storage: { Driver: 'overlay2', SecurityOptions },
    });
  };

  it('are turned off, and docker is restarted only if the host is not a node yet', async () => {
    const settings = await settingsWith({ registry: { address: 'r.example/kube', plainHttp: false } });
    const host = labelling();
    expect(await planOf(runtimeService(settings), host)).toEqual([]);
    await apply(runtimeConfiguration(settings), host);
    expect(host.text(OPTIONS)).toBe("# --selinux-enabled\nOPTIONS='--log-driver=journald'\n");
    expect(await planOf(runtimeService(settings), host)).toMatchObject([{ action: 'restart' }, {}]);
    host.put('/etc/kubernetes/kubelet.conf', 'x');
    expect(await planOf(runtimeService(settings), host)).toEqual([]);
  });

  it('are turned off in daemon.json, too, and left alone without SELinux', async () => {
    const settings = await settingsWith({ registry: { address: 'r.example/kube', plainHttp: false } });
    const json = '{"selinux-enabled": true, "log-opts": {"max-size": "1m"}}';
    const host = labelling({ [OPTIONS]: '', '/etc/docker/daemon.json': json });
    await apply(runtimeConfiguration(settings), host);
    expect(JSON.parse(host.text('/etc/docker/daemon.json') ?? '')).toMatchObject({
      'selinux-enabled': false,
    });
    const without = new El7({ [OPTIONS]: text }).unit('docker.service', 'inactive', 'disabled');
    await apply(runtimeConfiguration(settings), without);
    expect(without.text(OPTIONS)).toBe(text);
  });
});
