import { Failure } from '../engine/failure';
import type { HostReader } from '../engine/host';
import { objects, parsed, text, texts } from '../engine/json';
import { lines } from '../hosts/ask';
import { TIMEOUT_MS, withRepositoryText } from './transaction';
import type { Verification } from './unverified';
import { withoutPasswords } from './yum-configuration';

/** A repository as yum uses it: from any reposdir, with includes, variables and the defaults of [main]. Its texts may have passwords. */
export interface Repository extends Verification {
  readonly baseurl: readonly string[];
  /** How it is reached, by the names in yum.conf(5). */
  readonly access: ReadonlyMap<string, string>;
}

const ACCESS = ['proxy', 'proxy_username', 'proxy_password', 'username', 'password'];
const MARK = 'repositories: ';

/**
 * yum prints its configuration only with yum-utils, which a minimal EL7 lacks, so this asks its library, or dnf's.
 * The arguments replace reposdir. Python would import from the working directory first.
 */
const SCRIPT = `
import sys
sys.path = [one for one in sys.path if one]
import json
if sys.version_info[0] == 2:
    import yum
    base = yum.YumBase()
    base.preconf.init_plugins = False
    base.conf.reposdir = sys.argv[1:] or base.conf.reposdir
    found = base.repos.repos.values()
else:
    import dnf
    base = dnf.Base()
    base.conf.read()
    # Without a known release the value is None, which libdnf refuses. The setter removes it.
    base.conf.releasever = base.conf.releasever
    base.conf.substitutions.update_from_etc("/")
    base.conf.reposdir = sys.argv[1:] or base.conf.reposdir
    base.read_all_repos()
    found = base.repos.values()
print("\\n${MARK}" + json.dumps([dict(
    [(name, getattr(one, name, "")) for name in ${JSON.stringify(ACCESS)}],
    id=one.id, gpgcheck=bool(one.gpgcheck), gpgkey=list(one.gpgkey), baseurl=list(one.baseurl),
    lists=[url for url in (one.mirrorlist, one.metalink) if url], sslverify=bool(one.sslverify),
) for one in found]))
`;

/** yum's Python, also if it is not the default one; otherwise dnf's. */
const ASK = `for python in /usr/bin/python2.7 /usr/libexec/platform-python /usr/bin/python3; do
  [ -x $python ] && $python -c '${SCRIPT}' \${d:+"$d"} && exit
done; exit 1`;

/** The repositories that `askYum` uses with the same `repositoryText`, by their IDs. Throws a Failure if yum does not answer. */
export async function effectiveRepositories(
  host: HostReader,
  repositoryText: string | undefined,
): Promise<ReadonlyMap<string, Repository>> {
  const command =
    repositoryText === undefined
      ? { file: 'bash', args: ['-c', `d=; ${ASK}`] }
      : withRepositoryText(repositoryText, ASK);
  const { code, stdout, stderr } = await host.query(command, { timeoutMs: TIMEOUT_MS });
  const answer = lines(stdout).find(line => line.startsWith(MARK));
  if (answer === undefined) {
    const errors = lines(stderr).filter(line => /^[\w.]+(?:Error|Exception)\b/.test(line));
    const cause = withoutPasswords(errors.join('; ')) || `exit code ${code}`;
    throw new Failure({
      code: 'packages-not-bundled',
      message: `yum does not tell its configuration, so it is unknown which packages must be signed: ${cause}`,
      hint: 'Check that `yum repolist` works, then run the same command again.',
    });
  }
  return new Map(
    objects(parsed(answer.slice(MARK.length))).map(one => [
      text(one['id']),
      {
        gpgcheck: one['gpgcheck'] !== false,
        gpgkey: texts(one['gpgkey']),
        baseurl: texts(one['baseurl']),
        sslverify: one['sslverify'] !== false,
        urls: [...texts(one['baseurl']), ...texts(one['lists'])],
        access: new Map(ACCESS.map(name => [name, text(one[name])])),
      },
    ]),
  );
}
