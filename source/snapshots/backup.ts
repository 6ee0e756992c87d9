// The archive of a master's files beside a snapshot. templates/backup-files.sh writes it; it comes back from any place, so nothing in it is trusted.
import { posix } from 'node:path';
import { hasReplacedCas } from '../cluster/certificates/current-keys';
import { readStaticPods, type StaticContainer } from '../cluster/record/static-pods';
import { sha256 } from '../engine/digest';
import { listed } from '../engine/format';
import { withOverrides, type HostReader } from '../engine/host';
import { refuseLater } from '../engine/stored-formats';
import { ADMIN_CONF, CLUSTER_CA, CONTROL_PLANE, KUBERNETES, STATE } from '../hosts/paths';
import { membersOf, type TarMember } from '../hosts/tar';
import type { SavedFile } from '../inputs/settings';

export type { SavedFile };

export interface Backup {
  /** The master that saved it. */
  readonly hostname: string;
  /** The revision of its snapshot. */
  readonly revision: number;
  /** The last 32 bytes of its snapshot, in hexadecimal: etcd's checksum. */
  readonly snapshotSum: string;
  /** The master's packages of docker-ce, with their versions. */
  readonly packages: readonly string[];
  readonly files: readonly SavedFile[];
}

/** Why there is no usable archive: a clause that names the file. */
export interface NoBackup {
  readonly fault: string;
  /** There is no such file. */
  readonly absent?: true;
}

/** Names the snapshot, and has the checksums of all other files. */
const CONTENTS = `${STATE}/backup-contents`;
/** A master's files have about a megabyte. */
const LARGEST = 256 * 1024 * 1024;

export function archivePath(snapshotPath: string): string {
  return `${snapshotPath.replace(/\.db$/, '')}.tar`;
}

/** Reads the archive beside a snapshot, and verifies that it is whole and belongs to that snapshot. */
export async function readBackup(host: HostReader, snapshotPath: string): Promise<Backup | NoBackup> {
  const path = archivePath(snapshotPath);
  const found = await host.stat(path);
  if (found?.kind === 'directory' || found?.kind === 'other') return { fault: `${path} is not a file` };
  const archive = found && (await host.read(path, LARGEST));
  if (archive === undefined) return { fault: `${path} does not exist`, absent: true };
  const backup = backupIn(archive, path);
  if ('fault' in backup) return backup;
  const { stdout } = await host.query({
    file: 'sh',
    args: ['-c', 'tail --bytes=32 "$1" | od -An -v -tx1', 'sh', snapshotPath],
  });
  const ending = stdout.replace(/\s/g, '');
  if (ending === backup.snapshotSum) return backup;
  return {
    fault:
      ending === ''
        ? `${snapshotPath} is empty, or cannot be read`
        : `${path} was saved with another snapshot, or ${snapshotPath} is cut short`,
  };
}

function backupIn(archive: Buffer, path: string): Backup | NoBackup {
  const fault = (text: string): NoBackup => ({ fault: `${path} ${text}` });
  const members = membersOf(archive);
  if (members === 'cut') return fault('is cut short');
  if (members === 'damaged') return fault('is damaged, or is not an uncompressed tar archive');
  const contents = members.find(({ name }) => `/${name}` === CONTENTS)?.content.toString();
  if (contents === undefined) return fault('was not written by `kube-el7-install snapshot`');
  const value = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(contents)?.[1] ?? '';
  refuseLater('backup', path, value('FORMAT'));
  if (sha256(contents.replace(/^SUM=.*\n$/m, '')) !== value('SUM'))
    return fault('is damaged: its list of contents does not match its checksum');
  const unsafe = members.find(isUnsafe);
  if (unsafe !== undefined)
    return fault(`has a link, or a path that leaves its directory: ${JSON.stringify(unsafe.name)}`);
  const files = members.map(savedFile).filter(file => file.path !== CONTENTS);
  const recorded = [...contents.matchAll(/^([0-9a-f]{64}) {2}(.+)$/gm)].map(
    ([, sum, name]) => `${sum} /${name}`,
  );
  const present = files.flatMap(file => (file.content ? `${sha256(file.content)} ${file.path}` : []));
  const differing = [...present, ...recorded].find(
    line => !present.includes(line) || !recorded.includes(line),
  );
  if (differing !== undefined) return fault(`is damaged: ${differing.slice(65)} is not as it was saved`);
  return {
    hostname: value('HOSTNAME').toLowerCase(),
    revision: Number(value('REVISION')),
    snapshotSum: value('SNAPSHOT'),
    packages: contents.match(/(?<=^PACKAGE=)\w[\w.-]*$/gm) ?? [],
    files,
  };
}

function isUnsafe({ name, kind }: TarMember): boolean {
  const parts = name.replace(/\/$/, '').split('/');
  return kind === 'other' || /\p{Cc}/u.test(name) || parts.some(part => ['', '.', '..'].includes(part));
}

/** Without the set-user-ID and similar bits. */
function savedFile({ name, kind, mode, content }: TarMember): SavedFile {
  return { path: `/${name.replace(/\/$/, '')}`, mode: mode & 0o777, ...(kind === 'file' && { content }) };
}

/** The host as it will be with these files. A request reads its certificate from the disk, so one that is not there yet asks nobody. */
export function withSaved(host: HostReader, files: readonly SavedFile[]): HostReader {
  const found = new Map(files.map(file => [file.path, file]));
  return withOverrides(host, {
    read: async (path, most) => found.get(path)?.content ?? host.read(path, most),
    request: async request => {
      const { certFile = '' } = request;
      const isToCome = found.has(certFile) && (await host.stat(certFile)) === undefined;
      return isToCome ? { error: `no answer without ${certFile}` } : host.request(request);
    },
    stat: async path => {
      const file = found.get(path);
      if (file === undefined) return host.stat(path);
      return { kind: file.content ? 'file' : 'directory', mode: file.mode, size: file.content?.length ?? 0 };
    },
    list: async path => {
      const below = files.filter(file => posix.dirname(file.path) === path);
      const there = await host.list(path);
      if (there === undefined && below.length === 0) return undefined;
      return [...new Set([...(there ?? []), ...below.map(file => posix.basename(file.path))])].sort();
    },
  });
}

/** Reads only these files, and none of the host's. */
export function onlySaved(host: HostReader, files: readonly SavedFile[]): HostReader {
  const nothing = (): Promise<undefined> => Promise.resolve(undefined);
  return withSaved(withOverrides(host, { read: nothing, stat: nothing, list: nothing }), files);
}

const KUBECONFIGS = [
  ADMIN_CONF,
  ...['controller-manager', 'scheduler'].map(name => `${KUBERNETES}/${name}.conf`),
];
/** The flags of etcd and the apiserver that name a file which they read at their start. */
const NAMES_FILE = /(?:file|-config|-certificate|-key|-certificate-authority)$/;

/** The files without which a blank host cannot become that master. */
export async function missingIn(host: HostReader, { files }: Backup): Promise<readonly string[]> {
  const { etcd, apiserver, directory } = await readStaticPods(onlySaved(host, files));
  const ca =
    apiserver[0]?.onHost(apiserver[0].flags.get('client-ca-file') ?? CLUSTER_CA.certPath) ??
    CLUSTER_CA.certPath;
  const always = [
    ca,
    `${posix.dirname(ca)}/sa.key`,
    ...KUBECONFIGS,
    ...CONTROL_PLANE.map(pod => `${directory}/${pod}.yaml`),
  ];
  const named = ({ flags, onHost }: StaticContainer): readonly string[] =>
    [...flags].flatMap(([name, value]) =>
      NAMES_FILE.test(name) && name !== 'log-file' && value.startsWith('/') ? onHost(value) : [],
    );
  const needed = [...new Set([...always, ...[...etcd.slice(0, 1), ...apiserver.slice(0, 1)].flatMap(named)])];
  return [
    ...(etcd.length === 0 ? ["etcd's manifest"] : []),
    ...needed.filter(
      path => !files.some(file => file.path === posix.normalize(path) && file.content?.length),
    ),
  ];
}

/** Why the cluster could not be rebuilt from a backup. */
export interface Lack {
  /** A clause that names the file. */
  readonly text: string;
  /** The archive is whole, but the cluster's nodes would refuse a master with its CAs. */
  readonly outdated?: true;
}

/** Judges a snapshot's archive; undefined if the cluster could be rebuilt from both. etcd's data is not verified. */
export async function lackForRebuild(host: HostReader, snapshotPath: string): Promise<Lack | undefined> {
  const backup = await readBackup(host, snapshotPath);
  if ('fault' in backup) return { text: backup.fault };
  const archive = archivePath(snapshotPath);
  const missing = await missingIn(host, backup);
  if (missing.length > 0) return { text: `${archive} lacks ${listed(missing)}` };
  const saved = (path: string): string =>
    backup.files.find(file => file.path === path)?.content?.toString() ?? '';
  return (await hasReplacedCas(host, saved))
    ? { text: `${archive} has CAs that were replaced since`, outdated: true }
    : undefined;
}
