import { apiAccess } from '../../cluster/access';
import type { Cluster } from '../../cluster/cluster';
import { withSums } from '../../cluster/record/address-change';
import { publishCas } from '../../cluster/certificates/cluster-info';
import {
  canDecrypt,
  isKeyFile,
  keySource,
  renewedSince,
  trustsSigner,
} from '../../cluster/certificates/current-keys';
import { listOf, storedFor, storedText, type StoredMaster } from '../../cluster/record/stored';
import { until, write, type Change, type Probe } from '../../engine/change';
import { isMet } from '../../engine/condition';
import { sha256 } from '../../engine/digest';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { readText } from '../../hosts/ask';
import { CONTROL_PLANE_MANIFESTS, ENCRYPTION_CONFIG, HOST_KEY, SEALING_KEY } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { askApi } from '../../kubernetes/api/api';
import { mergePatch } from '../../kubernetes/api/objects';
import { isNamedKey, WRITTEN_FILES } from '../../kubernetes/masters/files';
import { masterReport, nodeShows } from '../../kubernetes/masters/node';
import { isMarked } from '../../kubernetes/masters/renewal-mark';
import { WRAPPED_KEY } from '../../kubernetes/masters/sealed';
import { masterSecretPath } from '../../kubernetes/masters/secret';
import { wrappedAnew } from '../../pki/seal';
import { storeChange } from '../stored-files/store-masters';
import { awaitApi, WORK } from '../../snapshots/attempt';

/** The digest of the list of files with the stored keys, so that a continued restore still waits for the DaemonSet. */
const AWAITED = `${WORK}/awaited-keys`;
const READ_MS = 10 * 60_000;
const NOT_READ = `Check the pod of the DaemonSet kube-el7-install-masters on this host, and run the same command again. Only if that pod does not run and cannot be started, remove ${AWAITED} to skip this wait.`;

/**
 * Stores this host's keys and certificates in the restored cluster, whose copies may have expired or been replaced since. The
 * DaemonSet would write those back. The other masters get theirs when they are added.
 */
export function restoreKeys({ here }: Cluster): Step {
  return step<readonly Change[]>({
    id: 'restore-keys',
    title: "Keep this host's current certificates and keys",
    probe: async host => {
      const answer = await askApi(host, apiAccess(here), masterSecretPath(here.hostname));
      if (answer.kind === 'silent') return [awaitApi(here)];
      const stored = await storedFor(host, apiAccess(here), here.hostname);
      const own = stored
        ? [...(await storeOwn(host, here, stored)), ...(await rewrap(host, here, stored))]
        : [];
      return [...own, ...(await publishCas(host, here, trustsSigner))];
    },
    plan: changes => changes,
    diagnose: async (host, failure) =>
      failure.code === 'timed-out' && (await host.stat(AWAITED)) !== undefined
        ? { ...failure, hint: NOT_READ }
        : failure,
  });
}

/** The snapshot may have the sealing key for an earlier host of this master. The DaemonSet could then not restore a lost one. */
async function rewrap(host: HostReader, here: Master, { values }: StoredMaster): Promise<readonly Change[]> {
  const [key, hostKey] = await Promise.all([host.read(SEALING_KEY), host.read(HOST_KEY)]);
  const before = values.get(WRAPPED_KEY);
  const wrapped = key && hostKey && before && wrappedAnew(key, before, hostKey);
  if (wrapped === undefined) return [];
  const patch = JSON.stringify({ data: { [WRAPPED_KEY]: wrapped.toString('base64') } });
  return [
    mergePatch(
      "Seal the masters' key for this host",
      apiAccess(here),
      masterSecretPath(here.hostname),
      patch,
    ),
  ];
}

async function storeOwn(host: HostReader, here: Master, stored: StoredMaster): Promise<readonly Change[]> {
  // Only what the DaemonSet would replace, and what was renewed: an operator's own file is not stored.
  const [written, renewed] = await Promise.all([readText(host, WRITTEN_FILES), renewedSince(host, stored)]);
  const sums = new Map<string, string>();
  const files = [];
  for (const { path, key, sum } of stored.files.filter(
    file => (isKeyFile(file.path) && !isNamedKey(file.key)) || CONTROL_PLANE_MANIFESTS.includes(file.path),
  )) {
    const source = await keySource(host, path);
    const present = sha256((await host.read(source)) ?? '');
    // A manifest has the mark of the restart with the present certificates. One that the DaemonSet has in its record is being replaced.
    const isOurs = isKeyFile(path)
      ? written.includes(`${present}  ${source}\n`) || renewed.includes(path)
      : !written.includes(`  ${path}\n`) && isMarked(storedText(stored, key), await readText(host, path));
    // The exception: the stored file could not decrypt the Secrets that are written from now on.
    const isNewKey =
      path === ENCRYPTION_CONFIG && !canDecrypt(storedText(stored, key), await readText(host, path));
    if (present === sum || !(isOurs || isNewKey)) continue;
    sums.set(path, present);
    files.push({ key, source });
  }
  const list = withSums(stored.files, sums);
  const { digest } = listOf(list);
  const read = hasRead(here, digest);
  if (files.length > 0) {
    const store = storeChange(here, stored, { files, texts: {}, list });
    return [write(AWAITED, digest, 0o600), store, until(read, READ_MS)];
  }
  const isAwaited = (await readText(host, AWAITED)) === digest && !(await isMet(host, read));
  return isAwaited ? [until(read, READ_MS)] : [];
}

/**
 * Until it has read the keys, the DaemonSet would write the earlier ones as soon as the restore ends.
 * Its report may stay incomplete: it refuses the manifests of a snapshot from before an upgrade.
 */
function hasRead(here: Master, digest: string): Probe {
  return nodeShows(`${here.hostname} has read its stored keys`, apiAccess(here), here.hostname, node =>
    masterReport(node)?.digest === digest
      ? undefined
      : 'the DaemonSet kube-el7-install-masters has not reported it yet',
  );
}
