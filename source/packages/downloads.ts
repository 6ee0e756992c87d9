import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { posix } from 'node:path';
import { Failure } from '../engine/failure';
import type { Command, CommandResult, Host, HostReader } from '../engine/host';
import { Secret } from '../engine/secret';
import { lines } from '../hosts/ask';
import { readYumConfiguration } from './yum-configuration';

const DOWNLOAD_MS = 60 * 60_000;
const CHECKSUM_MS = 120_000;
/** curl's exit code for an HTTP status of 400 or more. */
const HTTP_ERROR = 22;

/** The strongest first. dl.k8s.io has SHA-512 from 1.12 on, and only SHA-1 before (kubernetes#68555). */
const ALGORITHMS = ['sha512', 'sha256', 'sha1'] as const;

interface Checksum {
  readonly algorithm: (typeof ALGORITHMS)[number];
  readonly digest: string;
}

/**
 * curl, with the host's CAs and the proxy of yum.conf, so that it gets wherever yum does. No redirect leaves TLS.
 * The proxy may have a password, so it is passed on standard input.
 */
async function curl(host: HostReader, url: string, ...more: readonly string[]): Promise<Command> {
  const main = (await readYumConfiguration(host)).get('main');
  const proxy = proxyConfiguration(main);
  const args = [
    ...['-q', '--fail', '--silent', '--show-error', '--location', '--proto', '=https', '--retry', '2'],
    ...['--connect-timeout', '15', '--speed-time', '60', '--speed-limit', '1000', ...more, url],
  ];
  if (proxy === '') return { file: 'curl', args };
  return { file: 'curl', args: [...args, '--config', '-'], input: new Secret(proxy) };
}

/** A line for curl's --config. */
function option(name: string, value: string): string {
  return `${name} = "${value.replace(/["\\]/g, '\\$&')}"\n`;
}

/** yum's proxy as lines for curl's --config; empty without one. */
function proxyConfiguration(options: ReadonlyMap<string, string> | undefined): string {
  const [proxy = '', user = '', password = ''] = ['proxy', 'proxy_username', 'proxy_password'].map(name =>
    options?.get(name),
  );
  if (['', '_none_', 'libproxy'].includes(proxy)) return '';
  const login = user === '' ? '' : `${option('proxy-user', `${user}:${password}`)}proxy-anyauth\n`;
  return option('proxy', proxy) + login;
}

/** Saves a repository's key, with its proxy and login. The URL may have a password, so it is passed on standard input too. */
export function keyDownload(url: string, access: ReadonlyMap<string, string>, path: string): Command {
  const [user = '', password = ''] = [access.get('username'), access.get('password')];
  const login = user === '' ? '' : option('user', `${user}:${password}`);
  const redirects = /^https:/i.test(url) ? ['--proto-redir', '=https'] : [];
  return {
    file: 'curl',
    args: [
      ...['-q', '--fail', '--silent', '--globoff', '--location', ...redirects, '--retry', '2'],
      ...['--connect-timeout', '15', '--create-dirs', '--output', path, '--config', '-'],
    ],
    input: new Secret(option('url', url) + login + proxyConfiguration(access)),
  };
}

/** The digest in a checksum file, which has it alone, or a name after it; undefined if the text is something else. */
export function digestIn(text: string, algorithm: Checksum['algorithm']): string | undefined {
  const [digest = ''] = text.trim().toLowerCase().split(/\s/);
  const { length } = createHash(algorithm).digest('hex');
  return /^[0-9a-f]+$/.test(digest) && digest.length === length ? digest : undefined;
}

/** The checksum that is published beside a file. Throws a Failure if there is none, or no answer. */
export async function publishedChecksum(host: HostReader, url: string): Promise<Checksum> {
  for (const algorithm of ALGORITHMS) {
    const result = await host.query(await curl(host, `${url}.${algorithm}`), { timeoutMs: CHECKSUM_MS });
    if (result.code === HTTP_ERROR && /\b404\b/.test(result.stderr)) continue;
    if (result.code !== 0) throw notDownloaded(url, result);
    const digest = digestIn(result.stdout, algorithm);
    if (digest !== undefined) return { algorithm, digest };
    throw downloadFailure(
      `${url}.${algorithm} is not a checksum.`,
      "The server answers with something else, such as a proxy's page: open the URL with curl on this host.",
    );
  }
  throw downloadFailure(
    `${url} is not published.`,
    'Choose a version that was released; `kube-el7-install versions --external` lists the last one of each minor version.',
  );
}

/** Downloads a file into a folder, verifies it by its published checksum, and returns its path. */
export async function download(
  host: Host,
  url: string,
  folder: string,
  signal?: AbortSignal,
): Promise<string> {
  const { algorithm, digest } = await publishedChecksum(host, url);
  const path = posix.join(folder, posix.basename(url));
  const command = await curl(host, url, '--output', path);
  const result = await host.execute(command, { timeoutMs: DOWNLOAD_MS, ...(signal && { signal }) });
  if (result.code !== 0) throw notDownloaded(url, result);
  const hash = createHash(algorithm);
  for await (const piece of createReadStream(path)) hash.update(piece as Buffer);
  if (hash.digest('hex') === digest) return path;
  throw downloadFailure(
    `${url} does not have the checksum in ${posix.basename(url)}.${algorithm}, so it is not used.`,
    'Run again. If it fails again, something between this host and the server changes the file, such as a proxy.',
  );
}

/** By curl's exit code (curl(1), EXIT CODES). */
const HINTS: Readonly<Record<number, string>> = {
  23: 'Free space: `df -h /var/tmp`',
  35: 'This host has no common version of TLS with the server: `yum update nss curl`',
  60: "Check this host's clock. If a proxy replaces certificates, add its CA to /etc/pki/ca-trust/source/anchors, and run update-ca-trust.",
  127: 'Install curl.',
};

/** What to do if a public server answers with 401 or 403. */
export const REFUSED_BY_PUBLIC_SOURCE =
  "This public source needs no login: it refuses this host's address, at times or always, or a proxy or firewall forbids it. Try again later, or from another address (proxy= in /etc/yum.conf).";

function notDownloaded(url: string, { code, stderr }: CommandResult): Failure {
  const reason = lines(stderr).find(line => line.startsWith('curl: ')) ?? `curl exited with code ${code}`;
  return downloadFailure(
    `${url} cannot be downloaded: ${reason.replace(/^curl: \(\d+\) /, '')}`,
    (code === HTTP_ERROR && /\b40[13]\b/.test(reason) ? REFUSED_BY_PUBLIC_SOURCE : HINTS[code]) ??
      "If this host reaches the Internet only through a proxy, set proxy= in /etc/yum.conf: the installer does not use your shell's. Without Internet access, use a bundle.",
  );
}

export function downloadFailure(message: string, hint: string): Failure {
  return new Failure({ code: 'download-failed', message, hint });
}
