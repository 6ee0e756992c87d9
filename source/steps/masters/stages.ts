import { isChange } from '../../cluster/record/address-change';
import { parallel, sequence, stageSequence } from '../../engine/schedule';
import type { Stage, Step } from '../../engine/step';
import type { Master } from '../../inputs/master';
import { kindsOf } from '../../kubernetes/etcd/cluster';
import { hasLearners } from '../../kubernetes/etcd/manifests';
import { clusterStatus } from '../stored-files/cluster-status';
import { spreadDns } from '../addons/spread-dns';
import { addSteps } from '../etcd/add';
import { etcdSwap } from '../etcd/swap';
import { etcdctl } from '../etcd/etcdctl';
import { otherMaster } from '../join/other-masters';
import { ownEtcd } from '../etcd/own-etcd';
import { shareProgram } from '../renewal/share-program';
import { swapsEnd } from '../etcd/swap-job';
import { verifyCluster } from '../verify/verify-cluster';
import { verifyEtcd } from '../verify/verify-etcd';
import { expectedOf, additionFor, inTurn, type Replacement, type Readd } from './replacement';
import { clearCorrupt, makeRoom } from './alarms';
import { readdCopy } from './copy';
import { stopMember, removeOldMember } from './remove-old-member';
import { readdSave, readdVersion } from './save';
import { readdConfiguration, readdOwnRecord, readdProgram, readdFiles, readdStore } from './store';
import { readdKeepalived, readdUpdate } from './update-masters';
import { isCorrupt } from '../../cluster/etcd/view';
import { usesKeepalived } from '../../inputs/vip-mode';

/**
 * Replaces masters. All old members are removed first, because etcd adds none while a voter does not answer.
 * The record is updated last, and the pods' swap is always checked, so that an interrupted run can be continued.
 */
export function readdStages(readd: Readd): readonly Stage[] {
  const { pending, settings, here } = readd;
  const isAlone = pending.length === 0;
  const present = { ...settings, others: settings.others.filter(one => !readd.unavailable.includes(one)) };
  // The replaced masters were already waited for before their pods were replaced.
  const ready = isAlone ? present.others.map(master => otherMaster(settings, here, master, 'ready')) : [];
  return stageSequence(...(isAlone ? inPlaceStages(readd) : backStages(readd)), {
    id: 'verify',
    title: 'Verify',
    steps: sequence(
      ready,
      isChange(readd) ? recordSteps(readd) : [],
      parallel(
        verifyEtcd(present, here, expectedOf(readd)),
        sequence(spreadDns(present, here), verifyCluster(present, here)),
      ),
    ),
  });
}

function backStages(readd: Readd): readonly Stage[] {
  const { pending, settings, here } = readd;
  const replaced = pending.map(({ master }) => master);
  const names = replaced.map(({ hostname }) => hostname).join(', ');
  const isRemoved = isCorrupt(readd);
  const startsKeepalived = isChange(readd) && usesKeepalived(settings.vip);
  return [
    ...clearStages(readd, [readdVersion(readd)]),
    {
      id: 'out',
      title: `Remove ${names}`,
      steps: sequence(
        readdProgram(readd),
        ...pending.flatMap(one => [stopMember(readd, one), isRemoved ? [] : removeSteps(readd, one)]),
      ),
    },
    {
      id: 'add',
      title: `Add ${names} again`,
      // The other masters' new keys are generated while etcd starts. Later, that would delay the new apiserver.
      steps: sequence(...pending.map((one, at) => backSteps(readd, one, at === 0 ? filesSteps(readd) : []))),
    },
    {
      id: 'tell',
      title: 'Update all masters',
      // The new control planes start meanwhile, so the wait for them is last.
      steps: sequence(
        updateSteps(readd, []),
        ...(startsKeepalived ? replaced.map(master => readdKeepalived(readd, master)) : []),
        ...replaced.map(master => otherMaster(settings, here, master, 'ready')),
        shareProgram(here, replaced, 'fresh'),
      ),
    },
    {
      // All members are voters by now: with two voters, neither may stop. The apiservers, which need their members, have started.
      id: 'swap',
      title: `Finish ${names}`,
      // The replacement of the pods is last: until then, the next run finds the master unfinished.
      steps: swapSteps(readd, replaced),
    },
  ];
}

/** The stages without a master to replace: alarms, and an interrupted replacement of pods. A single master's etcd pod is never replaced. */
function inPlaceStages(readd: Readd): readonly Stage[] {
  const [here, ...others] = readd.healthyMasters;
  const all = here === undefined || others.length === 0 ? [] : [...others, here];
  return [
    ...(readd.alarms.length === 0 ? [] : clearStages(readd)),
    {
      id: 'swap',
      title: "Replace etcd's init pods",
      steps: swapSteps(readd, all),
    },
    { id: 'tell', title: 'Update all masters', steps: updateSteps(readd) },
  ];
}

/** Saves a snapshot of etcd, then makes it accept writes again. Members are removed for that only under CORRUPT. */
export function clearStages(readd: Readd, first: readonly Step[] = []): readonly Stage[] {
  const { pending, settings } = readd;
  const kinds = kindsOf(readd.alarms);
  const corrupt = isCorrupt(readd)
    ? [...pending.map(one => removeSteps(readd, one)), clearCorrupt(readd)]
    : [];
  // Only a change of members needs the copy. That of a full database takes minutes, and the space that a defragmentation needs.
  const isOnlyFull = kinds.includes('NOSPACE') && !isCorrupt(readd);
  const copy = readdCopy(readd);
  return [
    {
      id: 'save',
      title: 'Save a snapshot',
      steps: sequence(first, etcdctl(settings), readdSave(readd), isOnlyFull ? [] : copy),
    },
    {
      id: 'clear',
      title: `Clear the alarm ${kinds.join(', ')}`,
      steps: sequence(
        ...corrupt,
        kinds.includes('NOSPACE') ? makeRoom(readd) : [],
        isOnlyFull && pending.length > 0 ? copy : [],
      ),
    },
  ];
}

function removeSteps(readd: Readd, replacement: Replacement): readonly Step[] {
  return replacement.outgoing === undefined ? [] : [removeOldMember(readd, replacement)];
}

function backSteps(readd: Readd, replacement: Replacement, meanwhile: readonly Step[]): readonly Step[] {
  const { settings, here } = readd;
  return sequence(
    readdFiles(readd, replacement.master),
    readdStore(readd, replacement),
    parallel(
      sequence(
        otherMaster(settings, here, replacement.master, 'made'),
        addSteps(additionFor(readd, replacement, hasLearners(settings))),
      ),
      meanwhile,
    ),
  );
}

function swapSteps(readd: Readd, masters: readonly Master[]): readonly Step[] {
  const { settings, healthyMasters, pending, here } = readd;
  const voters = [...healthyMasters, ...pending.map(one => one.master)];
  const options = { leaving: expectedOf(readd), silent: readd.unavailableIds.length };
  const swaps = masters.map(one => etcdSwap(settings, voters, one, options));
  return sequence(...swaps, swaps.length === 0 ? [] : swapsEnd(masters, here));
}

/** Creates the remaining masters' changed files on this host. */
function filesSteps(readd: Readd): readonly Step[] {
  const masters = isChange(readd) ? [...readd.healthyMasters, ...readd.unavailable] : [];
  return sequence(...masters.map(master => readdFiles(readd, master)));
}

/**
 * Updates the changed addresses on the remaining masters, one at a time. They know only the address of another master:
 * each apiserver uses its local etcd. `files` is empty if an earlier stage creates them.
 */
export function updateSteps(readd: Readd, files = filesSteps(readd)): readonly Step[] {
  const { unavailable, settings, here } = readd;
  const updates = [...inTurn(readd), ...unavailable].map(master => readdUpdate(readd, master, 'addresses'));
  return sequence(
    ownEtcd(settings, here),
    ...(isChange(readd) ? [files, ...updates, readdConfiguration(readd)] : []),
  );
}

export function recordSteps(readd: Readd): readonly Step[] {
  const { settings, here, healthyMasters, unavailable, pending } = readd;
  const others = [...healthyMasters, ...unavailable, ...pending.map(({ master }) => master)].filter(
    one => one !== here,
  );
  return sequence(
    settings.facts.clusterStatus ? clusterStatus(settings, here) : [],
    readdOwnRecord(readd),
    parallel(...others.map(master => readdUpdate(readd, master, 'record'))),
    // This host's record is the last, because the next run reads it.
    readdUpdate(readd, here, 'record'),
  );
}
