import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import { secretValuesIn } from '../../engine/secret-shapes';
import { ADMIN_KUBECONFIG, HELM_HOME, KEEPALIVED, KUBELET_LOGIN, STATE } from '../../hosts/paths';
import type { Runtime } from '../../runtime/runtime';

/** Directories with files that contain secrets, and the depth of the search. */
const folders = (runtime: Runtime): readonly (readonly [path: string, depth: number])[] => [
  ['/etc/kubernetes', 4],
  [KEEPALIVED, 1],
  [STATE, 3],
  ['/var/lib/kubelet/pki', 1],
  [HELM_HOME, 1],
  ['/root/.ssh', 1],
  ['/etc/ssh', 1],
  ['/etc/sysconfig', 1],
  [runtime.configurationDirectory, 3],
  [`/etc/systemd/system/${runtime.unit}.d`, 1],
  ['/etc/systemd/system/kubelet.service.d', 1],
  ['/etc/yum.repos.d', 1],
  ['/etc/yum', 2],
  ['/etc/cloud', 2],
  ['/etc/profile.d', 1],
  ['/etc/snmp', 1],
  ['/var/lib/net-snmp', 1],
  ['/etc/ipsec.d', 1],
  ['/etc/ntp', 1],
  ['/etc/ppp', 1],
  ['/etc/iscsi', 1],
  ['/var/lib/iscsi', 4],
  ['/etc/keepalived', 2],
  ['/etc/davfs2', 1],
  ['/root/.davfs2', 1],
  ['/etc/frr', 1],
  ['/etc/quagga', 1],
  ['/etc/sssd', 1],
  ['/etc/tgt', 2],
  ['/etc/NetworkManager/system-connections', 1],
];
const files = (runtime: Runtime): readonly string[] => [
  ADMIN_KUBECONFIG,
  runtime.loginFile,
  KUBELET_LOGIN,
  '/var/lib/kubelet/kubeconfig',
  '/etc/fstab',
  '/etc/environment',
  '/etc/yum.conf',
  '/etc/cntlm.conf',
  '/etc/pam_radius.conf',
  '/etc/nslcd.conf',
  '/root/.netrc',
  '/etc/ipsec.secrets',
  '/etc/chrony.keys',
  '/etc/postfix/sasl_passwd',
  '/root/.pgpass',
  '/root/.my.cnf',
  '/etc/rhsm/rhsm.conf',
  '/etc/systemd/system.conf',
  '/var/lib/cloud/instance/user-data.txt',
];
/** Larger files, such as snapshots of etcd, are not keys, and never go into a bundle. */
const LARGEST = 1024 * 1024;
/** Not searched: files that the installer has already masked, and programs. */
const PASSED = /(^|\/)(journal[^/]*\.jsonl|lock|bin|snapshots)$/;

/** Files that another file refers to, which may be anywhere: a unit's variables, and a mount's login (mount.cifs(8), s3fs(1)). */
const NAMED_FILES =
  /(?:^\s*EnvironmentFile=-?|\b(?:cred(?:entials)?|passwd_file|secretfile)=)(\/[^\s*?,"']+)/gm;

const KEY_BLOCK = /-----BEGIN ([A-Z0-9 ]*PRIVATE KEY)-----[\s\S]*?-----END \1-----/g;
const BOOTSTRAP_TOKEN = /(?<![A-Za-z0-9._-])[a-z0-9]{6}\.[a-z0-9]{16}(?![A-Za-z0-9_-])/g;
/** The names of files whose entire content is secret. */
const WHOLE = /(^|[-_./])(token|password|passwd|secret)$|\.key$/;
const LONGEST_WHOLE = 16 * 1024;
const WORD = String.raw`(?:"[^"\n]*"|'[^'\n]*'|[^\s"'#]\S*)`;
/**
 * Files with a password in each line, and its place there: pppd(8), davfs2.conf(5), ipsec.secrets(5),
 * chrony.conf(5), Postfix's SASL_README, libpq's password file, pam_radius_auth, cntlm(1) and FRR.
 */
const TABLES: readonly (readonly [name: RegExp, password: RegExp])[] = [
  [/(?:\b(?:ch|p)ap-|davfs2\/)secrets$/, new RegExp(String.raw`^[ \t]*(?:${WORD}[ \t]+){2}(${WORD})`, 'gm')],
  [/\bsecrets$/, /("[^"\n]+")/g],
  [/\bkeys$/, /^[ \t]*\d+[ \t]+(?:\S+[ \t]+)?(\S+)/gm],
  [/\bsasl_passwd$/, /^[^\s#]\S*[ \t]+[^\s:]+:(.+)/gm],
  [/\bpam_radius\.conf$/, /^[ \t]*[^\s#]\S*[ \t]+(\S+)/gm],
  [/\b(?:cntlm|frr|zebra|bgpd|ospfd)\.conf$/, /^[ \t]*(?:enable[ \t]+)?pass\w*[ \t]+(?:\d[ \t]+)?(\S+)/gim],
  [/\.pgpass$/, /^(?!#)(?:(?:\\.|[^:\\\n])*:){4}(.+)/gm],
];
/** Common words that appear where secrets do, but are not secret. Masking them would make everything unreadable. */
const NO_SECRETS = /^(?:true|false|null|none|yes|no|\[secret\]|bearer|basic|authentication|[a-z-]{1,7})$/i;

/** Finds all secrets in a file's text, by its name and content. */
export function secretsIn(path: string, text: string): readonly Secret[] {
  const keys = [...text.matchAll(KEY_BLOCK)].map(([block]) => block);
  const named = secretValuesIn(text).filter(value => !NO_SECRETS.test(value));
  const [, password] = TABLES.find(([name]) => name.test(path)) ?? [];
  const listed =
    password === undefined ? [] : [...text.matchAll(password)].flatMap(([, word = '']) => plain(word));
  const isWhole = password === undefined && WHOLE.test(path) && text.length <= LONGEST_WHOLE;
  const whole = isWhole ? [text.trim()] : [];
  const tokens = [...text.matchAll(BOOTSTRAP_TOKEN)].map(([token]) => token);
  const halves = tokens.flatMap(token => token.split('.').slice(1));
  return [...keys, ...named, ...named.flatMap(decoded), ...whole, ...listed, ...tokens, ...halves].map(
    value => new Secret(value),
  );
}

/** A word without its quotes, both with and without its backslash escapes. */
function plain(word: string): readonly string[] {
  const bare = word.trim().replace(/^(["'])(.*)\1$/, '$2');
  return [...new Set([bare, bare.replace(/\\(.)/g, '$1')])];
}

/** The content of a base64 value: a kubeconfig's key, or the user and password of a login. */
function decoded(value: string): readonly string[] {
  if (!/^[A-Za-z0-9+/]{8,}={0,2}$/.test(value)) return [];
  const text = Buffer.from(value, 'base64').toString('utf8');
  if (/[^\x09\x0a\x0d\x20-\x7e]/.test(text)) return [];
  const password = text.includes('\n') ? '' : text.slice(text.indexOf(':') + 1);
  return [text, ...(password.length >= 3 && password !== text ? [password] : [])];
}

/**
 * Finds all secrets on this host, so that they can be masked everywhere.
 * Reports unreadable files, which cannot be in the bundle unless another program printed their content.
 */
export async function hostSecrets(
  host: HostReader,
  more: readonly string[],
  runtime: Runtime,
): Promise<{ readonly secrets: readonly Secret[]; readonly unread: readonly string[] }> {
  const secrets: Secret[] = [];
  const unread: string[] = [];
  const seen = new Set<string>();
  const look = async (path: string, depth: number): Promise<void> => {
    if (PASSED.test(path) || seen.has(path)) return;
    seen.add(path);
    try {
      const found = await host.stat(path);
      if (found?.kind === 'directory') {
        if (depth === 0) return;
        for (const name of (await host.list(path)) ?? []) await look(`${path}/${name}`, depth - 1);
      } else if (found !== undefined && found.size <= LARGEST && found.kind !== 'other') {
        const content = await host.read(path);
        const text = content?.toString('utf8') ?? '';
        secrets.push(...secretsIn(path, text));
        for (const [, named = ''] of text.matchAll(NAMED_FILES)) await look(named, 1);
      }
    } catch {
      unread.push(path);
    }
  };
  for (const [path, depth] of folders(runtime)) await look(path, depth);
  for (const path of [...files(runtime), ...more]) await look(path, 1);
  return { secrets, unread };
}
