import { expect, it } from 'vitest';
import { containerdRuntime } from '../../source/runtime/containerd';
import { El7, settingsWith } from '../steps/node/el7';

const CONFIG = '/etc/containerd/config.toml';
const GPU = '/etc/containerd/conf.d/50-gpu.toml';
const CRI = 'plugins."io.containerd.grpc.v1.cri"';
const RUNTIME = `version = 2\n[${CRI}.containerd.runtimes.gpu]\nruntime_type = "io.containerd.runc.v2"\n`;
const COMPLETE = `version = 2\n[${CRI}]\nsandbox_image = "10.0.0.5:5000/pause:3.2"\nregistry.config_path = "/etc/containerd/certs.d"\n`;

const importing = (name: string, files: Record<string, string>) =>
  new El7({ [CONFIG]: `version = 2\nimports = ["${name}"]\n`, ...files });

async function findings(host: El7, instead = {}) {
  host
    .answer('containerd --version', 'containerd containerd.io 1.6.33 x\n')
    .answer(/^systemctl show --property=Req/, '');
  const found = await containerdRuntime.check(await settingsWith(instead)).run(host);
  return found.map(({ level, code, message }) => `${code ?? level} ${message}`).join('\n');
}

it.each([GPU, 'conf.d/50-gpu.toml', '/etc/containerd/conf.d/*.toml', '/etc/containerd/*/[0-9]?-*'])(
  'refuses the import %s, whose CRI section replaces the settings of a node',
  async name => {
    expect(await findings(importing(name, { [GPU]: RUNTIME }))).toMatch(
      /^fatal containerd imports \S+50-gpu.toml, .* lacks sandbox_image = "10.0.0.5:5000\/pause:3.2" and config_path.*$/,
    );
  },
);

it.each([
  ['has other plugins', { [GPU]: 'version = 2\n[debug]\nlevel = "info"\n' }, /^ok [^\n]*$/],
  ['has all that a node needs', { [GPU]: COMPLETE }, /^warning .*have no effect$/],
  [
    'is replaced by a later one',
    { [GPU]: COMPLETE, '/etc/containerd/conf.d/60.toml': RUNTIME },
    /^fatal .*60.toml/,
  ],
  [
    'imports in a circle',
    { [GPU]: 'imports = ["../a.toml"]', '/etc/containerd/a.toml': `imports = ["config.toml"]\n${RUNTIME}` },
    /^fatal .*a.toml/,
  ],
  ['is invalid', { [GPU]: 'a = [' }, /^fatal .*not valid TOML/],
  ['disables CRI', { [GPU]: 'disabled_plugins = ["io.containerd.grpc.v1.cri"]' }, /^fatal .*disables/],
  [
    'is on a working node',
    {
      [GPU]: RUNTIME,
      '/var/lib/kubelet/kubeadm-flags.env':
        'A="--container-runtime-endpoint=/run/containerd/containerd.sock"',
    },
    /^warning .*lacks/,
  ],
])('judges an import that %s', async (_, files, expected) => {
  expect(await findings(importing('/etc/containerd/conf.d/*.toml', files))).toMatch(expected);
});

it('asks an installed containerd what applies, and does not call it ok without an answer', async () => {
  const host = importing(GPU, { [GPU]: RUNTIME }).unit('containerd.service', 'inactive', 'disabled');
  expect(await findings(host.answer('containerd config dump', COMPLETE))).toMatch(/^warning /);
  host.put(GPU, '').answer('containerd config dump', { code: 1, stderr: 'containerd: invalid plugin key' });
  expect(await findings(host)).toMatch(/^not-checked .*invalid plugin key$/);
  host.drop(CONFIG).unit('containerd.service', 'active', 'enabled');
  expect(await findings(host)).toMatch(/^not-checked .*does not answer crictl$/);
});

it('refuses a unit that names another configuration', async () => {
  const unit = '[Service]\nExecStart=\nExecStart=/usr/bin/containerd \\\n -c /opt/c.toml\n';
  const host = new El7({ '/etc/systemd/system/containerd.service.d/site.conf': unit });
  expect(await findings(host)).toMatch(/^fatal .*--config \/opt\/c.toml/);
});

it('finds the root directory in an imported file', async () => {
  expect(await containerdRuntime.configuredRoot(importing(GPU, { [GPU]: 'root = "/data"' }))).toBe('/data');
});

it.each([
  ['bin_dir = "/usr/local/bin"', /^fatal containerd has bin_dir = "\/usr\/local\/bin"/],
  ['conf_dir = "/var/lib/cni"', /^fatal containerd has conf_dir/],
  ['bin_dir = "/opt/cni/bin/"\nconf_dir = "/etc/cni/net.d"', /^ok [^\n]*$/],
])('checks where containerd looks for the pod network: %j', async (line, expected) => {
  expect(await findings(new El7({ [CONFIG]: `[plugins.cri.cni]\n${line}\n` }))).toMatch(expected);
});

it.each([
  ['', /^fatal containerd pulls from 10.0.0.5:5000 over plain HTTP/],
  ['# Written by kube-el7-install\n', /^ok [^\n]*$/],
])('refuses plain HTTP without its setting, unless the run removes it: %j', async (mark, expected) => {
  const hosts = `${mark}[host."http://10.0.0.5:5000"]\n`;
  const host = new El7({ '/etc/containerd/certs.d/10.0.0.5:5000/hosts.toml': hosts });
  expect(await findings(host, { registry: { address: '10.0.0.5:5000', plainHttp: false } })).toMatch(
    expected,
  );
});
