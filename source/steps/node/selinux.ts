import { variablesView, withView } from '../../cluster/disclosure/files';
import { run, revert, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { ask, fileMode, readText } from '../../hosts/ask';

const CONFIG = '/etc/selinux/config';

interface Observed {
  /** "Enforcing", "Permissive", "Disabled"; undefined if the host has no SELinux. */
  readonly mode: string | undefined;
  readonly config: string | undefined;
  readonly configMode: number;
  /** The mode for the next boot in the file, as read by libselinux; undefined if it has none, which means permissive. */
  readonly atBoot: 'enforcing' | 'permissive' | 'disabled' | undefined;
  /** The kernel's parameter at this boot, or at the next one, if it overrides the file. */
  readonly kernel: 'selinux=0' | 'enforcing=1' | undefined;
}

/**
 * Sets SELinux to permissive, now and after a reboot, because the volumes of Kubernetes' static pods have no labels on EL7.
 * kubeadm's instructions require the same. Disabled stays disabled.
 */
export function selinux(): Step {
  return step({
    id: 'selinux',
    title: 'Set SELinux to permissive',
    probe: readSelinux,
    plan: ({ mode, config = '', configMode }) => {
      // Every such line, because the one that counts depends on the version. The rest of the line is kept.
      const content = config
        .split('\n')
        .map(line => (wordOf(line) === 'enforcing' ? line.replace(ENFORCING, '$1permissive') : line))
        .join('\n');
      const back = revert(
        'Set SELinux to enforcing',
        ['setenforce', '1'],
        30_000,
        ['getenforce'],
        '^Permissive',
      );
      return [
        content === config ? [] : write(CONFIG, withView(content, variablesView), configMode),
        mode === 'Enforcing'
          ? run('Set SELinux to permissive until the next boot', ['setenforce', '0'], 30_000, {
              undo: [back],
            })
          : [],
      ];
    },
  });
}

/** The current mode, and the file that determines the mode of the next boot. */
export async function readSelinux(host: HostReader): Promise<Observed> {
  const { code, stdout } = await ask(host, 'getenforce', []);
  const config = await host.read(CONFIG);
  const running = await readText(host, '/proc/cmdline');
  const next = await ask(host, 'grubby', ['--info=DEFAULT']);
  return {
    mode: code === 0 ? stdout.trim() : undefined,
    config: config?.toString('utf8'),
    configMode: await fileMode(host, CONFIG),
    atBoot: (config?.toString('utf8') ?? '')
      .split('\n')
      .map(wordOf)
      .find(word => word !== undefined),
    kernel: parameterOf(next.code === 0 ? (/^args="(.*)"$/m.exec(next.stdout)?.[1] ?? running) : running),
  };
}

/**
 * The first line counts that starts with SELINUX= and one of three words, in any case and with any text after it
 * (libselinux: selinux_config.c, selinux_getenforcemode). Only some versions ignore blanks before the word.
 */
const LINE = /^(SELINUX=\s*)([A-Za-z]+)/;
const ENFORCING = /^(SELINUX=\s*)enforcing/i;
const WORDS = ['enforcing', 'permissive', 'disabled'] as const;

function wordOf(line: string): (typeof WORDS)[number] | undefined {
  const found = LINE.exec(line)?.[2]?.toLowerCase() ?? '';
  return WORDS.find(word => found.startsWith(word));
}

/** The last one wins, and any number except 0 means yes (libselinux: load_policy.c, selinux_init_load_policy). */
function parameterOf(cmdline: string): Observed['kernel'] {
  const last = (name: string): string | undefined =>
    [...cmdline.matchAll(new RegExp(`(?<!\\S)${name}=(\\S*)`, 'g'))].pop()?.[1];
  if (/^0+$/.test(last('selinux') ?? '')) return 'selinux=0';
  return /^[+-]?0*[1-9]/.test(last('enforcing') ?? '') ? 'enforcing=1' : undefined;
}
