import { CLEAN_METADATA, PASS_EXCLUDES, PASS_OWN_EXCLUDES, repositoryFlags } from './yum';
import type { YumAction } from './yum';
import type { Command, HostReader } from '../engine/host';
import { Secret } from '../engine/secret';
import { ask } from '../hosts/ask';
import { REPOSITORY_FILE, UNVERIFIED_YUM_CACHE } from '../hosts/paths';

/** One line of the table that yum shows before its prompt. */
export interface Resolved {
  readonly name: string;
  /** Without epoch and release: "1.20.2". */
  readonly version: string;
  /** With release and architecture: "kubelet-1.20.2-0.x86_64". */
  readonly full: string;
  readonly repository: string;
  readonly does: 'install' | 'update' | 'downgrade' | 'remove' | 'skip';
  /** Whether it is a dependency, which was not requested itself. */
  readonly along: boolean;
}

/** What yum would do. */
export interface Transaction {
  /** Undefined if yum did not reach a transaction. */
  readonly packages: readonly Resolved[] | undefined;
  /** Installed packages that are replaced by others (Obsoletes). */
  readonly replaced: readonly string[];
  /** The complete output of yum. */
  readonly output: string;
  readonly code: number;
  /** The key of signed metadata is not imported yet, so yum's own cache lacks that metadata. */
  readonly unverified: boolean;
}

export interface YumOptions {
  /** The text of the .repo files that are not written yet, instead of the site's. */
  readonly repositoryText?: string | undefined;
  /** More arguments that select repositories. */
  readonly flags?: readonly string[];
  /** With the excludes in yum's configuration, which the installation ignores. */
  readonly withExcludes?: boolean;
  /** Without versionlock, priorities and similar plugins. */
  readonly withoutPlugins?: boolean;
  /** Only from yum's current cache. */
  readonly fromCache?: boolean;
}

export const TIMEOUT_MS = 180_000;

/** A site's configuration may turn off the table of packages, or color their names. --quiet still applies (yum: cli.py, getOptionsConfig). */
const PLAIN_OUTPUT = ['--debuglevel=2', '--color=never'];

/** yum 3 saves an aborted transaction in /tmp, unless autosavets is off (yum: yum/__init__.py, buildTransaction). */
const ONLY_TELL = [
  '--assumeno',
  // In its configuration, a site may have turned off the prompt that --assumeno answers (yum: cli.py, _promptWanted).
  ...['--setopt=alwaysprompt=1', '--setopt=assumeyes=0'],
  '--setopt=autosavets=0',
  // Otherwise, it leaves out packages with unmet dependencies, and does not say what they lack.
  '--setopt=skip_broken=0',
];

/**
 * yum imports no key for signed metadata when it must not change anything; the installation does import it
 * (yum: yum/__init__.py, _getAnyKeyForRepo; yumRepo.py, _checkRepoXML).
 */
const KEY_NOT_IMPORTED = /Gpg Keys not imported/;
/** In a cache of its own: yum trusts what its cache has, so the installation would use metadata that nobody has verified (yumRepo.py, _commonLoadRepoXML). */
const UNVERIFIED = [
  '--setopt=*.repo_gpgcheck=0',
  ...['--setopt=*.metadata_expire=0', '--setopt=*.metadata_expire_filter=never'],
  `--setopt=cachedir=${UNVERIFIED_YUM_CACHE}`,
];

/** Fills the directory $d with the host's repositories, and standard input instead of our file. */
const WITH_REPOSITORY = `
d=$(mktemp -d /run/kube-el7-install-yum.XXXXXX) || exit 1
trap 'rm -rf "$d"' EXIT
trap 'exit 143' HUP INT TERM
for f in /etc/yum.repos.d/*.repo /etc/yum/repos.d/*.repo; do
  if [ -e "$f" ] && [ "$f" != ${REPOSITORY_FILE} ]; then ln -s "$f" "$d/"; fi
done
cat >"$d/kube-el7-install.repo"
`;

/** Runs a script with a reposdir in $d that has this text. An operator may have added a password, so the text is no argument. */
export function withRepositoryText(text: string, script: string, args: readonly string[] = []): Command {
  return {
    file: 'bash',
    args: ['-c', `${WITH_REPOSITORY}${script}\n`, 'bash', ...args],
    input: new Secret(`${text}\n`),
    env: { LC_ALL: 'C' },
  };
}

/** Lets yum resolve a whole transaction, with dependencies, without performing it. */
export async function resolve(
  host: HostReader,
  action: YumAction,
  names: readonly string[],
  manner: YumOptions,
): Promise<Transaction> {
  const args = [
    ...ONLY_TELL,
    ...(manner.flags ?? []),
    manner.withExcludes === true ? PASS_OWN_EXCLUDES : PASS_EXCLUDES,
    ...(manner.withoutPlugins === true ? ['--noplugins'] : []),
    ...(manner.fromCache === true ? ['-C'] : []),
    action,
    ...names,
  ];
  const { code, stdout, stderr, unverified } = await queryYum(host, args, manner.repositoryText);
  return { ...parseTransaction(stdout), output: `${stdout}\n${stderr}`, code, unverified };
}

/** Runs a yum command that changes nothing; again without verifying the metadata, if its key is not imported yet. */
export async function queryYum(
  host: HostReader,
  args: readonly string[],
  repositoryText: string | undefined,
) {
  let answer = await askYum(host, args, repositoryText);
  // yum does not sync its cache, so a power cut may leave it with empty files.
  if ((answer.stdout + answer.stderr).includes('Damaged repomd.xml')) {
    await askYum(host, CLEAN_METADATA, repositoryText);
    answer = await askYum(host, args, repositoryText);
  }
  const unverified = KEY_NOT_IMPORTED.test(answer.stdout + answer.stderr);
  return {
    ...(unverified ? await askYum(host, [...UNVERIFIED, ...args], repositoryText) : answer),
    unverified,
  };
}

/** Runs yum with the repositories of the installation, and with output that can be parsed. */
export async function askYum(
  host: HostReader,
  args: readonly string[],
  repositoryText: string | undefined,
  timeoutMs = TIMEOUT_MS,
): ReturnType<typeof ask> {
  const all = [...PLAIN_OUTPUT, ...(await repositoryFlags(host, repositoryText)), ...args];
  if (repositoryText === undefined) return ask(host, 'yum', all, timeoutMs);
  return host.query(withRepositoryText(repositoryText, 'yum --setopt=reposdir="$d" "$@"', all), {
    timeoutMs,
  });
}

const DOES: readonly (readonly [RegExp, Resolved['does']])[] = [
  [/^(Install|Reinstall)/, 'install'],
  [/^(Updat|Upgrad)/, 'update'],
  [/^Downgrad/, 'downgrade'],
  [/^Remov/, 'remove'],
];

/**
 * Parses the table of yum 3 and dnf: headings that end in a colon, with rows of name, architecture, version, repository and size.
 * A value that is wider than its column moves the rest to the next line, also in the first row (yum: output.py, fmtColumns).
 */
export function parseTransaction(stdout: string): Pick<Transaction, 'packages' | 'replaced'> {
  const [, table] = /\n=+\n Package\s[^=]*\n=+\n([\s\S]*?)\nTransaction Summary\n/.exec(stdout) ?? [];
  if (table === undefined) return { packages: undefined, replaced: [] };
  const replaced = [...table.matchAll(/^\s+replacing\s+(\S+)\.\w+\s/gm)].map(([, name = '']) => name);
  const packages: Resolved[] = [];
  for (const [, heading = '', body = ''] of table.matchAll(/^(\S[^\n]*):\n((?:[ \t][^\n]*(?:\n|$))+)/gm)) {
    const does = DOES.find(([pattern]) => pattern.test(heading))?.[1] ?? 'skip';
    const along = /dependen/i.test(heading);
    const rows = body.replace(/^\s+replacing .*$/gm, '');
    for (const [, name = '', arch = '', version = '', release = '', repository = ''] of rows.matchAll(ROW)) {
      const full = `${name}-${version}-${release}.${arch}`;
      packages.push({ name, version, full, repository, does, along });
    }
  }
  return { packages, replaced };
}

/** Sizes are "320", "5.6 k" or "12 M"; an epoch comes before a colon. */
const ROW =
  /^ (\S+)\s+(noarch|x86_64|i\d86|aarch64|ppc64le|s390x)\s+(?:\d+:)?([^\s:-]+)-(\S+)\s+(\S+)\s+[\d.]+(?: [kMGT])?\s*$/gm;
