import { apiAccess } from '../../cluster/access';
import { readRecord } from '../../cluster/record/record';
import { findStored, hasRecord } from '../../cluster/record/stored';
import type { HostReader } from '../../engine/host';
import { sequence } from '../../engine/schedule';
import { step, type Step } from '../../engine/step';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { giveTurn } from '../../kubernetes/masters/secret';
import { masterFiles } from '../stored-files/master-files';
import { mastersDaemon } from '../stored-files/masters-daemon';
import { turnOf } from '../etcd/member-addition';
import { storeMasters } from '../stored-files/store-masters';

/** Gives a single master the cluster objects that an installation with several masters creates. The record is last: it marks the end. */
export function storeSingleMaster(
  settings: Settings,
  here: Master,
  beforeRecord: readonly Step[] = [],
): readonly Step[] {
  const alone = { ...settings, others: [] };
  return sequence(
    masterFiles(alone, here),
    storeMasters(alone, here, 'begin'),
    mastersDaemon(alone, here),
    beforeRecord,
    storeMasters(alone, here, 'end'),
  );
}

/** Whether this is the last of several masters, and the API says that its stored files are missing. */
export async function isLastMasterUnstored(
  host: HostReader,
  settings: Settings,
  here: Master,
): Promise<boolean> {
  if (settings.others.length > 0 || (await readRecord(host))?.reduced !== true) return false;
  const stored = await findStored(host, apiAccess(here), here.hostname);
  return stored === 'absent' || (stored !== undefined && !hasRecord(stored));
}

/** Stores the files of the last of several masters again. */
export function storeLastMaster(settings: Settings, here: Master): readonly Step[] {
  return storeSingleMaster(settings, here, [keepEtcd(here)]);
}

/** Without this instruction, the DaemonSet would not restore a deleted etcd manifest. */
function keepEtcd(here: Master): Step {
  return step({
    id: 'keep-etcd',
    title: "Let the DaemonSet repair etcd's manifest",
    probe: host => turnOf(host, here, here),
    plan: turn => (turn?.kind === 'cluster' ? [] : giveTurn(here.hostname, { kind: 'cluster' })),
  });
}
