import { withoutComments } from '../cluster/certificates/current-keys';
import type { Cluster } from '../cluster/cluster';
import { readStaticPods } from '../cluster/record/static-pods';
import type { HostReader } from '../engine/host';
import { listed } from '../engine/format';
import { readText } from '../hosts/ask';
import { ENCRYPTION_CONFIG } from '../hosts/paths';
import type { Unusable } from './damage';
import { valuesIn } from './opened';

/** Enough of an encrypted value for the name of its key. */
const PREFIX_BYTES = 150;

/**
 * Opens a snapshot, and says if the apiserver here could not decrypt its Secrets in kube-system: `missing` is then the
 * sentence for that. `unusable` is why etcd cannot open it.
 */
export async function decryptionOf(
  host: HostReader,
  record: Cluster,
  snapshotPath: string,
): Promise<{ readonly missing?: string } | Unusable> {
  const secrets = await valuesIn(host, record, snapshotPath, '/registry/secrets/kube-system/', PREFIX_BYTES);
  if ('unusable' in secrets) return secrets;
  const configuration = (await encryptionConfigOf(host)) ?? ENCRYPTION_CONFIG;
  const keys = missingKeys([...secrets.values()], withoutComments(await readText(host, configuration)));
  if (keys.length === 0) return {};
  return {
    missing: `has Secrets that are encrypted with the key ${listed(keys)}, which ${configuration} does not have any more`,
  };
}

/** Checks the keys of a snapshot before a restore without a quorum, in a cluster that encrypts. A snapshot that cannot be opened only gets a note: it may be the last one. */
export async function keysFor(
  host: HostReader,
  record: Cluster,
  snapshotPath: string,
): Promise<{ readonly missing?: string; readonly notes?: readonly string[] }> {
  if (!record.settings.hardened && (await encryptionConfigOf(host)) === undefined) return {};
  const found = await decryptionOf(host, record, snapshotPath);
  if (!('unusable' in found)) return found;
  return {
    notes: [
      `It is not known whether this host has the keys that the snapshot's Secrets need: ${found.unusable}`,
    ],
  };
}

/** The file with the apiserver's encryption keys; undefined if it encrypts nothing. An operator may have set that up after the installation. */
export async function encryptionConfigOf(host: HostReader): Promise<string | undefined> {
  const [apiserver] = (await readStaticPods(host)).apiserver;
  const path = apiserver?.flags.get('encryption-provider-config');
  return path === undefined ? undefined : apiserver?.onHost(path);
}

/** The names of keys that values are encrypted with, and that a configuration lacks. A value begins with "k8s:enc:PROVIDER:v1:NAME:". */
function missingKeys(values: readonly Buffer[], configuration: string): readonly string[] {
  const used = values.flatMap(
    value => /^k8s:enc:(?:aescbc|aesgcm|secretbox):v1:([^:]+):/.exec(value.toString('latin1'))?.[1] ?? [],
  );
  const known = [...configuration.matchAll(/\bname["']?\s*:\s*["']?([^\s"',}]+)/g)].map(([, name]) => name);
  return [...new Set(used)].filter(name => !known.includes(name));
}
