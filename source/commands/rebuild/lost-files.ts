import { posix } from 'node:path';
import { write } from '../../engine/change';
import { desiredStep, type Desired } from '../../changes/desired';
import { type StoredMaster, storedFrom } from '../../cluster/stored';
import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import type { Step } from '../../engine/step';
import { ETCD_CLUSTER_MANIFEST, CONTROL_PLANE_MANIFESTS } from '../../hosts/paths';
import { waitingText } from '../restore/data';
import type { Settings } from '../../inputs/settings';
import { masterSecret, MASTERS_NAMESPACE } from '../../kubernetes/master-secret';
import { valuesIn } from '../restore/opened';
import { fieldAt } from '../restore/wal/codec';

/** A file of a lost master, as it is written on its new host. */
export interface LostFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/** All files of a master. Its control plane waits until etcd is restored. */
export function filesOf({ files, values }: StoredMaster): readonly LostFile[] {
  const text = (key: string): string => values.get(key)?.toString('utf8') ?? '';
  return [
    ...files.map(({ key, path, mode }) => ({
      path,
      text: CONTROL_PLANE_MANIFESTS.includes(path) ? waitingText(text(key)) : text(key),
      mode: Number.parseInt(mode, 8),
    })),
    { path: ETCD_CLUSTER_MANIFEST, text: text('etcd-cluster.yaml'), mode: 0o600 },
  ];
}

/** The host as it will be with these files. */
export function withFiles(host: HostReader, files: readonly LostFile[]): HostReader {
  const found = new Map(files.map(file => [file.path, file]));
  return {
    name: host.name,
    read: path => {
      const file = found.get(path);
      return file === undefined ? host.read(path) : Promise.resolve(Buffer.from(file.text));
    },
    stat: path => {
      const file = found.get(path);
      if (file === undefined) return host.stat(path);
      return Promise.resolve({ kind: 'file', mode: file.mode, size: Buffer.byteLength(file.text) });
    },
    list: async path => {
      const below = files.filter(file => posix.dirname(file.path) === path);
      const there = await host.list(path);
      if (there === undefined && below.length === 0) return undefined;
      return [...new Set([...(there ?? []), ...below.map(file => posix.basename(file.path))])].sort();
    },
    query: (command, options) => host.query(command, options),
    request: request => host.request(request),
  };
}

/**
 * Writes the lost master's files to this host.
 * It then counts as a master whose etcd is lost, and an interrupted restore resumes as on such a master.
 */
export function writeFiles(hostname: string, files: readonly LostFile[]): Step {
  return desiredStep(
    { id: 'lost-master-files', title: `Write the files of ${hostname}` },
    files.map(({ path, text, mode }): Desired => write(path, new Secret(text), mode)),
  );
}

/** Where the apiserver keeps Secrets in etcd (--etcd-prefix). */
const SECRETS = `/registry/secrets/${MASTERS_NAMESPACE}/${masterSecret('')}`;
/** An encrypted value begins like that (k8s.io/apiserver, storage/value/encrypt). */
const ENCRYPTED = 'k8s:enc:';
/** A value in protobuf begins like that (k8s.io/apimachinery, runtime/serializer/protobuf). */
const PROTOBUF = 'k8s\0';

/** The masters whose files a snapshot contains; or why it cannot be read, or has none. */
export async function mastersIn(
  host: HostReader,
  settings: Settings,
  snapshot: string,
): Promise<readonly StoredMaster[] | { readonly unusable: string }> {
  const here = { hostname: 'restored', address: '127.0.0.1' };
  const values = await valuesIn(host, { settings, here }, snapshot, SECRETS);
  if ('unusable' in values) return values;
  if ([...values.values()].some(value => value.subarray(0, ENCRYPTED.length).toString() === ENCRYPTED))
    return { unusable: "its Secrets are encrypted, with a key that is only in the masters' files" };
  const masters = [...values].map(([key, value]) => storedFrom(secretData(value), key.slice(SECRETS.length)));
  return masters.length > 0
    ? masters
    : {
        unusable:
          "it contains no master's files: the cluster had only one master, or was not fully installed",
      };
}

/** The `data` of a Secret as the apiserver stores it: runtime.Unknown.raw, which is a Secret, whose second field is a map. */
export function secretData(value: Buffer): ReadonlyMap<string, Buffer> {
  const [raw = Buffer.alloc(0)] = parts(value.subarray(PROTOBUF.length), 2);
  return new Map(
    parts(raw, 2).map(entry => {
      const [key] = parts(entry, 1);
      const [content] = parts(entry, 2);
      return [key?.toString('utf8') ?? '', content ?? Buffer.alloc(0)];
    }),
  );
}

/** The contents of a field of a protobuf message, in their order. */
function parts(message: Buffer, number: number): readonly Buffer[] {
  const found: Buffer[] = [];
  for (let at = 0; at < message.length;) {
    const field = fieldAt(message, at);
    if (typeof field === 'string') break;
    if (field.number === number) found.push(message.subarray(field.from, field.next));
    at = field.next;
  }
  return found;
}
