import { isAbsolute, join } from 'node:path';
import type { HostReader } from '../engine/host';
import { Secret } from '../engine/secret';
import { shell } from '../engine/shell';
import type { Fault } from './fields';
import { readNamed, type NamedFile } from './named-file';
import type { Collector } from './resolve';
import type { SshAccess } from './settings';

/** --ssh and its related flags, as given. */
export interface RawSsh {
  readonly user?: string;
  readonly keyFile?: { readonly argument: string; readonly path: string };
  readonly password?: Secret;
  /** Where ssh was chosen, if not with the flag. */
  readonly source?: string;
}

/** What the flags say; a relative path of a key is below the working directory. */
export function rawSsh(
  { user, keyFile: argument, password }: Partial<Record<'user' | 'keyFile' | 'password', string>>,
  workingDirectory: string,
): RawSsh {
  return {
    ...(user === undefined ? {} : { user }),
    ...(password === undefined ? {} : { password: new Secret(password) }),
    ...(argument === undefined
      ? {}
      : { keyFile: { argument, path: isAbsolute(argument) ? argument : join(workingDirectory, argument) } }),
  };
}

const OTHERS_OR_GROUP = 0o077;
/** ssh compares the first and the last line with their line ends (OpenSSH: sshkey.c, MARK_END). */
const WHOLE_KEY = /^-----BEGIN OPENSSH PRIVATE KEY-----\n[^\r]*\n-----END OPENSSH PRIVATE KEY-----\n/;
/** A name that ssh does not parse as an option; with an optional domain before or after it. */
const USER = /^[A-Za-z_][A-Za-z0-9_.@\\-]{0,63}$/;

const PRIVATE_KEY = /^-----BEGIN [A-Z ]*PRIVATE KEY-----/m;

function sshReads(text: string): boolean {
  return text.includes('BEGIN OPENSSH PRIVATE KEY') ? WHOLE_KEY.test(text) : PRIVATE_KEY.test(text);
}

/** The text of a key without the blanks that a copy has added around its lines. */
function tidied(text: string): string {
  return `${text
    .trim()
    .split('\n')
    .map(line => line.trim())
    .join('\n')}\n`;
}

function keyFault(read: NamedFile | undefined, host: HostReader, path: string): Fault | undefined {
  const right = 'the file of a private key of this host, mode 0600';
  if (read === undefined) return { wrong: `does not exist on ${host.name}`, right };
  if ('wrong' in read) return { wrong: read.wrong, right };
  const { text, stat } = read;
  if (text.startsWith('PuTTY-User-Key-File')) {
    const right = `the key in the form of OpenSSH (${shell`puttygen ${path} -O private-openssh -o ${path}.pem`})`;
    return { wrong: 'is a key of PuTTY', right };
  }
  if (!sshReads(tidied(text))) {
    return { wrong: 'is not a private key', right: path.endsWith('.pub') ? path.slice(0, -4) : right };
  }
  if (stat?.kind === 'file' && (stat.mode & OTHERS_OR_GROUP) !== 0) {
    return {
      wrong: `can be read by other users (mode 0${stat.mode.toString(8)}), so ssh does not use it`,
      right: 'mode 0600 (chmod 600)',
    };
  }
  return undefined;
}

/** How to connect to the other masters, with --ssh. ssh reads the key, or a copy of it. */
export async function sshAccess(
  collector: Pick<Collector, 'problems' | 'shown'>,
  host: HostReader,
  inputs: RawSsh | undefined,
): Promise<SshAccess | undefined> {
  if (inputs === undefined) return undefined;
  const { user = 'root', keyFile, password, source = 'flag --ssh' } = inputs;
  if (!USER.test(user)) {
    collector.problems.push({
      field: '--ssh-user',
      value: user,
      where: 'flag',
      wrong: 'is not a user name',
      right: 'root, or a user with sudo',
    });
  }
  const read = keyFile && (await readNamed(host, keyFile.path));
  const fault = keyFile && keyFault(read, host, keyFile.path);
  const isCopied =
    fault === undefined && read !== undefined && 'text' in read && !sshReads(read.bytes.toString('latin1'));
  if (keyFile !== undefined && fault !== undefined) {
    collector.problems.push({ field: '--ssh-key', value: keyFile.argument, where: 'flag', ...fault });
  }
  collector.shown.push({
    name: '--ssh',
    value: `as ${user}, with ${keyFile === undefined ? "ssh's default key" : `the key ${keyFile.path}`}`,
    source,
  });
  return {
    ...(inputs.user === undefined ? {} : { user }),
    ...(keyFile === undefined ? {} : { keyFile: keyFile.path }),
    ...(isCopied && { key: new Secret(tidied(read.text)) }),
    ...(password && { password }),
  };
}
