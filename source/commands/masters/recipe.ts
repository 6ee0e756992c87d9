import { admission } from '../../cluster/causes/admission';
import { newestOf, runningVersions } from '../../cluster/record/control-plane-version';
import { vipSuccessor } from '../../cluster/network/keepalived-state';
import { staticPods } from '../../cluster/record/manifest-edits';
import { recordedSettings, readRecord, recordOf } from '../../cluster/record/record';
import type { HostReader } from '../../engine/host';
import { hostnameOf } from '../../hosts/ask';
import { imageFault } from '../../inputs/images';
import type { Loaded } from '../../inputs/load';
import { mastersText, type Master } from '../../inputs/master';
import { mastersOf, severalPossible } from '../../inputs/masters';
import { assignedTo } from '../../inputs/own-address';
import { Collector, resolve, type RawVariables } from '../../inputs/resolve';
import type { Problem, Settings } from '../../inputs/settings';
import { platformOf, vipOf } from '../../inputs/vip';
import type { Arguments, Recipe, Work } from '../../installer';
import { flannelEdits } from '../../preflight/edits';
import { neededFiles } from '../../preflight/needed-files';
import { otherRun } from '../../preflight/other-run';
import { ownData } from '../../preflight/own-data';
import { root } from '../../preflight/root';
import { noRotation } from '../../preflight/rotation';
import { vip } from '../../preflight/vip';
import { takeOverRenewal } from '../../steps/renewal/automatic-renewal';
import { verifiedSnapshots } from '../../steps/etcd/snapshot';
import { withHolder } from '../../steps/masters/replacement';
import { summaryOf } from '../../steps/verify/summary';
import { apiAccess } from '../../cluster/access';
import { etcdMembers } from '../../cluster/observers/etcd-members';
import { masters } from '../../cluster/observers/masters';
import { hasRecord, storedFor } from '../../cluster/record/stored';
import { withNetworkNotes } from '../../cluster/network/network-faults';
import { fatal, warning } from '../../engine/check';
import { stageSequence } from '../../engine/schedule';
import { listed } from '../../engine/format';
import { SNAPSHOTS } from '../../hosts/paths';
import { canonicalName } from '../../inputs/fields';
import { spare } from '../../kubernetes/etcd/cluster';
import { keepalivedRestarts } from '../../preflight/keepalived';
import { survey } from '../../diagnosis/survey';
import type { Readd } from '../../steps/masters/replacement';
import { additionStages, removalEnd, removalStages, verifyStage, vipStage } from '.';
import {
  additionOf,
  BEFORE_REMOVING,
  outdatedRecord,
  recordWith,
  removalOf,
  removedNotes,
  type Planned,
  type Removal,
} from '../../steps/masters/removal';
import { quorumCheck, workloads } from './checks';
import { nodesLeft } from './nodes-left';
import { enrolledOnly } from './steps/enroll';

/** Adds masters to a running cluster, and a VIP to a single master without one. */
export const addRecipe: Recipe = {
  command: 'masters add',
  settings: withNewMasters,
  checks(settings, _, args) {
    const isGiven = args.answers.vip !== undefined && settings.vip !== undefined;
    return [
      root,
      otherRun,
      ownData,
      noRotation,
      ...(isGiven ? [vip(settings.vip), flannelEdits(settings)] : []),
      ...(args.words === undefined ? [] : [neededFiles(settings)]),
      keepalivedRestarts(fatal),
      admission(fatal),
      staticPods(warning),
      quorumCheck(host => planAddition(host, settings, args)),
    ];
  },
  work: (settings, host, args) => additionWork(host, settings, args),
};

/** Removes masters from a running cluster, dead or alive. */
export const removeRecipe: Recipe = {
  command: 'masters remove',
  settings: withoutThisHost,
  checks: (_, __, args) => [
    root,
    otherRun,
    ownData,
    keepalivedRestarts(fatal, { leaving: args.words }),
    staticPods(warning),
    vipSuccessor(fatal, args.words ?? []),
    workloads(args.words),
    quorumCheck(host => planRemoval(host, args)),
  ],
  work: (_, host, args) => removalWork(host, args),
};

/** The cluster's recorded settings, with the named hosts among its masters, and with a VIP if it gets one. */
async function withNewMasters(host: HostReader, args: Arguments, raw: RawVariables): Promise<Loaded> {
  const { words = [], ...rest } = args;
  const [loaded, record] = await Promise.all([recordedSettings(host, rest), readRecord(host)]);
  if ('problems' in loaded || record === undefined) return loaded;
  const { settings } = loaded;
  const { here, masters } = record;
  const wanted = args.answers.vip && canonicalName(args.answers.vip);
  const gets = wanted !== undefined && settings.vip === undefined;
  // Only a new VIP needs the site's variables.
  const collector = new Collector(gets ? resolve(raw) : { values: new Map(), ignored: [], problems: [] });
  const own = (await assignedTo(host, [])).map(({ address }) => address);
  const known = masters.map(({ hostname }) => hostname);
  const fresh = words.filter(word => !known.includes(word.toLowerCase()));
  const text = [here.hostname, ...fresh].join(',');
  const found = await mastersOf(
    collector,
    host,
    { master: here, own },
    { text, where: 'command line' },
    settings,
  );
  const added = found.slice(1);
  if (added.length > 0) severalPossible(collector, { text, where: 'command line' }, settings.facts);
  const taken = added.filter(({ address }) => masters.some(one => one.address === address));
  const endpoint = gets ? await newVip(collector, host, { args, settings, masters: found }) : {};
  const problems: readonly Problem[] = [
    ...collector.problems.map(one => (one.field === '--masters' ? { ...one, field: 'master' } : one)),
    ...taken.map(({ hostname, address }) => ({
      field: 'master',
      value: hostname,
      where: 'command line',
      wrong: `has the address ${address} of a master of this cluster`,
      right: 'a host with an address of its own',
    })),
    ...vipProblems(settings.vip?.endpoint, wanted),
    ...(words.length === 0 && wanted === undefined ? [NO_NAME] : []),
  ];
  if (problems.length > 0) return { problems };
  const others = [...settings.others, ...added];
  const value = mastersText([here, ...others]);
  const values = settings.values.map(one => (one.name === '--masters' ? { ...one, value } : one));
  return { settings: { ...settings, ...endpoint, others, values: [...values, ...collector.shown] } };
}

/** The settings of a VIP that the cluster does not have yet. */
async function newVip(
  collector: Collector,
  host: HostReader,
  { args, settings, masters }: { args: Arguments; settings: Settings; masters: readonly Master[] },
): Promise<Partial<Settings>> {
  const platform = await platformOf(collector, host, args.platform);
  const text = canonicalName(args.answers.vip ?? '');
  const vip = await vipOf(collector, host, { text, where: 'flag', platform, masters, network: settings });
  const keepalived = collector.take('KEEPALIVED_IMAGE', settings.images.keepalived, imageFault);
  return { platform, images: { ...settings.images, keepalived }, ...(vip === undefined ? {} : { vip }) };
}

function vipProblems(has: string | undefined, wanted: string | undefined): readonly Problem[] {
  if (has === undefined && wanted === undefined) return [NO_VIP];
  if (has === undefined || wanted === undefined || has === wanted) return [];
  return [
    {
      field: '--vip',
      value: wanted,
      where: 'flag',
      wrong: `is not the VIP of this cluster, ${has}, which cannot be changed`,
      right: 'the command without --vip',
    },
  ];
}

const NO_VIP: Problem = {
  field: '--vip',
  value: '',
  where: 'command line',
  wrong: 'is missing: this cluster has no VIP, which several masters need',
  right: "an unused IPv4 address of the masters' network, or its name; on AWS the name of the load balancer",
};

const NO_NAME: Problem = {
  field: 'master',
  value: '',
  where: 'command line',
  wrong: 'is missing',
  right: 'the names of the new masters; or --vip alone, for a single master that has none',
};

async function withoutThisHost(host: HostReader, args: Arguments): Promise<Loaded> {
  const enrolled = (await enrolledOnly(host, await recordOf(host), args.words)).map(one => one.hostname);
  const words = (await notYetRemoved(host, args)).filter(word => !enrolled.includes(word.toLowerCase()));
  const [loaded, own] = await Promise.all([recordedSettings(host, { ...args, words }), hostnameOf(host)]);
  const named = args.words?.some(word => word.toLowerCase() === own) === true;
  if (!named || 'problems' in loaded) return loaded;
  return {
    problems: [
      {
        field: 'master',
        value: own,
        where: 'command line',
        wrong: 'is this host, which cannot remove itself',
        right: 'the same command on another master; or reset, to remove a single master',
      },
    ],
  };
}

/**
 * The names without those that a run on this host has already taken out of the record: it may have been interrupted after that.
 * Its snapshot has their names, which tells them from misspelled ones.
 */
async function notYetRemoved(host: HostReader, { words = [] }: Arguments): Promise<readonly string[]> {
  const [{ masters }, files] = await Promise.all([recordOf(host), host.list(SNAPSHOTS)]);
  const lists = verifiedSnapshots(files ?? []).flatMap(name => name.split(BEFORE_REMOVING).slice(1));
  const isRemoved = (name: string): boolean =>
    masters.every(({ hostname }) => hostname !== name) &&
    lists.some(list => `-${list}-`.includes(`-${name}-`));
  return words.filter(word => !isRemoved(word.toLowerCase()));
}

/** Plans the addition of the masters that are new in the settings. */
async function planAddition(host: HostReader, settings: Settings, { words = [] }: Arguments) {
  const found = await recordOf(host);
  const refusal = outdatedRecord(found, newestOf(await runningVersions(host, found.masters)));
  if (refusal !== undefined) return { refusal };
  const { vip, images } = settings;
  const record = {
    ...found,
    settings: { ...found.settings, images, ...(vip === undefined ? {} : { vip }) },
  };
  const added = settings.others.filter(({ hostname, address }) =>
    words.some(word => [hostname, address].includes(word.toLowerCase())),
  );
  const known = new Set(record.masters.map(({ hostname }) => hostname));
  const all = [...record.masters, ...added.filter(({ hostname }) => !known.has(hostname))];
  return additionOf(record, added, await survey(host, recordWith(record, all)));
}

async function planRemoval(host: HostReader, { words = [] }: Arguments): Promise<Planned<Removal>> {
  const found = await recordOf(host);
  const record = recordWith(found, [...found.masters, ...(await enrolledOnly(host, found, words))]);
  return removalOf(
    record,
    words.map(word => word.toLowerCase()),
    await survey(host, record),
  );
}

async function additionWork(host: HostReader, settings: Settings, args: Arguments): Promise<Work> {
  const planned = await planAddition(host, settings, args);
  if ('refusal' in planned) return { stages: [], refused: planned.refusal };
  const { notes } = planned;
  const readd = await withHolder(host, planned.readd);
  const [stored, { settings: before }] = await Promise.all([
    storedFor(host, apiAccess(readd.here), readd.here.hostname),
    recordOf(host),
  ]);
  const alone = stored === undefined || !hasRecord(stored);
  const stages = args.words === undefined ? [verifyStage(readd)] : additionStages(readd, alone);
  const left = args.answers.vip === undefined ? [] : await nodesLeft(host, readd);
  if (before.vip !== undefined) return workOf(host, readd, { stages, notes }, left);
  const pause = `The API does not answer for about a minute, because the apiserver on ${readd.here.hostname} restarts with the VIP in its certificate. Pods keep running.`;
  const all = stageSequence(vipStage(readd), ...stages);
  return workOf(host, readd, { stages: all, notes: [...notes, pause, ...left] }, left);
}

async function removalWork(host: HostReader, args: Arguments): Promise<Work> {
  const planned = await planRemoval(host, args);
  if ('refusal' in planned) return { stages: [], refused: planned.refusal };
  const { notes, alive, order } = planned;
  const readd = await withHolder(host, planned.readd);
  if (order.masters.length === 0) {
    const done = [`${listed(args.words ?? [])}: already removed.`];
    return workOf(host, readd, { stages: removalEnd(planned), notes: done }, done);
  }
  const rest = removedNotes(order.masters, alive);
  const renewal = await takeOverRenewal(host, readd.settings, readd.here);
  return workOf(
    host,
    readd,
    {
      stages: removalStages({ ...planned, readd }, renewal.steps),
      notes: [...notes, ...renewal.notes, ...rest],
    },
    rest,
  );
}

function workOf(
  host: HostReader,
  { settings, here }: Readd,
  work: Pick<Work, 'stages' | 'notes'>,
  left: readonly string[] = [],
): Work {
  const count = settings.others.length + 1;
  const members = `etcd has ${count === 1 ? 'one member' : `${count} members`}; ${spare(count)} may fail.`;
  return {
    ...work,
    observers: [etcdMembers([here, ...settings.others]), masters(settings, here)],
    summarize: () =>
      withNetworkNotes(host, { settings, here }, summaryOf(host, settings, here, [members, ...left])),
  };
}
