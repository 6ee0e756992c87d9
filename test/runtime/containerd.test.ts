import { beforeAll, describe, expect, it } from 'vitest';
import { describe as describeChange } from '../../source/changes';
import { runtimeConfiguration, runtimeService } from '../../source/steps/node/runtime';
import type { Settings } from '../../source/inputs/settings';
import { kubeadmConfig } from '../../source/kubernetes/kubeadm/kubeadm-config';
import { containerdRuntime } from '../../source/runtime/containerd';
import { found } from '../preflight/found';
import { El7, LOGIN, apply, planOf, settingsWith } from '../steps/node/el7';
import { load } from '../inputs/load-settings';
import { FakeHost } from '../support/fake-host';
import { sysctls } from '../../source/steps/node/sysctls';

const CONFIG = '/etc/containerd/config.toml';
const HOSTS = '/etc/containerd/certs.d/10.0.0.5:5000/hosts.toml';
/** The file in the package containerd.io 1.6.33, without its comments. */
const OF_PACKAGE = 'disabled_plugins = ["cri"]\n';
const SOCKET = '/run/containerd/containerd.sock';
const CRICTL = `crictl --runtime-endpoint unix://${SOCKET} --image-endpoint unix://${SOCKET} --timeout 20s`;

let plain: Settings;
let tls: Settings;
beforeAll(async () => {
  plain = { ...(await settingsWith()), runtime: 'containerd' };
  tls = { ...plain, registry: { address: '10.0.0.5:5443/kube', plainHttp: false, login: LOGIN } };
});

const configured = async (text: string, settings = plain): Promise<El7> => {
  const host = new El7({ [CONFIG]: text });
  await apply(runtimeConfiguration(settings), host);
  return host;
};

describe('config.toml', () => {
  it('of the package gets CRI, the pause image, the cgroup driver and the registries', async () => {
    const host = await configured(OF_PACKAGE);
    const text = host.text(CONFIG) ?? '';
    expect(text).toMatch(/^disabled_plugins = \[\]\nversion = 2$/m);
    expect(text).toContain('sandbox_image = "10.0.0.5:5000/pause:3.2"');
    expect(text).toMatch(/runtimes\.runc\.options\]\nSystemdCgroup = true$/m);
    expect(text).toContain('config_path = "/etc/containerd/certs.d"');
    expect(await planOf(runtimeConfiguration(plain), host)).toEqual([]);
  });

  it("keeps the operator's settings and float values, but turns off SELinux labels", async () => {
    const own = [
      'version = 2',
      'root = "/data/containerd"',
      '[plugins."io.containerd.internal.v1.tracing"]',
      'sampling_ratio = 1.0',
      '[plugins."io.containerd.grpc.v1.cri"]',
      'max_concurrent_downloads = 3',
      'enable_selinux = true',
      '[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]',
      'SystemdCgroup = false',
    ].join('\n');
    const text = (await configured(own)).text(CONFIG) ?? '';
    for (const line of [
      'root = "/data/containerd"',
      'sampling_ratio = 1.0',
      'max_concurrent_downloads = 3',
    ]) {
      expect(text).toContain(`${line}\n`);
    }
    expect(text).toContain('SystemdCgroup = false');
    // SELinux is permissive, and CoreDNS would not start.
    expect(text).toContain('enable_selinux = false');
  });

  it('in version 1 of the format stays in version 1', async () => {
    const text = (await configured('[plugins.cri]\nstream_server_port = "1"\n')).text(CONFIG);
    expect(text).toMatch(/^\[plugins\.cri\]$/m);
    expect(text).not.toMatch(/version|io\.containerd\.grpc/);
  });

  it('from `containerd config default` of 1.4 loses its redundant Docker Hub mirror', async () => {
    const hub = '"docker.io" = {endpoint = ["https://registry-1.docker.io"]}';
    const text = `version = 2\n[plugins."io.containerd.grpc.v1.cri".registry]\nmirrors = {${hub}}\n`;
    expect((await configured(text)).text(CONFIG)).not.toContain('mirrors');
  });

  it.each([
    ['a = [', /is not valid TOML/],
    ['version = 2\n[plugins.cri]\n', /names a plugin as in version 1 \("cri"\)/],
    ['version = 2\ndisabled_plugins = ["cri", "aufs"]\n', /version 1 \("aufs"\)/],
    ['version = 3', /has version 3 of the format/],
    ['[plugins.cri]\nsystemd_cgroup = true', /has systemd_cgroup = true/],
    [
      '[plugins.cri.registry]\nmirrors = { "a:1" = { endpoint = ["http://a:1"] } }',
      /registry mirrors, which containerd/,
    ],
  ])('is refused if containerd could not start with it: %s', async (text, message) => {
    await expect(planOf(runtimeConfiguration(plain), new El7({ [CONFIG]: text }))).rejects.toThrow(message);
  });

  it('has the login for the pause image, readable only by root and hidden in the plan', async () => {
    const [change] = (await planOf(runtimeConfiguration(tls), new El7({ [CONFIG]: OF_PACKAGE }))).filter(
      one => 'path' in one && one.path === CONFIG,
    );
    expect(change && JSON.stringify(describeChange(change))).not.toContain('canary');
    const host = await configured(OF_PACKAGE, tls);
    expect(host.text(CONFIG)).toMatch(
      /configs\."10\.0\.0\.5:5443"\.auth\]\nusername = "node"\npassword = "canary-password"/,
    );
    expect((await host.stat(CONFIG))?.mode).toBe(0o600);
    // Without the login, another setting is changed: the rest of the file is not shown either.
    const [next] = await planOf(
      runtimeConfiguration({ ...tls, registry: plain.registry, images: { ...tls.images, pause: 'r:1/p:1' } }),
      host,
    );
    expect(JSON.stringify(next && describeChange(next))).not.toContain('canary');
  });
});

describe('hosts.toml', () => {
  it('is written for a registry without TLS, and removed once it has TLS', async () => {
    const host = await configured(OF_PACKAGE);
    expect(host.text(HOSTS)).toContain('server = "http://10.0.0.5:5000"\n\n[host."http://10.0.0.5:5000"]\n');
    await apply(runtimeConfiguration({ ...plain, registry: { ...plain.registry, plainHttp: false } }), host);
    expect(host.text(HOSTS)).toBeUndefined();
  });

  it('is not overwritten if an operator wrote it', async () => {
    const host = new El7({ [HOSTS]: 'server = "https://mirror"\n' });
    await expect(planOf(runtimeConfiguration(plain), host)).rejects.toThrow(/exists, and does not use "http/);
    const own = "# theirs\n[host.'http://10.0.0.5:5000/']\n";
    await apply(runtimeConfiguration(plain), host.put(HOSTS, own));
    expect(host.text(HOSTS)).toBe(own);
  });

  it.each([
    [true, 'ca.crt', '', true],
    [true, 'hosts.toml', '[host."http://10.0.0.5:5000"]', false],
    [false, 'hosts.toml', '[host."https://mirror"]', true],
    [false, 'client.cert', '', true],
    [false, 'hosts.toml', 'ca = "/etc/site.pem"', false],
    [false, 'site.crt', '', false],
  ])('with plain HTTP %s, HOST_PORT_/%s with %j hides ours: %s', async (plainHttp, name, text, hides) => {
    const host = new El7({ [`/etc/containerd/certs.d/10.0.0.5_5000_/${name}`]: text });
    const registry = { ...plain.registry, plainHttp, ...(plainHttp ? {} : { caFile: '/root/ca.pem' }) };
    const { problem } = await containerdRuntime.configuration.read(host, { ...plain, registry });
    expect(problem?.message.includes('10.0.0.5_5000_')).toBe(hides || undefined);
  });
});

it('runs a program from a mounted rootfs, not by image name, so that ctr 1.6 runs it as root', () => {
  const etcd = {
    image: 'r:5000/etcd:3',
    program: 'etcd',
    network: 'none',
    directory: '/d',
  } as const;
  const { args } = containerdRuntime.containers.run({ ...etcd, environment: 'A=b' }, '--x');
  expect(
    args
      .slice(3)
      .join(' ')
      .replace(/kube-el7-install-\d+-\d+/g, 'n'),
  ).toBe(
    'r:5000/etcd:3 n --rm --env A=b --mount type=bind,src=/d,dst=/d,options=rbind:ro --rootfs /run/n.files n etcd --x',
  );
});

it("lists the operator's running containers in all namespaces, but no pods and none of ours", async () => {
  const tasks = (...rows: readonly string[]): string => ['TASK    PID    STATUS    ', ...rows, ''].join('\n');
  const host = new FakeHost()
    .answer(/^ctr namespaces list --quiet$/, 'default\nk8s.io\nmoby\n')
    .answer(/^ctr --namespace default tasks list$/, tasks('db    7    RUNNING', 'old    8    STOPPED'))
    .answer(/^ctr --namespace moby tasks list$/, tasks(`${'b'.repeat(64)}    9    PAUSED`))
    .answer(
      /^ctr --namespace k8s.io tasks list$/,
      tasks(...['a'.repeat(64), 'kube-el7-install-opened', 'debug'].map(id => `${id}    10    RUNNING`)),
    );
  const { others } = containerdRuntime.containers;
  expect(await others(host)).toEqual(['default/db', 'k8s.io/debug', 'moby/bbbbbbbbbbbb']);
  expect(await others(host.answer(/^ctr namespaces/, { code: 1 }))).toEqual([]);
});

it('restarts containerd if it does not answer, its configuration is newer, or its CNI directory is gone', async () => {
  const host = new El7({ [SOCKET]: '' }).unit('containerd.service', 'active', 'enabled');
  await host.makeDirectory('/etc/cni/net.d', 0o755);
  const actions = async () =>
    (await planOf(runtimeService(tls), host)).map(change =>
      change.kind === 'service' ? change.action : change.kind,
    );
  host.answer(`${CRICTL} info --output json`, { code: 1 });
  expect(await actions()).toEqual(['restart', 'await']);
  host
    .answer(`${CRICTL} info --output json`, { stdout: '{"config": {"cni": {"confDir": "/etc/cni/net.d"}}}' })
    // -H, because the file may be a link.
    .answer(/^find -H /, { stdout: `${CONFIG}\n` });
  expect(await actions()).toEqual(['restart', 'await']);
  host.answer(/^find /, '');
  expect(await actions()).toEqual([]);
  host.drop('/etc/cni/net.d');
  expect(await actions()).toEqual(['restart', 'await']);
});

it('reads the settings from containerd if crictl cannot print them, but not if its request fails', async () => {
  const dump = `root = "/data"\n${(await configured('version = 2\n[plugins."io.containerd.grpc.v1.cri".containerd]\ndefault_runtime_name = "crun"')).text(CONFIG) ?? ''}`;
  const host = new El7({ [SOCKET]: '' }).answer('containerd config dump', dump).answer(/^find /, '');
  const after = (stderr: string) => containerdRuntime.info(host.answer(/^crictl /, { code: 1, stderr }));
  const found = await after('unmarshal status info JSON: json: cannot unmarshal string');
  expect(found).toMatchObject({ rootDirectory: '/data', cgroupDriver: 'systemd' });
  expect(await after('rpc error: code = Unknown desc = invalid UUID length: 0')).toBeUndefined();
});

it("pulls with containerd, even if the site's crictl.yaml names docker's socket for images", () => {
  expect(containerdRuntime.images.pull('pause:3.2').command.args.join(' ')).toContain(
    `--image-endpoint unix://${SOCKET}`,
  );
});

it('does not run crictl, which would wait, while containerd has no socket', async () => {
  const host = new El7();
  expect(await containerdRuntime.info(host)).toBeUndefined();
  expect(host.calls.filter(({ what }) => what.startsWith('crictl'))).toEqual([]);
});

it('warns if restarting containerd would stop docker-ce and its containers', async () => {
  const host = new El7({ [CONFIG]: OF_PACKAGE })
    .unit('containerd.service', 'active', 'enabled')
    .answer(`${CRICTL} info --output json`, { code: 1 })
    .answer('containerd --version', 'containerd containerd.io 1.6.33 d2d58213\n')
    .answer('docker ps --format {{.Names}}', 'postgres\n')
    .answer('systemctl show --property=Requires,BindsTo docker', 'Requires=\nBindsTo=containerd.service\n');
  expect((await found(containerdRuntime.check(plain), host))[0]).toMatchObject({
    level: 'warning',
    message: expect.stringContaining('postgres') as string,
  });
  host.answer('systemctl show --property=Requires,BindsTo docker', 'Requires=docker.socket\nBindsTo=\n');
  expect((await found(containerdRuntime.check(plain), host)).map(({ level }) => level)).toEqual(['ok']);
});

it('sets fs.may_detach_mounts on kernels that have it', async () => {
  const host = new El7({ '/proc/sys/fs/may_detach_mounts': '0\n' });
  await apply(sysctls(), host);
  expect(host.text('/etc/sysctl.d/99-zz-kube-el7-install.conf')).toContain('fs.may_detach_mounts = 1\n');
});

it('finds the containers of pods, and why a container exited', async () => {
  const one = (id: string, name: string, createdAt: string, state: string) => ({
    ...{ id, createdAt, state, metadata: { name, attempt: 2 } },
    labels: { 'io.kubernetes.pod.name': 'etcd-init-m1', 'io.kubernetes.pod.namespace': 'kube-system' },
  });
  const containers = [one('a', 'etcd', '1', 'CONTAINER_RUNNING'), one('b', 'etcd', '2', 'CONTAINER_EXITED')];
  const status = {
    exitCode: 2,
    finishedAt: '2026-01-01T00:00:00Z',
    reason: 'StartError',
    message: 'runc: no',
  };
  const host = new FakeHost()
    .answer(`${CRICTL} ps --all --output json`, { stdout: JSON.stringify({ containers }) })
    .answer(`${CRICTL} ps --output json`, { stdout: JSON.stringify({ containers }) })
    .answer(`${CRICTL} inspect --output json b`, { stdout: JSON.stringify({ status }) });
  const { newest, ofPods, running, startError } = containerdRuntime.containers;
  expect(await newest(host, 'etcd-')).toEqual({ id: 'b', status: 'Exited (2) at 2026-01-01T00:00:00Z' });
  expect((await ofPods(host))[0]).toMatchObject({ id: 'b', pod: 'etcd-init-m1', attempt: '2' });
  expect(await running(host, 'etcd')).toEqual(['a']);
  expect(await startError(host, 'b')).toBe('runc: no');
});

it("passes containerd's socket to kubeadm and to the standalone kubelet", () => {
  const text = kubeadmConfig(plain, { hostname: 'm1', address: '10.0.0.1', cgroupDriver: 'systemd' });
  expect(text).toContain('criSocket: unix:///run/containerd/containerd.sock\n');
  const endpoint = '--container-runtime-endpoint=unix:///run/containerd/containerd.sock';
  expect(containerdRuntime.kubeletArguments(plain.facts)).toEqual(['--container-runtime=remote', endpoint]);
  expect(containerdRuntime.kubeletArguments({ ...plain.facts, dockershim: false })).toEqual([endpoint]);
});

describe('CONTAINER_RUNTIME', () => {
  const FLAGS = '/var/lib/kubelet/kubeadm-flags.env';
  const chosen = async (text: string, files: Readonly<Record<string, string>> = {}) => {
    const loaded = await load({ text: `DOCKER_REGISTRY=r:1\n${text}`, host: new FakeHost(files) });
    return 'settings' in loaded ? loaded.settings.runtime : loaded.problems.map(({ wrong }) => wrong);
  };

  it('defaults to the runtime of the node on this host, or else to docker', async () => {
    expect(await chosen('')).toBe('docker');
    expect(await chosen('CONTAINER_RUNTIME=containerd')).toBe('containerd');
    const flags =
      'A="--container-runtime=remote --container-runtime-endpoint=/run/containerd/containerd.sock"';
    expect(await chosen('', { [FLAGS]: flags })).toBe('containerd');
    expect(await chosen('', { [FLAGS]: 'A="--network-plugin=cni"' })).toBe('docker');
  });

  it('is refused if it is unknown, or differs from the runtime of the node on this host', async () => {
    expect(await chosen('CONTAINER_RUNTIME=podman')).toEqual(['is not a supported container runtime']);
    expect(await chosen('CONTAINER_RUNTIME=containerd', { [FLAGS]: 'A="--network-plugin=cni"' })).toEqual([
      expect.stringMatching(/^is not what the node on this host uses/),
    ]);
  });
});
