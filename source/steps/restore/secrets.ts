import { apiAccess } from '../../cluster/access';
import type { Cluster } from '../../cluster/cluster';
import { manifestVersion } from '../../cluster/record/control-plane-version';
import { findStored, storedText } from '../../cluster/record/stored';
import type { Change } from '../../engine/change';
import { sha256 } from '../../engine/digest';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { escapeRegExp } from '../../engine/format';
import { readOptionalText } from '../../hosts/ask';
import { APISERVER_MANIFEST } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { WHILE_UNANSWERED, patchObject } from '../../kubernetes/api/api';
import { withLocalEtcd } from '../../kubernetes/etcd/manifests';
import { APISERVER_KEY } from '../../kubernetes/masters/files';
import { masterSecretPath, TAKEN_BACK_KEY, TURN_KEY, turnText } from '../../kubernetes/masters/secret';
import { latestVersion } from '../../versions/table';
import { awaitApi, type Attempt } from '../../snapshots/attempt';
import { restoredManifest } from './manifests';

const FILES = 'files';
/** The instruction for a master that is not a member any more: no etcd may run there. */
const OUT = turnText({ kind: 'out' });

/** The used parts of a master's Secret; none of them is secret. */
interface Stored {
  readonly master: Master;
  readonly manifest: string;
  readonly files: string;
  readonly turn: string;
  readonly takenBack: string;
  /** The desired apiserver manifest of that master; this one already has it. */
  readonly wanted: string;
}

/**
 * Stores instructions for the lost masters, in case they come back: their etcd stops until it is added again,
 * and so does their apiserver, which uses only that. Otherwise they would continue with the old etcd.
 */
export function restoreSecrets(record: Cluster, attempt: Attempt): Step {
  const { masters, here } = record;
  return step({
    id: 'restore-secrets',
    title: 'Keep etcd stopped on the lost masters if they come back',
    probe: async host => {
      const found = await Promise.all(masters.map(master => storedOf(host, record, attempt, master)));
      return {
        answering: !found.includes('silent'),
        stored: found.flatMap(one => (one === undefined || one === 'silent' ? [] : [one])),
      };
    },
    plan: ({ answering, stored }) => {
      if (!answering) return awaitApi(here);
      return stored.map(one => {
        const patch = patchOf(one, record, attempt);
        return Object.keys(patch).length === 0 ? [] : patched(one.master, patch);
      });
    },
  });
}

async function storedOf(host: HostReader, record: Cluster, attempt: Attempt, master: Master) {
  const { here } = record;
  const stored = await findStored(host, apiAccess(here), master.hostname);
  if (stored === undefined) return 'silent';
  if (stored === 'absent') return undefined;
  const text = (key: string): string => storedText(stored, key);
  const manifest = text(APISERVER_KEY);
  const own =
    master.hostname === here.hostname ? await readOptionalText(host, APISERVER_MANIFEST) : undefined;
  const wanted = own === undefined ? withLocalEtcd(manifest) : restoredManifest(own, attempt.id);
  return {
    master,
    manifest,
    files: text(FILES),
    turn: text(TURN_KEY),
    takenBack: text(TAKEN_BACK_KEY),
    wanted,
  };
}

function patchOf(stored: Stored, { here }: Cluster, attempt: Attempt) {
  const { master, manifest, files, turn, wanted } = stored;
  // If this master has that version, the upgrade was repeated, and the snapshot's manifests must not replace its own.
  const runs = master.hostname === here.hostname ? manifestVersion(wanted)?.slice(1) : undefined;
  const isRepeated = runs !== undefined && latestVersion(runs, stored.takenBack) === runs;
  const { takenBack = isRepeated ? '' : stored.takenBack } = attempt;
  const turnNow = master.hostname === here.hostname ? 'cluster' : OUT;
  const sum = sha256(wanted);
  // One line each: checksum, mode, key, path.
  const lines = files.replace(
    new RegExp(`^[0-9a-f]{64}( \\d+ ${escapeRegExp(APISERVER_KEY)} )`, 'm'),
    `${sum}$1`,
  );
  return {
    ...(turn === turnNow ? {} : { [TURN_KEY]: turnNow }),
    // Without it, a master that has seen the newer version restores no lost manifest (make-master.sh).
    ...(takenBack === stored.takenBack ? {} : { [TAKEN_BACK_KEY]: takenBack }),
    ...(manifest === '' || wanted === manifest ? {} : { [APISERVER_KEY]: wanted }),
    ...(manifest === '' || lines === files ? {} : { [FILES]: lines }),
  };
}

function patched({ hostname }: Master, stringData: Readonly<Record<string, string>>): Change {
  return patchObject(
    `Store the instructions for ${hostname}: ${Object.keys(stringData).join(', ')}`,
    masterSecretPath(hostname),
    { stringData },
    // The previously stored files could start the apiserver again.
    { retry: { ...WHILE_UNANSWERED, withinMs: 3 * 60_000 } },
  );
}
