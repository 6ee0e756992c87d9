import { open, rm, type FileHandle } from 'node:fs/promises';
import { resolve } from 'node:path';
import { EXIT } from '../../engine/exit-codes';
import { Failure, fileReason } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { Redactor } from '../../engine/redact';
import { stamp } from '../../engine/format';
import { LocalHost } from '../../hosts/local';
import type { Problem } from '../../inputs/settings';
import type { Opened } from '../../installer';
import { problemsText } from '../../renderers/texts';
import { runtimeOf, runtimeOn, RUNTIMES } from '../../runtime';
import type { ProcessContext } from '../../run/process-context';
import { tarball, collect, type Collected, settingsParts } from './collect';
import { hostParts } from './parts';
import { hostSecrets } from './secrets';

export interface SupportBundleRequest {
  /** The file to write, as given; by default, one with the host's name and the time. */
  readonly file: string | undefined;
  /** The files with secrets that the command line names. */
  readonly secretFiles: readonly string[];
}

/** What a bundle needs from the process and the installer. */
export interface BundleContext {
  readonly host: HostReader;
  readonly workingDirectory: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly product: string;
  readonly root: boolean;
  readonly signal: AbortSignal;
  readonly print: (text: string) => void;
  readonly complain: (text: string) => void;
  /** Opens the installer, for its values and its plan. */
  readonly openInstaller: () => Promise<Opened>;
  readonly date?: () => Date;
}

/** Writes an archive with everything that helps a remote analysis, without secrets; returns the exit code. */
export async function supportBundle(request: SupportBundleRequest, context: BundleContext): Promise<number> {
  const { host, product, root, signal } = context;
  const date = (context.date ?? (() => new Date()))();
  const name = `kube-el7-install-support-${host.name.replace(/[^A-Za-z0-9._-]/g, '-').slice(0, 100)}`;
  const path = resolve(context.workingDirectory, request.file ?? `${name}-${stamp(date)}.tar.gz`);
  const file = await created(path);
  if ('problem' in file) {
    context.complain(problemsText([file.problem]));
    return EXIT.invalid;
  }
  signal.addEventListener('abort', () => {
    context.complain('Interrupted: the archive will contain only what has been collected so far.\n');
  });
  let written = false;
  try {
    const redactor = new Redactor();
    const { settings, parts } = await settingsParts(context.openInstaller);
    // A host that cannot be read still gets a bundle, which lists what is missing.
    const runtime =
      settings === undefined ? await runtimeOn(host).catch(() => RUNTIMES.docker) : runtimeOf(settings);
    const { secrets, unread } = await hostSecrets(host, ownFiles(request, context), runtime);
    redactor.addWithin([secrets, settings?.registry.login?.password, settings?.token]);
    const version = {
      name: 'versions/product',
      kind: 'text',
      text: `${product}\nnode ${process.version}\n`,
    } as const;
    const collected = await collect(
      [version, ...parts, ...(await hostParts(host, runtime))],
      host,
      redactor,
      signal,
    );
    const index = indexText(collected, {
      product,
      host: host.name,
      date,
      root,
      secrets: secrets.length,
      unread,
    });
    const entries = [
      { name: 'README.txt', content: Buffer.from(redactor.text(index)) },
      ...collected.entries,
    ];
    const inFolder = entries.map(entry => ({ ...entry, name: `${name}/${entry.name}` }));
    await store(file.handle, path, await tarball(inFolder, date.getTime() / 1000));
    written = true;
    const counts = `${collected.entries.length} items collected, ${collected.missing.length} missing`;
    context.print(`${path}\n${counts}: see README.txt in it for the list and the reasons.\n`);
    return signal.aborted ? EXIT.interrupted : EXIT.done;
  } finally {
    await file.handle.close();
    if (!written) await rm(path, { force: true });
  }
}

/** An error of write(2) has no path, so the file is named here. */
async function store(handle: FileHandle, path: string, content: Buffer): Promise<void> {
  try {
    await handle.writeFile(content);
    await handle.sync();
  } catch (error) {
    throw new Failure({
      code: 'disk-full',
      message: `${path} cannot be written: ${fileReason((error as NodeJS.ErrnoException).code ?? '')}.`,
      hint: 'Name a file on another file system: `kube-el7-install support-bundle FILE`',
    });
  }
}

/** Writes a support bundle of this host; the first printed line is its path. */
export function bundleHere(
  request: SupportBundleRequest,
  context: ProcessContext,
  openInstaller: BundleContext['openInstaller'],
): Promise<number> {
  return supportBundle(request, { ...context, host: new LocalHost(), openInstaller });
}

/** Files with secrets that only this user or this command knows. */
function ownFiles({ secretFiles }: SupportBundleRequest, context: BundleContext): readonly string[] {
  const home = context.environment['HOME'];
  return [
    ...(home === undefined
      ? []
      : ['.kube/config', '.docker/config.json', '.netrc', '.curlrc'].map(name => `${home}/${name}`)),
    ...secretFiles,
  ];
}

/** Creates a file that only root can read; never overwrites an existing one. */
async function created(
  path: string,
): Promise<{ readonly handle: FileHandle } | { readonly problem: Problem }> {
  try {
    return { handle: await open(path, 'wx', 0o600) };
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException;
    const reasons: Readonly<Record<string, string>> = {
      EEXIST: 'already exists, and is not overwritten',
      ENOENT: 'is in a directory that does not exist',
      ENOTDIR: 'is in something that is not a directory',
      EACCES: 'cannot be written by this user',
    };
    const wrong = reasons[code ?? ''] ?? `cannot be written: ${message}`;
    const right = 'the name of a new file, such as /tmp/bundle.tar.gz';
    return { problem: { field: 'file', value: path.slice(0, 200), where: 'argument', wrong, right } };
  }
}

/** The description of a bundle: its contents, the missing items with their reasons, and the handling of secrets. */
export function indexText(
  { entries, missing }: Collected,
  about: {
    readonly product: string;
    readonly host: string;
    readonly date: Date;
    readonly root: boolean;
    readonly secrets: number;
    readonly unread: readonly string[];
  },
): string {
  const { product, host, date, root, secrets, unread } = about;
  return [
    `Support bundle of ${host}, ${date.toISOString()}, created by ${product}`,
    '',
    'Secrets',
    '  The bundle contains no files with keys, tokens or kubeconfigs. In all texts, [secret]',
    `  replaces the ${secrets} secrets that were found on this host, in every encoding, and`,
    '  everything with the name or the form of a secret. Of files, objects and flags, only values',
    '  that are known to be harmless are shown; [hidden] replaces the rest.',
    ...(unread.length === 0
      ? []
      : ['  These files could not be searched for secrets:', ...unread.map(path => `    ${path}`)]),
    '  It contains host names, addresses and versions of this site.',
    ...(root
      ? []
      : [
          '',
          'It was not created by root, so much is missing. Run the command as root for a complete bundle.',
        ]),
    '',
    `Contents (${entries.length})`,
    ...entries.map(({ name, content }) => `  ${String(content.length).padStart(9)}  ${name}`),
    '',
    `Missing (${missing.length})`,
    ...missing.map(({ name, why }) => `  ${name}: ${why}`),
    '',
  ].join('\n');
}
