import { Failure, failureIn } from '../engine/failure';
import type { CommandResult, HostReader } from '../engine/host';
import { textOf } from '../engine/text-bytes';
import { BOOT_ID, JOIN_WORKER, KEPT_KUBEADM_CONFIG, PACKAGES_MARKER } from './paths';

/** Runs a program in the C locale, so that its output can be parsed in any language setting. */
export function ask(
  host: HostReader,
  file: string,
  args: readonly string[],
  timeoutMs = 30_000,
): Promise<CommandResult> {
  return host.query({ file, args, env: { LC_ALL: 'C' } }, { timeoutMs });
}

/** Whether a program was stopped after its timeout, or reports that its daemon did not answer in time. */
export function isUnanswered({ code, stderr }: CommandResult): boolean {
  // Over ssh, `timeout` exits with 137 if it needs SIGKILL, and the output may begin with warnings of sudo.
  if (code === 124 || code === 137) return true;
  return code !== 0 && /^(?!sudo: ).*(?:timed out|deadline exceeded)/m.test(stderr);
}

const SILENT = {
  systemctl: {
    timeoutMs: 30_000,
    hint: 'Check the load of the host, and `journalctl -b _PID=1`. If systemd hangs, reboot.',
  },
  rpm: {
    timeoutMs: 120_000,
    hint: 'Wait until no program uses its database (yum, yum-cron, PackageKit). If `rpm -q rpm` still hangs, stop it, and remove its stale locks: `rm -f /var/lib/rpm/__db.*`.',
  },
  'firewall-cmd': {
    timeoutMs: 60_000,
    hint: 'Check the load of the host, and `journalctl -u firewalld`.',
  },
} as const;

/** The repair of rpm's database. */
export const REBUILD_RPM =
  'While no yum or rpm runs, rebuild the database: `rm -f /var/lib/rpm/__db.*; rpm --rebuilddb`.';

/** Like `ask`, but throws the Failure "program-silent" or "rpm-database": no answer must not count as a stopped service, a missing package or a closed port. */
export async function askOrFail(
  host: HostReader,
  file: keyof typeof SILENT,
  args: readonly string[],
): Promise<CommandResult> {
  const { timeoutMs, hint } = SILENT[file];
  const result = await ask(host, file, args, timeoutMs);
  // rpm then also says that a package is not installed, with the same exit code.
  if (/cannot open (?:Packages database|\w+ index)/.test(result.stderr)) {
    throw new Failure({
      code: 'rpm-database',
      message: `rpm cannot open its database on ${host.name}, as after a yum that was interrupted.`,
      hint: `${REBUILD_RPM} Then run the same command again.`,
      seen: lines(result.stderr).slice(0, 3),
    });
  }
  if (!isUnanswered(result)) return result;
  throw new Failure({
    code: 'program-silent',
    message: `${file} does not answer on ${host.name}.`,
    hint: `${hint} Then run the same command again.`,
    seen: lines(result.stderr).slice(-3),
  });
}

/** The content of a text file; empty if it does not exist. */
export async function readText(host: HostReader, path: string): Promise<string> {
  return (await readOptionalText(host, path)) ?? '';
}

/** The same; undefined if it does not exist. */
export async function readOptionalText(host: HostReader, path: string): Promise<string | undefined> {
  return (await host.read(path))?.toString('utf8');
}

/** The contents of several text files, in their order; empty for one that does not exist. */
export function readTexts(host: HostReader, paths: readonly string[]): Promise<readonly string[]> {
  return Promise.all(paths.map(path => readText(host, path)));
}

/** Reads a file. One in root's home counts as absent if it cannot be read: a file server may refuse root, and the cluster needs nothing there. */
export function readTolerantOfHome(host: HostReader, path: string): Promise<Buffer | undefined> {
  return host.read(path).catch((error: unknown) => {
    if (!path.startsWith('/root/') || failureIn(error)?.report.code !== 'file-not-read') throw error;
    return undefined;
  });
}

/** Like `readText`, for a site's file that is written again: bytes that are not UTF-8 stay as they are. */
export async function readToEdit(host: HostReader, path: string): Promise<string> {
  return textOf((await host.read(path)) ?? Buffer.alloc(0));
}

/** The mode for a file that is written again: its own, or 0644 for a new one. One that replaces a link must not be more open than the link's target. */
export async function fileMode(host: HostReader, path: string): Promise<number> {
  const stat = await host.stat(path);
  if (stat?.kind !== 'link') return stat?.kind === 'file' ? stat.mode : 0o644;
  const { code, stdout } = await ask(host, 'stat', ['-L', '-c', '%a', '--', path]);
  return code === 0 ? parseInt(stdout, 8) & 0o644 : 0o644;
}

/** Resolves links: a link such as latest.db may point to another snapshot by the time it is read again. */
export async function targetOf(host: HostReader, path: string): Promise<string> {
  if ((await host.stat(path))?.kind !== 'link') return path;
  const { code, stdout } = await host.query({ file: 'readlink', args: ['-e', '--', path] });
  return code === 0 ? stdout.trim() : path;
}

/** The lines, without empty ones. */
export function lines(text: string): readonly string[] {
  return text.split('\n').filter(line => line.trim() !== '');
}

/** The existing ones of some paths, without duplicates. */
export async function present(host: HostReader, paths: readonly string[]): Promise<readonly string[]> {
  const all = [...new Set(paths)];
  const stats = await Promise.all(all.map(path => host.stat(path)));
  return all.filter((_, at) => stats[at] !== undefined);
}

/** Changes with every boot. */
export async function bootId(host: HostReader): Promise<string> {
  return (await readText(host, BOOT_ID)).trim();
}

/** Whole seconds since the first process started, whatever was done to the clock; NaN if unknown. Its start is field 22, in 10 ms (proc(5)). */
export async function secondsSinceBoot(host: HostReader): Promise<number> {
  const [uptime, init] = await Promise.all([readText(host, '/proc/uptime'), readText(host, '/proc/1/stat')]);
  return Math.floor(parseFloat(uptime) - Number(init.split(' ')[21]) / 100);
}

/** The hostname in lower case, like the names of nodes; empty if it is not set. */
export async function hostnameOf(host: HostReader): Promise<string> {
  return (await host.query({ file: 'hostname', args: [] })).stdout.trim().toLowerCase();
}

/**
 * Whether a cluster installation has finished on this host: the join command is written after kubeadm, and the record that
 * each of several masters has is stored at the very end. From then on, nothing of the cluster is overwritten.
 */
export async function isFinished(host: HostReader): Promise<boolean> {
  const found = await Promise.all([JOIN_WORKER, KEPT_KUBEADM_CONFIG].map(path => host.stat(path)));
  return found.some(stat => stat !== undefined);
}

/** The state of a systemd unit; every field is empty if systemd does not know it. */
export interface Unit {
  /** "loaded", "masked", "not-found". */
  readonly loaded: string;
  /** "active", "inactive", "failed", "activating". */
  readonly active: string;
  /** "enabled", "disabled", "static", "masked". */
  readonly file: string;
  /** The process id, 0 if there is none. */
  readonly pid: number;
}

const PROPERTIES = 'LoadState,ActiveState,UnitFileState,MainPID';

/** Reads the state of a service; `show` also returns exit code 0 for units that do not exist. */
export async function readUnit(host: HostReader, unit: string): Promise<Unit> {
  const { stdout } = await askOrFail(host, 'systemctl', ['show', `--property=${PROPERTIES}`, unit]);
  const [found = {}] = blocks(stdout);
  const loaded = found['LoadState'] ?? '';
  // systemd also calls a unit masked if a power cut has emptied its file. Its package will be reinstalled.
  const isEmptied =
    loaded === 'masked' &&
    (await host.stat(PACKAGES_MARKER)) !== undefined &&
    (await host.stat(`/usr/lib/systemd/system/${unit}`))?.size === 0;
  return {
    loaded: isEmptied ? 'not-found' : loaded,
    active: found['ActiveState'] ?? '',
    file: found['UnitFileState'] ?? '',
    pid: Number(found['MainPID'] ?? 0),
  };
}

/**
 * journalctl's arguments for a service's own output, and systemd's messages about it.
 * EL7's docker also writes the output of all containers to its unit's journal, through another transport.
 */
export function journalOf(unit: string): readonly string[] {
  return ['-u', unit, '_TRANSPORT=stdout', '+', '_PID=1'];
}

/** Whether the kubelet runs on a host, according to systemd. */
export async function kubeletRuns(host: HostReader): Promise<boolean> {
  const { code } = await host.query({ file: 'systemctl', args: ['is-active', '--quiet', 'kubelet.service'] });
  return code === 0;
}

/** Parses the output of `systemctl show`: a block of properties for each unit. */
export function blocks(stdout: string): readonly Readonly<Record<string, string>>[] {
  return stdout
    .split(/\n\s*\n/)
    .map(block =>
      Object.fromEntries(
        lines(block).map(line => {
          const at = line.indexOf('=');
          return [line.slice(0, at), line.slice(at + 1)] as const;
        }),
      ),
    )
    .filter(block => Object.keys(block).length > 0);
}

/** Whether a service stops and starts with another unit. */
export async function stopsWith(host: HostReader, service: string, unit: string): Promise<boolean> {
  const { stdout } = await ask(host, 'systemctl', ['show', '--property=Requires,BindsTo', service]);
  return stdout.includes(unit);
}

/** The version of the installed kubelet, "1.20.2"; undefined if there is none. */
export async function kubeletVersion(host: HostReader): Promise<string | undefined> {
  return /v(\d+\.\d+\.\d+)/.exec((await ask(host, 'kubelet', ['--version'])).stdout)?.[1];
}
