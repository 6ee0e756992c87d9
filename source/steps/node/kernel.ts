import { type Desired, difference } from '../../changes/desired';
import { type View, withView } from '../../cluster/disclosure/files';
import { HIDDEN } from '../../cluster/disclosure/allowlist';
import { run, type Change, type Undo, revert, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { ask, fileMode, lines, readText, readToEdit } from '../../hosts/ask';

const MODULES_FILE = '/etc/modules-load.d/kube-el7-install.conf';

/** Exists as soon as iptables can see bridged packets, whichever module provides that. */
const BRIDGE_FILTER = '/proc/sys/net/bridge/bridge-nf-call-iptables';

/** The kernel loads these when kube-proxy and flannel need them, so a host that already runs docker may still lack them. */
const LATER = ['nf_conntrack', 'vxlan'] as const;

/** Loads br_netfilter, so that iptables sees packets between pods on a bridge, and overlay for docker's overlay2. */
export function kernelModules(): Step {
  return step({
    id: 'kernel-modules',
    title: 'Load kernel modules',
    probe: async host => {
      const bridgeModule = await readBridgeModule(host);
      return {
        bridgeFilter: (await host.stat(BRIDGE_FILTER)) !== undefined,
        overlay: await hasFileSystem(host, 'overlay'),
        // "br_netfilter", or "bridge" on kernels without that module: 3.10.0-327 and earlier.
        bridgeModule,
        files: await difference(host, modulesFile(bridgeModule)),
      };
    },
    plan: observed => [
      ...observed.files,
      ...(observed.bridgeFilter ? [] : [load(observed.bridgeModule)]),
      ...(observed.overlay ? [] : [load('overlay')]),
    ],
  });
}

function modulesFile(bridgeModule: string): readonly Desired[] {
  const content = `# Written by kube-el7-install; loaded by systemd-modules-load at boot.\n${bridgeModule}\noverlay\n`;
  return [write(MODULES_FILE, content, 0o644)];
}

function load(name: string): Change {
  return run(`Load the kernel module ${name}`, ['modprobe', name], 60_000, {
    undo: [{ kind: 'stays', what: `the kernel module ${name}, loaded until the next boot` }],
  });
}

/** Why one of the modules cannot be loaded, and what to do; undefined if all are there, or can be. */
export async function moduleFault(
  host: HostReader,
  release: string,
): Promise<{ readonly name: string; readonly fix: string } | undefined> {
  const loaded = await Promise.all(LATER.map(name => host.stat(`/sys/module/${name}`)));
  const needed = [
    ...((await host.stat(BRIDGE_FILTER)) === undefined ? [await readBridgeModule(host)] : []),
    ...((await hasFileSystem(host, 'overlay')) ? [] : ['overlay']),
    ...LATER.filter((_, at) => loaded[at] === undefined),
  ];
  const excluded = await blacklisted(host);
  if (excluded !== undefined) return excluded;
  const isClosed = (await readText(host, '/proc/sys/kernel/modules_disabled')).trim() === '1';
  for (const name of needed) {
    const tried = await ask(host, 'modprobe', ['--dry-run', '--verbose', name]);
    const [instead] = /^install \S*\b(?:true|false)\b.*/m.exec(tried.stdout) ?? [];
    if (isClosed) {
      return {
        name,
        fix: 'Remove kernel.modules_disabled=1 from /etc/sysctl.conf and /etc/sysctl.d, and reboot.',
      };
    }
    if (instead !== undefined)
      return { name, fix: `Remove its line "install ${name} …" from /etc/modprobe.d.` };
    // 124: the host was too busy to answer in time.
    if (tried.code === 0 || tried.code === 124) continue;
    const gone = (await host.stat(`/lib/modules/${release}`)) === undefined;
    return {
      name,
      fix: gone
        ? `There is no /lib/modules/${release}, as after an update of the kernel: reboot into the installed one.`
        : 'Update the kernel (yum update kernel) and reboot.',
    };
  }
  return undefined;
}

/** Neither systemd at boot nor the kernel for flannel loads a module that is excluded like this. `modprobe` does, by its name (modprobe.d(5)). */
async function blacklisted(host: HostReader): ReturnType<typeof moduleFault> {
  const cmdline = await readText(host, '/proc/cmdline');
  const [, parameter = '', booted] =
    /(?<!\S)(modprobe\.blacklist=(?:\S+,)?(br[_-]netfilter|vxlan)(?![^\s,])\S*)/.exec(cmdline) ?? [];
  if (booted !== undefined) {
    const fix = `Remove ${parameter} from the kernel's command line (grubby --update-kernel=ALL --remove-args=${parameter}; /etc/default/grub), and reboot.`;
    return { name: booted, fix };
  }
  for (const directory of ['/etc/modprobe.d', '/usr/lib/modprobe.d']) {
    for (const file of ((await host.list(directory)) ?? []).filter(one => one.endsWith('.conf'))) {
      const path = `${directory}/${file}`;
      const [, line = '', name] =
        /^[ \t]*(blacklist[ \t]+(br[_-]netfilter|vxlan))\b/m.exec(await readText(host, path)) ?? [];
      if (name !== undefined) return { name, fix: `Remove its line "${line}" from ${path}.` };
    }
  }
  return undefined;
}

async function readBridgeModule(host: HostReader): Promise<string> {
  if ((await host.stat('/sys/module/br_netfilter')) !== undefined) return 'br_netfilter';
  // Also finds built-in modules, and loads nothing.
  const { code } = await ask(host, 'modprobe', ['--dry-run', '--quiet', 'br_netfilter']);
  return code === 0 ? 'br_netfilter' : 'bridge';
}

async function hasFileSystem(host: HostReader, name: string): Promise<boolean> {
  return lines(await readText(host, '/proc/filesystems')).some(
    line => line.trim().split(/\s+/).pop() === name,
  );
}

/** A file that the system applies after ours, and the content with which our values remain in effect. */
interface Overriding {
  readonly path: string;
  readonly mode: number;
  readonly content: string;
}

/** In order of priority: of two files with the same name, the first one counts (systemd: sysctl.d, CONF_DIRS_NULSTR). */
const DIRECTORIES = [
  '/etc/sysctl.d',
  '/run/sysctl.d',
  '/usr/local/lib/sysctl.d',
  '/usr/lib/sysctl.d',
  '/lib/sysctl.d',
];

const MARK = '# switched off by kube-el7-install, which needs another value: ';

/**
 * The files that are applied at boot after the file with this name, and that set one of the parameters to another value. `tuned`, which EL7
 * starts by default, and `sysctl --system` apply /etc/sysctl.conf last (tuned: plugins/plugin_sysctl.py, _apply_system_sysctl).
 */
async function overriding(host: HostReader, ours: string, wanted: ReadonlyMap<string, string>) {
  const paths = new Map<string, string>();
  for (const directory of DIRECTORIES) {
    for (const name of (await host.list(directory)) ?? []) {
      if (name.endsWith('.conf') && name > ours && !paths.has(name)) paths.set(name, `${directory}/${name}`);
    }
  }
  const found: Overriding[] = [];
  for (const path of [...paths.values(), '/etc/sysctl.conf']) {
    const text = await readToEdit(host, path);
    const content = text
      .split('\n')
      .map(line => (contradicts(line, wanted) ? `${MARK}${line}` : line))
      .join('\n');
    if (content !== text) found.push({ path, content, mode: await fileMode(host, path) });
  }
  return found;
}

/** "net.ipv4.ip_forward = 0", "-net/ipv4/ip_forward=0": if the first separator is a slash, slashes separate the names. */
function contradicts(line: string, wanted: ReadonlyMap<string, string>): boolean {
  const [, name = '', value = ''] = /^\s*-?([^\s=#;][^=]*?)\s*=\s*(\S*)/.exec(line) ?? [];
  const dotted = /^[^./]*\//.test(name) ? name.replace(/\//g, '.') : name;
  const right = wanted.get(dotted);
  return right !== undefined && value !== right;
}

/** Names with numbers are harmless; other content of such a file is not shown. */
const sysctlView: View = text =>
  text
    .split('\n')
    .map(line => (line === '' || /^(?:#[^=]*: )?\s*-?[\w./-]+\s*=\s*[\d\s-]*$/.test(line) ? line : HIDDEN))
    .join('\n');

/** Sorts after 99-sysctl.conf, EL7's link to /etc/sysctl.conf: otherwise, ip_forward=0 in a hardened file would override it at boot. */
const SYSCTL_NAME = '99-zz-kube-el7-install.conf';
const SYSCTL_FILE = `/etc/sysctl.d/${SYSCTL_NAME}`;

type Settings = Readonly<Record<string, string>>;

const SETTINGS: Settings = {
  'net.bridge.bridge-nf-call-iptables': '1',
  'net.bridge.bridge-nf-call-ip6tables': '1',
  'net.ipv4.ip_forward': '1',
};

/**
 * Parameters of EL7's kernel. tcp_tw_recycle, common on web servers, drops connections of pods that share one source address (kubernetes#33945, flannel#530).
 * Without may_detach_mounts, pods stay in Terminating; containerd and docker before 17.12 do not set it (containerd#3667, moby#34886).
 */
const IF_THERE: Settings = { 'net.ipv4.tcp_tw_recycle': '0', 'fs.may_detach_mounts': '1' };

/** With the alias of ip_forward, which sets both, and the value for interfaces to come, such as cni0 (kernel: net/ipv4/devinet.c, devinet_sysctl_forward). */
const atBoot = (settings: Settings): ReadonlyMap<string, string> =>
  new Map([
    ...Object.entries(settings),
    ['net.ipv4.conf.all.forwarding', '1'],
    ['net.ipv4.conf.default.forwarding', '1'],
  ]);

/** Parameters of a file in /etc/sysctl.d. */
interface Parameters {
  readonly path: string;
  readonly why: string;
  readonly settings: Settings;
}

/**
 * EL7's kernel allows 128 instances of inotify and 8192 watches to all programs of root together. With many pods, that is too little for the kubelet,
 * which watches each cgroup, and then does not start again (kubernetes#10421, #58081). The file sorts first, so that any other one of the site can raise or lower them.
 */
const AT_LEAST: Settings = {
  'fs.inotify.max_user_instances': '8192',
  'fs.inotify.max_user_watches': '524288',
};
const LIMITS_FILE = '/etc/sysctl.d/00-kube-el7-install.conf';

const fileOf = ({ path, why, settings }: Parameters): Desired =>
  write(
    path,
    [
      `# Written by kube-el7-install: ${why}.`,
      ...Object.entries(settings).map(([name, value]) => `${name} = ${value}`),
      '',
    ].join('\n'),
    0o644,
  );

/**
 * The network settings that kubeadm's preflight checks require, and those in IF_THERE, now and after a reboot; with `limits`, also those in AT_LEAST.
 * The kubelet sets the few others that it needs.
 */
export function sysctls(limits = true): Step {
  return step({
    id: 'sysctls',
    title: 'Set kernel parameters',
    probe: async host => {
      const valuesOf = (names: Settings) =>
        Promise.all(
          Object.keys(names).map(
            async name =>
              [name, (await readText(host, `/proc/sys/${name.replace(/\./g, '/')}`)).trim()] as const,
          ),
        );
      const more = (await valuesOf(IF_THERE)).filter(([, value]) => value !== '');
      // Where a site, or a newer kernel, allows more, that remains.
      const low = (await valuesOf(limits ? AT_LEAST : {})).filter(
        ([name, value]) => value !== '' && Number(value) <= Number(AT_LEAST[name]),
      );
      const wanted = (from: Settings, values: typeof more): Settings =>
        Object.fromEntries(values.map(([name]) => [name, from[name] ?? '']));
      const settings = { ...SETTINGS, ...wanted(IF_THERE, more) };
      const why = 'what pods send over a bridge passes iptables, and the host forwards it';
      const all: readonly Parameters[] = [
        { path: SYSCTL_FILE, why, settings },
        ...(low.length === 0
          ? []
          : [{ path: LIMITS_FILE, why: 'the kubelet watches many files', settings: wanted(AT_LEAST, low) }]),
      ];
      return {
        all,
        files: await difference(host, all.map(fileOf)),
        // By name; '' if the kernel does not have the parameter, or not yet.
        values: new Map([...(await valuesOf(SETTINGS)), ...more, ...low]),
        overriding: await overriding(host, SYSCTL_NAME, atBoot(settings)),
      };
    },
    plan: ({ all, files, values, overriding: later }) => [
      ...files,
      ...later.map(({ path, content, mode }) => write(path, withView(content, sysctlView), mode)),
      ...all.flatMap(({ path, settings }) => {
        const other = Object.entries(settings).filter(([name, value]) => values.get(name) !== value);
        if (other.length === 0) return [];
        return run(`Apply ${path}`, ['sysctl', '-p', path], 30_000, {
          undo: other.flatMap(([name]) => setBack(name, values.get(name) ?? '')),
        });
      }),
    ],
  });
}

function setBack(name: string, value: string): readonly Undo[] {
  if (value === '') return [];
  const [set, other] = [['sysctl', '-w', `${name}=${value}`], `^(?!${value}\\s*$)\\S`] as const;
  return [revert(`Set ${name} to ${value}`, set, 30_000, ['sysctl', '-n', name], other)];
}
