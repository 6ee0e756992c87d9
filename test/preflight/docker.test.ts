import { describe, expect, it } from 'vitest';
import { dockerRuntime } from '../../source/runtime/docker';
import { factsFor } from '../../source/versions/table';
import { El7, settingsWith } from '../steps/node/el7';
import { found, levels } from './found';

const settings = await settingsWith();

describe('docker', () => {
  const running = (instead: Partial<Pick<El7, 'storage' | 'cgroupDriver' | 'insecure'>> = {}) => {
    const host = new El7().unit('docker.service', 'active', 'enabled');
    host.packages.set('docker', '1.13.1');
    return Object.assign(host, instead);
  };
  const loop = {
    Driver: 'devicemapper',
    DriverStatus: [
      ['Data file', '/dev/loop0'],
      ['Data loop file', '/var/lib/docker/devicemapper/data'],
    ],
  };

  it.each([
    ['not there', new El7(), ['ok']],
    ['stopped', new El7().unit('docker.service', 'inactive', 'disabled'), ['ok']],
    ['running', running(), ['ok']],
    ['failed before', new El7().unit('docker.service', 'failed', 'enabled'), ['warning']],
    ['on a loop file', running({ storage: loop }), ['warning']],
    [
      'on a thin pool',
      running({ storage: { Driver: 'devicemapper', DriverStatus: [['Pool Name', 'x']] } }),
      ['ok'],
    ],
    ['on vfs', running({ storage: { Driver: 'vfs', DriverStatus: null } }), ['warning']],
    ['too old', running({ storage: { Driver: 'overlay2', ServerVersion: '1.12.6' } }), ['fatal']],
    ['without a cgroup driver', running({ cgroupDriver: 'none' }), ['fatal']],
    [
      'with its logs elsewhere',
      running({ storage: { Driver: 'overlay2', LoggingDriver: 'splunk' } }),
      ['warning'],
    ],
    [
      'with its logs elsewhere, and a copy of them',
      running({ storage: { Driver: 'overlay2', LoggingDriver: 'splunk', ServerVersion: '20.10.24' } }),
      ['ok'],
    ],
    [
      'with other users in containers, as the CIS benchmark wants it',
      new El7({ '/etc/docker/daemon.json': '{"userns-remap": "default"}' }),
      ['fatal', 'ok'],
    ],
    [
      "to come from EL7's package, which does not know a setting of daemon.json",
      new El7({ '/etc/docker/daemon.json': '{"features": {"buildkit": true}}' }),
      ['warning'],
    ],
    [
      "to come from EL7's package, which sets by flags what daemon.json sets, too",
      new El7({ '/etc/docker/daemon.json': '{"exec-opts": ["native.cgroupdriver=systemd"]}' }),
      ['warning'],
    ],
    [
      "to come from EL7's package, which adds its runtime by a flag",
      new El7({
        '/etc/docker/daemon.json': '{"runtimes": {"nvidia": {"path": "nvidia-container-runtime"}}}',
      }),
      ['warning'],
    ],
    [
      "to come from EL7's package, whose log driver has no files",
      new El7({ '/etc/docker/daemon.json': '{"log-opts": {"max-size": "100m"}}' }),
      ['warning'],
    ],
    [
      'with a proxy whose URL it cannot read',
      running({ storage: { Driver: 'overlay2', HttpProxy: 'http://CORP\\svc:a@proxy:3128' } }),
      ['warning'],
    ],
    [
      'in a swarm',
      running({ storage: { Driver: 'overlay2', Swarm: { LocalNodeState: 'active' } } }),
      ['warning'],
    ],
    [
      'in the build without exec',
      running().answer('rpm -q docker', 'docker-1.13.1-84.git07f3374.el7.centos.x86_64\n'),
      ['warning', 'ok'],
    ],
    ['docker-latest instead', new El7().unit('docker-latest.service', 'active', 'enabled'), ['fatal']],
  ])('%s', async (_, host, expected) => {
    expect(await levels(dockerRuntime.check(settings), host)).toEqual(expected);
  });

  it.each([
    ['{"log-opts": {"max-file": 3}}', /log-opts must be an object whose values are in quotes/],
    ['{"insecure-registries": "a:1"}', /insecure-registries must be a list/],
    ['{"live-restore": "true"}', /live-restore must be true or false/],
    ['{"exec-opts": ["native.cgroupdriver=system"]}', /exec-opts must be a list such as/],
    [
      '{"default-address-pools": {"base": "10.9.0.0/16", "size": 24}}',
      /default-address-pools must be a list/,
    ],
    ['{"log-level": "verbose"}', /log-level must be debug, info/],
    ['{"_comment": "by Puppet"}', /it has no setting "_comment"/],
    ['{"insecure_registries": ["a:1"]}', /it has no setting "insecure_registries"/],
    ['{"bip": "10.9.0.0/24"}', /bip must be an address of the bridge/],
    ['{"bip": "10.9.0.1"}', /bip must be an address of the bridge/],
    ['{"registry-mirrors": ["mirror:5000"]}', /registry-mirrors must be a list of URLs/],
    ['{"insecure-registries": ["http://a:1/"]}', /insecure-registries must be a list of names/],
    ['{"insecure-registries": ["http://a:1", "b", "10.0.0.0/8", "2001:db8::/32"]}', undefined],
    ['{"hosts": ["tcp://0.0.0.0:2375"]}', /listen only on TCP/],
    ['{"hosts": ["tcp://0.0.0.0:2375", "unix:///var/run/docker.sock"]}', undefined],
    ['{"default-runtime": "nvidia"}', /default-runtime is nvidia, which runtimes does not have/],
    ['{"log-driver": "gelf", "log-opts": {"max-size": "9m"}}', /max-size, which the log driver gelf/],
    ['{"graph": "/data"}', /: docker 24\.0\.9 does not know graph, only data-root\./],
    [
      '{"storage-opts": ["overlay2.override_kernel_check=true"]}',
      /24\.0\.9 does not know overlay2\.override/,
    ],
    ['{"default-ulimits": {"nofile": "65536"}}', /default-ulimits must be an object/],
    ['{"log-opts": {"max_size": "9m"}}', /log-opts has max_size, which the log driver json-file/],
    ['{"log-driver": "journald", "log-opts": {"max-size": "9m"}}', /max-size, which the log driver journald/],
    ['{"log-driver": "journald", "log-opts": {"tag": "x"}}', undefined],
    ['{"log-driver": "splunk", "log-opts": {"splunk-url": "x"}}', undefined],
    ['{"bip": "10.9.0.1/24", "log-opts": {"max-file": "3"}, "debug": true, "mtu": 1450}', undefined],
    // As in the example of docker's documentation.
    ['{"default-ulimits": {}, "log-level": "", "bip": "", "log-opts": {}}', undefined],
    ['{"log-level": "warn", "default-address-pools": [{"base": "10.9.0.0/16", "size": 24}]}', undefined],
  ])('is fatal only if daemon.json has an invalid setting: %s', async (text, why) => {
    const host = new El7({ '/etc/docker/daemon.json': text }).unit('docker.service', 'inactive', 'enabled');
    host.packages.set('docker-ce', '24.0.9');
    const [finding] = await found(dockerRuntime.check(settings), host);
    expect(finding?.level).toBe(why === undefined ? 'ok' : 'fatal');
    if (why) expect(finding?.message).toMatch(why);
  });

  it.each([
    ['docker', '1.13.1', '{"insecure-registries": ["http://a:1/"], "registry-mirrors": ["https://m/x"]}'],
    ['docker-ce', '23.0.6', '{"storage-opts": ["overlay2.override_kernel_check=true"]}'],
    ['docker-ce', '18.09.9', '{"disable-legacy-registry": true}'],
    ['docker-ce', '24.0.9', '{"registry-mirrors": ["https://nexus/repository/docker/"]}'],
  ])('accepts for %s %s settings that only other versions reject', async (name, version, text) => {
    const host = new El7({ '/etc/docker/daemon.json': text }).unit('docker.service', 'inactive', 'enabled');
    host.packages.set(name, version);
    expect(await levels(dockerRuntime.check(settings), host)).not.toContain('fatal');
  });

  it.each([
    ["'docker.io'", "'all'", true],
    ["'docker.io', '10.0.0.5:5000'", "'all'", false],
    ['', '"10.0.0.5:5000"', true],
    ['', '"public", "10.0.0.6:5000"', false],
  ])('is fatal if it may not pull from the registry: added %s, blocked %s', async (add, block, fatal) => {
    const lists = `# [registries.block]\n[registries.search]\nregistries = [${add}]\n\n[registries.block]\n# x\nregistries = [${block}]\n`;
    const host = running().put('/etc/containers/registries.conf', lists);
    // Only EL7's own package uses that file.
    expect(await levels(dockerRuntime.check(settings), host)).toEqual(['ok']);
    host.dockerFlags = '$REGISTRIES';
    expect(await levels(dockerRuntime.check(settings), host)).toEqual(fatal ? ['fatal', 'ok'] : ['ok']);
  });

  it.each([
    ['{"default": [{"type": "insecureAcceptAnything"}]}', '', false],
    ['{"default": [{"type": "reject"}]}', '', true],
    ['{"default": [{"type": "reject"}]}', '--signature-verification=false', false],
    ['{"default": [{"type": "reject"}], "transports": {"docker": {"10.0.0.5:5000": [{}]}}}', '', false],
    ['{"default": [{}], "transports": {"docker": {"": [{"type": "reject"}]}}}', '', true],
    ['{"default": [', '', true],
  ])("is fatal if EL7's docker allows no image without a signature: %s, %s", async (policy, flag, fatal) => {
    const unit = `[Service]\nExecStart=/usr/bin/dockerd-current $OPTIONS\n`;
    const host = running()
      .answer('systemctl cat docker.service', unit)
      .put('/etc/containers/policy.json', policy)
      .put('/etc/sysconfig/docker', `OPTIONS='--log-driver=journald ${flag}'\n`);
    expect(await levels(dockerRuntime.check(settings), host)).toEqual(fatal ? ['fatal', 'ok'] : ['ok']);
  });

  it('warns if the host trusts a CA that was added after docker started', async () => {
    const verified = { ...settings, registry: { ...settings.registry, plainHttp: false } };
    const host = running();
    expect(await levels(dockerRuntime.check(verified), host)).toEqual(['ok']);
    host.answer(/^find \S+ -newer \/run\/docker\.pid$/, ({ args }) => `${args[0] ?? ''}\n`);
    expect(await levels(dockerRuntime.check(verified), host)).toEqual(['warning', 'ok']);
    host.put('/etc/docker/certs.d/10.0.0.5:5000/site.crt', '');
    expect(await levels(dockerRuntime.check(verified), host)).toEqual(['ok']);
  });

  it('is fatal if docker is too new for the kubelet, whether it runs or not', async () => {
    const older = { ...settings, facts: factsFor('1.18.20') ?? settings.facts };
    const host = running({ storage: { Driver: 'overlay2', ServerVersion: '25.0.5' } });
    expect(await levels(dockerRuntime.check(older), host)).toEqual(['fatal', 'ok']);
    expect(await levels(dockerRuntime.check(settings), host)).toEqual(['ok']);
    const stopped = new El7();
    stopped.packages.set('docker-ce', '26.1.4');
    expect(await levels(dockerRuntime.check(older), stopped)).toEqual(['fatal', 'ok']);
    expect(await levels(dockerRuntime.check(older), running())).toEqual(['ok']);
  });

  it('warns if docker does not let a non-root CoreDNS listen on port 53', async () => {
    const newer = { ...settings, images: { ...settings.images, coredns: 'r:5000/coredns:v1.11.1' } };
    const docker = (ServerVersion: string) => running({ storage: { Driver: 'overlay2', ServerVersion } });
    expect(await levels(dockerRuntime.check(newer), docker('20.10.20'))).toEqual(['warning', 'ok']);
    expect(await levels(dockerRuntime.check(newer), docker('26.1.4'))).toEqual(['ok']);
    expect(await levels(dockerRuntime.check(settings), docker('20.10.20'))).toEqual(['ok']);
  });

  it("names the site's containers that a restart of docker would stop", async () => {
    const plain = { ...settings, registry: { ...settings.registry, plainHttp: true } };
    const host = running().answer('docker ps --format {{.Names}}', 'postgres\nk8s_POD_x\n');
    const [finding] = await found(dockerRuntime.check(plain), host);
    expect(finding?.level).toBe('warning');
    expect(finding?.fix).toContain('--restart=unless-stopped postgres`');
    expect(await levels(dockerRuntime.check(plain), running())).toEqual(['ok']);
    host.answer('docker info --format {{.LiveRestoreEnabled}}', 'true\n');
    expect(await levels(dockerRuntime.check(plain), host)).toEqual(['ok']);
  });

  it('is fatal if docker runs but does not answer, or daemon.json is not valid JSON', async () => {
    const host = running();
    host.dockerAnswers = false;
    expect(await levels(dockerRuntime.check(settings), host)).toEqual(['fatal']);
    expect(await levels(dockerRuntime.check(settings), new El7({ '/etc/docker/daemon.json': '{' }))).toEqual([
      'fatal',
      'ok',
    ]);
  });

  it('refuses a docker that treats the registry as insecure although the settings do not, unless it is a node already', async () => {
    const host = running({ insecure: ['10.0.0.5:5000'] });
    expect(await levels(dockerRuntime.check(settings), host)).toEqual(['ok']);
    const verified = { ...settings, registry: { ...settings.registry, plainHttp: false } };
    expect(await levels(dockerRuntime.check(verified), host)).toEqual(['fatal', 'ok']);
    host.put('/var/lib/kubelet/kubeadm-flags.env', 'KUBELET_KUBEADM_ARGS="--network-plugin=cni"');
    expect(await levels(dockerRuntime.check(verified), host)).toEqual(['warning', 'ok']);
  });
});
