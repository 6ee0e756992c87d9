import type { Cluster } from '../../cluster/cluster';
import type { MasterChanges } from '../../cluster/record/address-change';
import type { Diagnosis, ExaminedMember } from '../../cluster/diagnosis';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import type { EtcdAlarm } from '../../kubernetes/etcd/cluster';
import type { MemberAddition } from '../etcd/member-addition';
import { vipHolder } from '../../cluster/etcd/membership';
import type { HostReader } from '../../engine/host';

/** One master that is replaced. */
export interface Replacement {
  /** With its current address. */
  readonly master: Master;
  /** With its recorded address. */
  readonly recorded: Master;
  /** The ID of its old etcd member, which has to be removed; absent if there is none any more. */
  readonly outgoing?: string;
}

/** The data that all steps of the replacement share. */
export interface MembershipPlan extends MasterChanges {
  /** The cluster's record, with the masters' current addresses. */
  readonly settings: Settings;
  /** The master on which this runs. */
  readonly here: Master;
  /** The healthy masters, which are not changed, this one first. */
  readonly healthyMasters: readonly Master[];
  /** The name of the master that has the VIP, if it is one of them. */
  readonly holder?: string;
  /** Masters that are unhealthy but not replaced: nothing waits for them. */
  readonly unavailable: readonly Master[];
  /** The IDs of their members, if any. */
  readonly unavailableIds: readonly string[];
  readonly pending: readonly Replacement[];
  /** Members that run and need a repair, which this run was asked for and cannot make: their node is not Ready, or it would cost the quorum. */
  readonly leftOut?: readonly ExaminedMember[];
  /** Why the pending masters are not added after the alarms are cleared. */
  readonly postponed?: string | undefined;
  /** etcd's alarms, which are cleared before a member is added. */
  readonly alarms: readonly EtcdAlarm[];
  /** The suffix of the snapshot's name, if no master is replaced: "before-adding-master2". */
  readonly snapshot?: string;
}

/**
 * The healthy masters in the order in which they are updated. The one with the VIP is the last, so that it moves only
 * once if keepalived has to restart: each time, the kubelet that loses it pauses for up to 45 s (docs/design.md).
 */
export function inTurn({
  healthyMasters,
  holder,
}: Pick<MembershipPlan, 'healthyMasters' | 'holder'>): readonly Master[] {
  const has = ({ hostname }: Master): boolean => hostname === holder;
  return [...healthyMasters.filter(one => !has(one)), ...healthyMasters.filter(has)];
}

/** How one of them becomes an etcd member again: after the healthy ones, and those that were replaced before it. */
export function additionFor(
  membershipPlan: MembershipPlan,
  one: Replacement,
  learners: boolean,
): MemberAddition {
  const { here, healthyMasters, pending, unavailable } = membershipPlan;
  const before = [...healthyMasters, ...pending.slice(0, pending.indexOf(one)).map(({ master }) => master)];
  return {
    master: here,
    other: one.master,
    all: [...healthyMasters, ...pending.map(({ master }) => master), ...unavailable],
    before,
    learners,
    recordsClusterId: true,
    leaving: expectedOf(membershipPlan),
    clearing: membershipPlan.alarms.length > 0,
    silent: membershipPlan.unavailableIds.length,
    ...(one.outgoing === undefined ? {} : { outgoing: one.outgoing }),
  };
}

/**
 * The IDs of members that are expected although they belong to no healthy master:
 * those that are removed, and those that are not changed.
 */
export function expectedOf({ pending, unavailableIds }: MembershipPlan): readonly string[] {
  return [...pending.flatMap(({ outgoing }) => outgoing ?? []), ...unavailableIds];
}

/** The input of the steps, from the diagnosis. `only` has the masters that the command line names. Pure. */
export function readdOf(record: Cluster, diagnosis: Diagnosis, only: readonly string[] = []): MembershipPlan {
  const names = diagnosis.readd;
  const found = (name: string): ExaminedMember | undefined =>
    diagnosis.members.find(member => member.name === name);
  const now = (master: Master): Master => {
    const address = found(master.hostname)?.newAddress;
    return address === undefined || !names.includes(master.hostname) ? master : { ...master, address };
  };
  const masters = record.masters.map(now);
  const isHere = ({ hostname }: Master): boolean => hostname === record.here.hostname;
  const working = masters.filter(
    one =>
      !names.includes(one.hostname) &&
      (isHere(one) ||
        ['healthy', 'full', 'clock-off', 'node-address'].includes(found(one.hostname)?.condition ?? '')),
  );
  const healthyMasters = [...working.filter(isHere), ...working.filter(one => !isHere(one))];
  const unavailable = masters.filter(one => !names.includes(one.hostname) && !healthyMasters.includes(one));
  const isAsked = (name: string): boolean =>
    only.length === 0 || only.some(one => one.toLowerCase() === name);
  return {
    leftOut: unavailable
      .flatMap(({ hostname }) => found(hostname) ?? [])
      .filter(({ name, healthy, role }) => healthy && role !== 'none' && isAsked(name)),
    postponed: diagnosis.postponed,
    alarms: diagnosis.alarms ?? [],
    settings: { ...record.settings, others: masters.filter(one => !isHere(one)) },
    here: record.here,
    healthyMasters,
    unavailable,
    unavailableIds: unavailable.flatMap(({ hostname }) => found(hostname)?.id ?? []),
    pending: record.masters
      .filter(({ hostname }) => names.includes(hostname))
      .map(recorded => {
        const outgoing = found(recorded.hostname)?.outgoing;
        return { recorded, master: now(recorded), ...(outgoing === undefined ? {} : { outgoing }) };
      }),
    addressChanges: new Map(
      masters
        .filter(({ hostname }) => names.includes(hostname))
        .flatMap(({ hostname, address }) => {
          const recorded = record.masters.find(one => one.hostname === hostname)?.address ?? address;
          const tried = (found(hostname)?.triedAddresses ?? []).filter(
            before => !record.masters.some(one => one.address === before),
          );
          return [recorded, ...tried]
            .filter(before => !masters.some(one => one.address === before))
            .map(before => [before, address] as const);
        }),
    ),
  };
}

/** With the master that has the VIP now. */
export async function withHolder(host: HostReader, membershipPlan: MembershipPlan): Promise<MembershipPlan> {
  const holder = await vipHolder(host, membershipPlan.settings, membershipPlan.here);
  return holder === undefined ? membershipPlan : { ...membershipPlan, holder: holder.hostname };
}
