// All that a blank host lacks for a backup, in one report and before any change.
import { kindOf } from '../../../cluster/cluster';
import { fatal, ok, orOk, refusing, warning, type Check, type Findings } from '../../../engine/check';
import { listed } from '../../../engine/format';
import { withOverrides, type HostReader } from '../../../engine/host';
import { inlineShell } from '../../../engine/shell';
import { kubeconfigServer } from '../../../formats/kubeconfig';
import { hostnameOf, readText, readUnit } from '../../../hosts/ask';
import { lacksAddress } from '../../../hosts/ip';
import { ADMIN_CONF, BUNDLE_INDEX, BUNDLE_REGISTRY, PKI, KUBERNETES } from '../../../hosts/paths';
import { mastersText } from '../../../inputs/master';
import { addressNumber, addressesOf } from '../../../inputs/ipv4';
import type { Settings } from '../../../inputs/settings';
import { asPem } from '../../../pki/containers';
import { checks } from '../../../preflight';
import { seenImages } from '../../../preflight/images';
import { MASTER, ports } from '../../../preflight/ports';
import { neededImages } from '../../../registry/needed';
import { runtimeOf } from '../../../runtime';
import { archivePath, missingIn, withSaved } from '../../../snapshots/backup';
import { unfinishedRebuild } from '../../../snapshots/rebuild';
import { wholeFile } from '../../../snapshots/whole-file';
import { lackOfRoom } from '../../../steps/restore/begin';
import { ofKind } from '../../../steps/restore/saved-files';
import { clusterAt } from '../../../steps/shared/probe-tcp';
import { peerUrl } from '../../../kubernetes/etcd/cluster';
import { restorePaths } from '../../../snapshots/attempt';
import { CHECKED_BEFORE, unlessPast } from '../resumed-check';
import { unrestorable } from '../stacked';
import type { BackupState } from './examine';

/** Each part is the findings of one check. */
export type Lacks = Readonly<Record<keyof typeof TITLES, Findings>>;

export const TITLES = {
  backup: 'The backup',
  'lost-master': "This host, in the lost master's place",
  'lost-cluster': 'The lost masters',
  images: 'Images',
} as const;

/** The checks of an installation that concern only the host. What an interrupted restore has done is not judged again. */
export function hostChecks(settings: Settings): readonly Check[] {
  const usual = checks(settings, 'prepare').filter(({ id }) => id !== 'images' && id !== 'ports');
  return [...usual, ports('prepare', undefined, MASTER)].map(one =>
    unlessPast(one, async host => {
      const begun = await unfinishedRebuild(host);
      return one.id === 'leftovers' ? begun !== undefined : begun?.hasFiles === true && one.id !== 'root';
    }),
  );
}

export async function lacksOf(host: HostReader, state: BackupState): Promise<Lacks> {
  const [backup, master, cluster, images] = await Promise.all([
    ofBackup(host, state),
    ofHost(host, state),
    ofCluster(host, state),
    ofImages(host, state),
  ]);
  return { backup, 'lost-master': master, 'lost-cluster': cluster, images };
}

const ANOTHER = 'Copy it again, or take another backup.';

/** etcd cannot open the snapshot before the host is prepared, but its checksum can be verified. */
async function ofBackup(host: HostReader, { backup, source, record, files }: BackupState): Promise<Findings> {
  const { id: path, bytes = 0 } = source;
  const command = { file: 'sh', args: ['-c', 'head --bytes=-32 "$1" | sha256sum', 'sh', path] };
  const { code, stdout, stderr } = await host.query(command, wholeFile(path, bytes));
  const unread = code === 0 && stderr === '' ? undefined : stderr.trim() || `exit code ${code}`;
  const damage =
    unread === undefined ? 'is damaged: its checksum does not match' : `cannot be read: ${unread}`;
  const missing = await missingIn(host, backup);
  const unusual = kindOf(record).etcd === 'stacked' ? await unrestorable(files, record) : undefined;
  return orOk(
    [
      stdout.startsWith(backup.snapshotSum) ? [] : fatal(`${path} ${damage}`, ANOTHER),
      missing.length === 0
        ? []
        : fatal(`${archivePath(path)} lacks ${listed(missing)}`, 'Take another backup.'),
      unusual === undefined ? [] : refusing(unusual.refusal),
    ],
    `${path} and the files of ${backup.hostname} are whole`,
  );
}

async function ofHost(host: HostReader, state: BackupState): Promise<Findings> {
  const { backup, record, possible, rebuild, source } = state;
  const { address } = record.here;
  // On kubeadm's cluster, the node may have another name than its host.
  const { hostname } = kindOf(record).followsSettings ? record.here : backup;
  const peer = new URL(peerUrl(record.here)).hostname;
  const isUnresolved = addressNumber(peer) === undefined && (await addressesOf(host, peer)).length === 0;
  const name = await hostnameOf(host);
  const room = rebuild.hasFiles ? undefined : await lackOfRoom(host, record, source.id);
  return orOk(
    [
      name === hostname
        ? []
        : fatal(
            `this host is called ${name}, and the backup restores only ${possible.length > 1 ? 'one of ' : ''}${mastersText(possible)}`,
            `Give it such a name, and that master's address: ${inlineShell`hostnamectl set-hostname ${hostname}`}`,
          ),
      (await lacksAddress(host, address))
        ? fatal(
            `this host does not have the address ${address}, which the certificates and manifests of ${hostname} name`,
            'Give it that address.',
          )
        : [],
      isUnresolved
        ? fatal(`${peer}, the name in etcd's URLs, does not resolve on this host`, 'Add it to /etc/hosts.')
        : [],
      room === undefined ? [] : refusing(room),
      await otherDocker(host, state),
      rebuild.hasFiles ? [] : await inTheWay(host, state),
    ],
    `it has the name and the address of ${hostname}`,
  );
}

/** The run would install EL7's docker, which does not start with another one's daemon.json, and has another cgroup driver. */
async function otherDocker(
  host: HostReader,
  { backup, record, hasOtherRuntime }: BackupState,
): Promise<Findings> {
  const { packageSettings, unit } = runtimeOf(record.settings);
  const fits = packageSettings === undefined || backup.files.some(({ path }) => path === packageSettings);
  if (fits || hasOtherRuntime || backup.packages.length > 0) return [];
  if ((await readUnit(host, unit)).loaded !== 'not-found') return [];
  return fatal(
    `${backup.hostname} had another docker than EL7's, whose package the backup does not name, and this host has none`,
    'Install that docker here first: the saved settings do not fit the one of EL7.',
  );
}

/** Nothing of another cluster is replaced. After an interrupted restore from another backup, only the CA must be the same. */
async function inTheWay(
  host: HostReader,
  { backup, source, record, attempt }: BackupState,
): Promise<Findings> {
  const { member } = restorePaths(attempt);
  const pki = record.pki ?? PKI;
  const begun = await unfinishedRebuild(host);
  const saved = [...ofKind(backup.files, 'master'), ...ofKind(backup.files, 'named')];
  const found = await Promise.all(
    saved.map(async ({ path, content }) => {
      const there =
        content && (await host.stat(path))?.kind !== 'directory' ? await host.read(path) : undefined;
      return content === undefined || there === undefined || there.equals(content) ? [] : [path];
    }),
  );
  const differing = found.flat();
  const foreign = differing.filter(path =>
    begun ? path === `${pki}/ca.crt` : [KUBERNETES, `${pki}/`].some(place => path.startsWith(place)),
  );
  const kept = ofKind(backup.files, 'named').flatMap(({ path }) => (differing.includes(path) ? path : []));
  const compare = `They stay as they are. To see the saved ones: ${inlineShell`tar -xvf ${archivePath(source.id)} -C DIRECTORY`}`;
  return [
    foreign.length === 0
      ? []
      : fatal(
          `this host has other files than the backup: ${listed(foreign)}`,
          'Move them away, or remove their cluster with `kube-el7-install reset`.',
        ),
    (await host.stat(member)) === undefined
      ? []
      : fatal(
          `${member} has data of an etcd, which may be newer than the backup`,
          `Move it out of the way: ${inlineShell`mv ${member} ${`${member}.old`}`}`,
        ),
    kept.length === 0 ? [] : warning(`this host has its own ${listed(kept)}`, compare),
  ];
}

/** A restore beside a running master would create a second cluster. Once this host has the keys, the restore itself asks etcd. */
async function ofCluster(host: HostReader, { record, files, rebuild }: BackupState): Promise<Findings> {
  if (rebuild.hasFiles) return CHECKED_BEFORE;
  const server = kubeconfigServer(await readText(files, ADMIN_CONF)) ?? '';
  const name = /^https:\/\/([\w.-]+)/.exec(server)?.[1];
  const [running, addresses, answer] = await Promise.all([
    Promise.all(
      record.settings.others.map(async one => ({ ...one, what: await clusterAt(host, one.address) })),
    ),
    name === undefined || /^[\d.]+$/.test(name) ? undefined : addressesOf(host, name),
    name === undefined ? undefined : host.request({ url: `${server}/healthz`, timeoutMs: 3000 }),
  ]);
  // A load balancer without targets accepts connections too, but shows no certificate.
  const serves = answer !== undefined && ('status' in answer || /certificate/i.test(answer.error));
  const instead =
    'A restore here would create a second cluster. If a master is left, restore or repair the cluster there; or else switch it off.';
  return orOk(
    [
      running.map(({ hostname, what }) =>
        what === undefined ? [] : fatal(`${hostname} is not lost: ${what}`, instead),
      ),
      serves ? fatal(`an apiserver still answers at ${server}`, instead) : [],
      addresses?.length === 0
        ? fatal(
            `${name ?? ''}, the name of the cluster's API, does not resolve here`,
            'Add it to /etc/hosts, or fix the DNS.',
          )
        : [],
    ],
    'none of them answers',
  );
}

/** Add-ons are only a warning: the backup of a later master does not name their images, and the cluster starts without them. */
async function ofImages(host: HostReader, state: BackupState): Promise<Findings> {
  const { record, images, rebuild } = state;
  const { settings } = record;
  if (rebuild.hasFiles) return ok('they were pulled before the restore was interrupted');
  if (settings.registry.address === BUNDLE_REGISTRY && (await host.stat(BUNDLE_INDEX)) === undefined)
    return fatal(
      'the cluster takes its images and packages from a bundle, which no backup has',
      `Copy the bundle of Kubernetes ${settings.kubeVersion} to this host, and add --bundle FILE.`,
    );
  const later = withSettings(host, state);
  const { findings } = await seenImages(later, settings, images);
  if (findings.length > 0) return findings;
  const addons = kindOf(record).followsSettings
    ? neededImages(settings).filter(one => !images.includes(one))
    : [];
  return orOk(
    (await seenImages(later, settings, addons)).findings.map(({ message, fix = '' }) =>
      warning(message, fix),
    ),
    `the master's ${images.length} images are in their registry`,
  );
}

/** The host with the runtime's settings and the registry's CA from the backup. A request reads its CAs from the disk, so it gets their text. */
function withSettings(host: HostReader, { backup }: BackupState): HostReader {
  const files = ofKind(backup.files, 'setting', 'named');
  return withOverrides(withSaved(host, files), {
    request: request => {
      const { trust } = request;
      if (typeof trust !== 'object') return host.request(request);
      const saved = files.filter(({ path }) => trust.files.includes(path));
      const others = trust.files.filter(path => !saved.some(one => one.path === path));
      const pem = saved.map(({ content }) => (content ? asPem(content) : '')).join('\n');
      return host.request({ ...request, trust: { ...trust, files: others, pem } });
    },
  });
}
