import { fatal, type Findings } from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask, lines } from '../hosts/ask';
import { KUBE_PACKAGES } from '../steps/node/packages';
import { readYumConfiguration } from '../packages/yum-configuration';
import type { Resolved } from '../packages/transaction';

/**
 * $1 is the URL of a repository, the rest are packages. Prints the path and status of each that the metadata lists, and the server does not return.
 * A repository that curl cannot read is not checked, such as one with a CA of its own, nor one whose metadata has another form.
 */
const UNDELIVERED = `
url=$1
shift
get() { curl -q --silent --fail --location --noproxy '*' --connect-timeout 5 --max-time 30 "$@"; }
hrefs() { tr '<' '\\n' | sed -n 's/^location href="\\([^"]*'"$1"'\\)".*/\\1/p'; }
primary=$(get "$url/repodata/repomd.xml" | hrefs 'primary\\.xml\\.gz')
[ -n "$primary" ] || exit 0
for file in $(get "$url/$primary" | gzip -dc | hrefs '\\.rpm' | grep -F "$(printf '%s.rpm\\n' "$@")"); do
  get --head --output /dev/null "$url/$file" && continue
  status=$(get --range 0-0 --output /dev/null --write-out '%{http_code}' "$url/$file")
  case $? in 22 | 37) echo "$file $status" ;; esac
done
exit 0
`;

/**
 * With an incomplete copy of a repository, yum resolves everything and then fails at the download (kismatic#872).
 * Google's repository kept its packages outside of its own directory, in ../../pool.
 */
export async function undelivered(
  host: HostReader,
  packages: readonly Resolved[],
  repositoryText: string | undefined,
): Promise<Findings> {
  const id = packages.find(({ name }) => KUBE_PACKAGES.some(one => one === name))?.repository ?? '';
  const configuration = await readYumConfiguration(host, repositoryText);
  const options = configuration.get(id);
  const proxy = options?.get('proxy') ?? configuration.get('main')?.get('proxy') ?? '_none_';
  const [base = ''] = (options?.get('baseurl') ?? '').split(/[\s,]+/);
  const url = base
    .replace(/\/+$/, '')
    .replace(/\$basearch\b/, 'x86_64')
    .replace(/\$releasever\b/, '7');
  const isOther = proxy !== '_none_' || ['username', 'sslclientcert'].some(name => options?.has(name));
  if (url === '' || url.includes('$') || isOther) return [];
  const wanted = packages.filter(({ repository, does }) => repository === id && does !== 'remove');
  const names = wanted.map(({ full }) => full);
  const { stdout } = await ask(host, 'sh', ['-c', UNDELIVERED, 'sh', url, ...names], 120_000);
  const [first, ...more] = lines(stdout);
  if (first === undefined) return [];
  const [path = '', status = ''] = first.split(' ');
  const others = more.length === 0 ? '' : `, and ${more.length} more`;
  return fatal(
    `repository ${id} lists packages that its server does not have: ${url}/${path}${status === '000' ? '' : ` (${status})`}${others}`,
    `Copy them to the server, to the paths that its metadata has; or put them into one directory, and run createrepo there.`,
  );
}
