import { apiAccess } from '../../cluster/access';
import {
  askStored,
  ETCD_MANIFEST_KEY,
  listOf,
  storedText,
  type StoredFile,
  type StoredMaster,
} from '../../cluster/record/stored';
import type { Change, Filling } from '../../engine/change';
import { sha256 } from '../../engine/digest';
import type { HostReader } from '../../engine/host';
import { SEALING_KEY } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { dataIn } from '../../kubernetes/api/api';
import {
  etcdCopy,
  isNamedKey,
  keyOf,
  masterFilesOf,
  type MasterFile,
  type FileSet,
} from '../../kubernetes/masters/files';
import { isPrivate, SEALED_FORMAT, SEALING_ID, sealedKey } from '../../kubernetes/masters/sealed';
import {
  encodedTexts,
  MASTER_LABEL,
  masterSecret,
  parseTurn,
  TURN_KEY,
} from '../../kubernetes/masters/secret';
import { KUBE_SYSTEM, labelValue } from '../../kubernetes/api/names';
import type { KubeObject } from '../../kubernetes/api/objects';
import { isMarked } from '../../kubernetes/masters/renewal-mark';
import { storeSecret } from '../shared/manifest-step';

/** A key of a master's Secret, and the file on this host with its value; `file` if the DaemonSet writes it unchanged. */
export interface Entry {
  readonly key: string;
  readonly source: string;
  readonly file?: MasterFile;
}

/** The desired content of the Secret; only hashes and encoded contents, which are compared and never shown. */
interface WantedSecret {
  readonly values: ReadonlyMap<string, string>;
  /** The list of files, one per line. */
  readonly lines: readonly string[];
  readonly digest: string;
}

/** The keys of one master's Secret. */
export function masterEntries(
  settings: Settings,
  all: readonly Master[],
  index: number,
  part: FileSet,
): readonly Entry[] {
  const [master] = all.slice(index);
  if (master === undefined) throw new Error(`there is no master with index ${index}`);
  // The first master's init manifest is written only by the installer.
  const pods = index === 0 ? (['etcd-cluster'] as const) : (['etcd-init', 'etcd-cluster'] as const);
  return [
    ...pods.map(pod => ({ key: `${pod}.yaml`, source: etcdCopy(master, pod) })),
    ...masterFilesOf(settings, all, index, part).map(file => ({
      key: file.key ?? keyOf(file.path),
      source: file.source,
      file,
    })),
  ];
}

/** A Secret's values from files of this host, as placeholders and their fillings. Private ones are sealed, unless the Secret is still in the clear. */
export function valuesOf(entries: readonly Pick<Entry, 'key' | 'source'>[], clear = false) {
  const data: Record<string, string> = {};
  const files: Record<string, Filling> = {};
  for (const [index, { key, source }] of entries.entries()) {
    // A file that a flag names shares its value with its copy.
    if (entries.findIndex(one => one.key === key) < index) continue;
    const secret = isPrivate(key);
    const isSealed = secret && !clear;
    files[`value-${index}`] = {
      path: source,
      encoding: 'base64',
      secret,
      ...(isSealed && { sealedWith: SEALING_KEY }),
    };
    data[isSealed ? sealedKey(key) : key] = `{{value-${index}}}`;
  }
  return { data, files };
}

const SEALING_ID_FILLING: Filling = {
  nested: { template: '{{id}}', files: { id: { path: SEALING_KEY, encoding: 'sha256', secret: false } } },
  encoding: 'base64',
};

/** Stores a master's Secret, whose values are the contents of this host's files. The instruction for etcd is set separately. `kept` are files that stay in its list. */
export function storeEntries(
  here: Master,
  master: Master,
  entries: readonly Entry[],
  { kept = [], clear = false }: { readonly kept?: readonly StoredFile[]; readonly clear?: boolean } = {},
): Change {
  const sums: Record<string, Filling> = {};
  const lines = entries.flatMap(({ source, file }, index) => {
    if (file === undefined) return [];
    sums[`sha256-${index}`] = { path: source, encoding: 'sha256', secret: false };
    return [lineOf(file, `{{sha256-${index}}}`)];
  });
  const list = { template: listOf(kept).text + textOf(lines), files: sums };
  const values = valuesOf(entries, clear);
  const files: Record<string, Filling> = {
    ...values.files,
    list: { nested: list, encoding: 'base64' },
    ...(!clear && { id: SEALING_ID_FILLING }),
  };
  const data = {
    ...encodedTexts({ address: master.address, ...(!clear && SEALED_FORMAT) }),
    files: '{{list}}',
    ...(!clear && { [SEALING_ID]: '{{id}}' }),
    ...values.data,
  };
  const object = { ...masterIdentity(master), type: 'Opaque', data };
  return storeSecret(`Store the files for ${master.hostname} in the cluster`, here, object, files);
}

/** The metadata of the Secret, without its values. */
function masterIdentity(master: Master): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: {
      name: masterSecret(master.hostname),
      namespace: KUBE_SYSTEM,
      labels: { [MASTER_LABEL]: labelValue(master.hostname) },
    },
  };
}

function lineOf({ mode, path, key = keyOf(path) }: MasterFile, sum: string): string {
  return `${sum} ${mode.toString(8)} ${key} ${path}`;
}

function textOf(lines: readonly string[]): string {
  return lines.map(line => `${line}\n`).join('');
}

/** The values from this host's files; undefined if one of them does not exist (yet). */
export async function wantedSecret(
  host: HostReader,
  entries: readonly Entry[],
  kept: readonly StoredFile[] = [],
): Promise<WantedSecret | undefined> {
  const contents = await Promise.all(entries.map(entry => host.read(entry.source)));
  const values = new Map<string, string>();
  const lines: string[] = [];
  for (const [index, { key, file }] of entries.entries()) {
    const bytes = contents[index];
    if (bytes === undefined) return undefined;
    values.set(key, bytes.toString('base64'));
    if (file !== undefined) lines.push(lineOf(file, sha256(bytes)));
  }
  return { values, lines, digest: sha256(listOf(kept).text + textOf(lines)) };
}

export interface LiveSecret {
  readonly state: 'same' | 'other';
  /** SHA-256 of its list of files, which may have another order after a master was replaced or added. */
  readonly digest?: string;
}

/**
 * Compares the Secret in the cluster with the desired one. It ignores additional keys (from a later step, and etcd's
 * instruction), the mark of a restart, and the manifest of an init pod that has started: `readd-member` and `masters add` write another one.
 */
export function compareSecret(
  stored: StoredMaster | undefined,
  master: Master,
  wanted: WantedSecret | undefined,
): LiveSecret {
  if (wanted === undefined || stored === undefined) return { state: 'other' };
  const text = (key: string): string => storedText(stored, key);
  const lines = new Set(text('files').split('\n'));
  const waits = parseTurn(text(TURN_KEY)).kind === 'wait';
  const same =
    text('address') === master.address &&
    wanted.lines.every(line => lines.has(line)) &&
    stored.files.every(({ key }) => !isNamedKey(key) || wanted.values.has(key)) &&
    [...wanted.values].every(
      ([key, value]) =>
        stored.values.get(key)?.toString('base64') === value ||
        (key === 'etcd-init.yaml' && !waits) ||
        (key === ETCD_MANIFEST_KEY && isMarked(Buffer.from(value, 'base64').toString('utf8'), text(key))),
    );
  return same ? { state: 'same', digest: sha256(text('files')) } : { state: 'other' };
}

/** SHA-256 of the list of files in a master's Secret in the cluster; undefined if there is none. */
export async function storedDigest(
  host: HostReader,
  first: Master,
  master: Master,
): Promise<string | undefined> {
  const files = dataIn(await askStored(host, apiAccess(first), master.hostname))?.['files'];
  return files && sha256(Buffer.from(files, 'base64'));
}
