import { type Desired, difference } from '../../changes/desired';
import { HIDDEN } from '../../cluster/disclosure/allowlist';
import { type View, withView } from '../../cluster/disclosure/files';
import { run, type Undo, revert, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { fileMode, readText, readToEdit } from '../../hosts/ask';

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
