import { constants } from 'node:os';
import type {
  CertificateSpec,
  Change,
  Content,
  ChangeContext,
  PerformableChange,
  Unsynced,
} from '../engine/change';
import { reasonIn, sentenceOf } from '../engine/answer';
import { Failure, fileReason } from '../engine/failure';
import type { Command, CommandResult, Host } from '../engine/host';
import { Secret } from '../engine/secret';
import { commandLine } from '../engine/watch';
import { bootId, fileMode, readOptionalText } from '../hosts/ask';
import { flushFileSystems } from '../hosts/flush';
import { CLUSTER_CA } from '../hosts/paths';
import { makeCertificate } from '../pki/make';
import { parseKey } from '../pki/parse';
import { contentBytes, isBuilt } from './fill-template';
import { CERTIFICATE_MODE, KEY_MODE } from './desired';
import { unsyncedOf } from './unsynced';
import { PASS_EXCLUDES, repositoryFlags, YUM_MS, yumCommand } from '../packages/yum';

const SERVICE_MS = 3 * 60 * 1000;
const LINES_SHOWN = 15;
/** The reason may be farther up: yum lists all packages after it. */
const LINES_KEPT = 100;

type ServiceChange = Extract<Change, { kind: 'service' }>;

/** Makes one change. Every kind is idempotent. If a command fails, it throws the Failure "command-failed"; if the API refuses an object, "object-not-stored". */
export async function perform(host: Host, change: PerformableChange, context: ChangeContext): Promise<void> {
  const act = () => legible(placeOf(change), () => performKind(host, change, context));
  const unsynced = unsyncedOf(change);
  await (unsynced === undefined ? act() : durably(host, unsynced, act, context));
}

async function durably(
  host: Host,
  { marker, content, paths }: Unsynced,
  act: () => Promise<void>,
  context: ChangeContext,
): Promise<void> {
  const boot = await bootId(host);
  const text = `${typeof content === 'string' ? content : await outputOf(host, content)}\n${boot}\n`;
  const earlier = (await readOptionalText(host, marker)) ?? text;
  // A host that is reached over ssh may boot during the change, or between its attempts. Then the marker stays for the next probe.
  if (earlier !== text) return act();
  await legible(marker, () => host.write(marker, Buffer.from(text), 0o600));
  const sync = async (): Promise<void> => {
    await performKind(host, flushFileSystems(paths), context);
    if ((await bootId(host)) === boot) await legible(marker, () => host.remove(marker));
  };
  await act().catch(async (error: unknown) => {
    await sync().catch(() => undefined);
    throw error;
  });
  await sync();
}

async function outputOf(host: Host, command: Command): Promise<string> {
  const result = await host.query(command, { timeoutMs: SERVICE_MS });
  if (result.code !== 0) throw commandFailed(commandLine(command), command, SERVICE_MS, result, []);
  return result.stdout;
}

async function performKind(host: Host, change: PerformableChange, context: ChangeContext): Promise<void> {
  switch (change.kind) {
    case 'write':
      await host.write(change.path, await contentOf(host, change.path, change.content, context), change.mode);
      return;
    case 'directory':
      await host.makeDirectory(change.path, change.mode);
      return;
    case 'link':
      await host.link(change.path, change.target);
      return;
    case 'remove':
      await host.remove(change.path);
      return;
    case 'install':
      await install(host, change.packages, context);
      return;
    case 'service':
      await execute(host, commandLine(serviceCommand(change)), serviceCommand(change), SERVICE_MS, context);
      return;
    case 'certificate':
      await certify(host, change.certificate, context);
      return;
    case 'run': {
      const { title, command, timeoutMs, already, keepOutput: kept } = change;
      const { stdout } = await execute(host, title, command, timeoutMs, context, already);
      if (kept) await host.write(kept.path, Buffer.from(stdout), kept.mode);
      return;
    }
    case 'merge':
      await merge(host, change, context);
  }
}

async function merge(
  host: Host,
  { title, request, content, already, hint }: Extract<Change, { kind: 'merge' }>,
  context: ChangeContext,
): Promise<void> {
  const body = (await contentOf(host, request.url, content, context)).toString('utf8');
  context.note(`${request.method ?? 'PATCH'} ${request.url}`);
  const answer = await host.merge({ ...request, body });
  if ('status' in answer && answer.status < 300) return;
  const why =
    'error' in answer
      ? `no answer: ${answer.error}`
      : `HTTP ${answer.status}: ${sentenceOf(answer.body) ?? 'an empty answer'}`;
  context.output('stderr', why);
  if (already !== undefined && new RegExp(already).test(why)) return;
  throw new Failure({
    code: 'object-not-stored',
    message: `${title}: ${why}.`,
    hint:
      hint ??
      'Check whether the API answers (kubectl get nodes), and retry. The object in the cluster is unchanged.',
  });
}

/** Errors of the file system (full, read-only, another file type) are expected problems, not bugs of the installer. */
async function legible(place: string | undefined, change: () => Promise<void>): Promise<void> {
  try {
    await change();
  } catch (error) {
    const { code, path, syscall } = error as NodeJS.ErrnoException;
    if (
      !(error instanceof Error) ||
      error instanceof Failure ||
      code === undefined ||
      syscall === undefined
    ) {
      throw error;
    }
    throw new Failure({
      code: 'file-not-written',
      message: `${place ?? path ?? 'A file'} cannot be changed: ${fileReason(code)}.`,
      hint: 'Fix that and retry; the previous file is unchanged.',
      seen: [error.message],
    });
  }
}

/** The path that a change writes. Errors of open files have no path, and those of new files have their temporary name. */
function placeOf(change: PerformableChange): string | undefined {
  if (change.kind === 'certificate') return `${change.certificate.certPath} or its key`;
  if (change.kind === 'run') return change.keepOutput?.path;
  return 'path' in change ? change.path : undefined;
}

/** The command for a service change. */
export function serviceCommand(change: ServiceChange): Command {
  const args = change.action === 'reload-units' ? ['daemon-reload'] : [change.action, change.unit];
  return { file: 'systemctl', args };
}

/** yum exits with 0 even if it skipped a package, so check each package with rpm. */
async function install(host: Host, packages: readonly string[], context: ChangeContext): Promise<void> {
  await execute(
    host,
    `Installing ${packages.join(', ')}`,
    yumCommand('install', packages, await repositoryFlags(host)),
    YUM_MS,
    context,
  );
  const missing: string[] = [];
  for (const wanted of packages) {
    // yum accepts a pattern such as "kubernetes-cni-0.*", `rpm -q` does not.
    const name = wanted.replace(/-[\d.]+\*$/, '');
    const { code } = await host.query({ file: 'rpm', args: ['-q', name] });
    // The wanted name may also be one that another package provides.
    const named =
      code === 0 || (await host.query({ file: 'rpm', args: ['-q', '--whatprovides', name] })).code === 0;
    if (!named) missing.push(name);
  }
  if (missing.length === 0) return;
  throw new Failure({
    code: 'package-not-installed',
    message: `yum reported success, but ${missing.join(', ')} ${missing.length === 1 ? 'is' : 'are'} not installed.`,
    hint: `Check whether a repository has ${missing.length === 1 ? 'it' : 'them'}: \`yum ${PASS_EXCLUDES} --showduplicates list ${missing.join(' ')}\`. Check includepkgs= in /etc/yum.repos.d, and \`yum versionlock list\`.`,
  });
}

async function execute(
  host: Host,
  title: string,
  command: Command,
  timeoutMs: number,
  context: ChangeContext,
  already?: string,
): Promise<CommandResult> {
  const last: string[] = [];
  context.note(`$ ${commandLine(command)}`);
  const result = await host.execute(command, {
    timeoutMs,
    ...(context.signal && { signal: context.signal }),
    onLine: (stream, colored) => {
      // kubeadm also uses colors without a terminal.
      const line = colored.replace(/\x1b\[[\d;]*m/g, '');
      context.output(stream, line);
      last.push(line);
      if (last.length > LINES_KEPT) last.shift();
    },
  });
  context.note(`exit code ${result.code}`);
  const accepted = already !== undefined && new RegExp(already).test(last.join('\n'));
  if (result.code !== 0 && !accepted) throw commandFailed(title, command, timeoutMs, result, last);
  return result;
}

function commandFailed(
  title: string,
  command: Command,
  timeoutMs: number,
  { code, stderr }: CommandResult,
  last: readonly string[],
): Failure {
  const messages = (last.length > 0 ? last : stderr.split('\n')).flatMap(line => sentenceOf(line) ?? []);
  const seen = messages.slice(-LINES_SHOWN);
  const signal = Object.entries(constants.signals).find(([, number]) => number === code - 128)?.[0];
  if (signal !== undefined) {
    return new Failure({
      code: 'command-killed',
      message: `${title}: ${command.file} was terminated by ${signal} from outside of the installer.`,
      hint: 'If `dmesg` shows that the kernel has killed it, this host needs more memory. Then run again: it continues.',
      ...(seen.length > 0 && { seen }),
    });
  }
  const why = reasonIn(messages);
  const what =
    code === 127
      ? `the program ${command.file} does not exist on this host`
      : code === 126 && seen.length === 0 // Without a word from the program: it did not start.
        ? `${command.file} cannot be executed (is it on a file system that is mounted with noexec? see findmnt)`
        : code === 124
          ? `${command.file} did not finish within ${Math.round(timeoutMs / 1000)} s and was stopped`
          : `${command.file} exited with code ${code}${why === undefined ? '' : `: ${why.replace(/[.\s]+$/, '')}`}`;
  // A script may have hundreds of lines.
  const args = command.args.map(word => (word.split('\n').length > 3 ? 'SCRIPT' : word));
  return new Failure({
    code: 'command-failed',
    message: `${title}: ${what}.`,
    hint: `Fix the cause that its last lines show; the log has the full output. The command was: ${commandLine({ ...command, args })}`,
    ...(seen.length > 0 && { seen }),
  });
}

async function contentOf(host: Host, path: string, content: Content, context: ChangeContext) {
  if (isBuilt(content)) return content.build(context);
  const { bytes, missing, secrets } = await contentBytes(host, content);
  for (const secret of secrets) context.secret(secret);
  if (bytes !== undefined) return bytes;
  throw new Failure({
    code: 'file-missing',
    message: `${path} is created from ${missing ?? 'a file'}, which does not exist.`,
    hint: 'An earlier step creates that file: go back to it.',
  });
}

/** Write the key first: a crash in between leaves an invalid pair, which an installation or renewal creates again, but never a certificate without its key. */
async function certify(host: Host, spec: CertificateSpec, context: ChangeContext): Promise<void> {
  const issuer = spec.issuer && {
    cert: await mustRead(host, spec.issuer.certPath, spec.certPath),
    key: new Secret(await mustRead(host, spec.issuer.keyPath, spec.certPath)),
  };
  const kept = spec.usage === 'ca' ? await keyLeftAlone(host, spec) : undefined;
  const made = await makeCertificate(spec, { ...(issuer && { issuer }), ...(kept && { key: kept }) });
  context.secret(made.key);
  // On a hardened host, only root may read certificates.
  const like = (await host.stat(spec.certPath)) === undefined ? CLUSTER_CA.certPath : spec.certPath;
  const mode = CERTIFICATE_MODE & (await fileMode(host, like));
  await host.write(spec.keyPath, Buffer.from(made.key.reveal()), KEY_MODE);
  await host.write(spec.certPath, Buffer.from(made.cert), mode);
}

/** A CA's key without a certificate may have signed something, so it is used again instead of replaced. */
async function keyLeftAlone(host: Host, spec: CertificateSpec): Promise<Secret | undefined> {
  const bytes = await host.read(spec.keyPath);
  if (bytes === undefined || parseKey(bytes) === undefined) return undefined;
  return new Secret(bytes.toString('utf8'));
}

async function mustRead(host: Host, path: string, wanted: string): Promise<string> {
  const bytes = await host.read(path);
  if (bytes !== undefined) return bytes.toString('utf8');
  throw new Failure({
    code: 'file-missing',
    message: `${wanted} cannot be signed: ${path} does not exist.`,
    hint: `Restore the CA's certificate and key, or go back to the step that creates them.`,
  });
}
