import { beforeAll, describe, expect, it } from 'vitest';
import { dataFault } from '../../../source/cluster/etcd/data';
import { readMembership } from '../../../source/cluster/etcd/membership';
import { recordOf } from '../../../source/cluster/record/record';
import { addSteps, memberAdditionSteps } from '../../../source/steps/etcd/add';
import { verifyEtcd } from '../../../source/steps/verify/verify-etcd';
import { additionFor, readdOf } from '../../../source/steps/masters/replacement';
import { examine } from '../../../source/diagnosis/examine';
import { findKeptData, RESET } from '../../../source/steps/teardown/kept';
import { findLivePeers } from '../../../source/snapshots/live-peers';
import type { Step } from '../../../source/engine/step';
import { ETCD_CLUSTER_ID } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import { EtcdHost, MASTERS } from '../install/etcd-host';
import { ResetHost } from '../reset/reset-host';
import { installed, type Installed } from './installed';
import { ReaddHost } from './readd-host';

const ADDED_TO = '/etc/kubernetes/kube-el7-install/etcd-cluster-id';
const [MASTER, SECOND] = MASTERS;

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

function answering<Host extends EtcdHost>(host: Host, ...ids: readonly string[]): Host {
  ids.forEach((id, at) => host.heads.set(`master${at + 1}`, { 'x-etcd-cluster-id': id }));
  return host;
}

describe('the instruction to start a new member', () => {
  const planned = async (steps: readonly Step[], host: EtcdHost): Promise<string> =>
    JSON.stringify(await Promise.all(steps.map(async step => step.plan(await step.probe(host)))));

  it.each([true, false])('has the cluster ID for that attempt (learners: %s)', async learners => {
    const host = answering(new ReaddHost(made).empty('master3'), 'c2', 'c2');
    const diagnosis = await examine(host);
    if (diagnosis === undefined) throw new Error('there is no diagnosis');
    const readd = readdOf(await recordOf(host), diagnosis);
    const steps = readd.pending.flatMap(one => addSteps(additionFor(readd, one, learners)));
    const plan = await planned(learners ? steps.slice(1, 2) : steps.slice(0, 1), host);
    expect(plan.replace(/\\/g, '')).toMatch(/"etcd-turn":"start (\w+)","etcd-cluster-id":"\1 c2"/);
  });

  it('has none in an installation', async () => {
    const steps = memberAdditionSteps(made.settings, MASTER, SECOND).slice(1);
    const plan = await planned(steps, answering(new EtcdHost(), 'c1'));
    expect(plan).toContain('etcd-turn');
    expect(plan).not.toContain('etcd-cluster-id');
  });
});

describe('a master of the cluster c1 that was added to the restored cluster c2', () => {
  const master = (...ids: readonly string[]): ReaddHost =>
    answering(new ReaddHost(made), ...ids)
      .put(ETCD_CLUSTER_ID, 'c1\n')
      .put(ADDED_TO, 'c2\n');

  it.each([
    ['c2', undefined],
    ['c1', 'etcd-other-data'],
    ['ff', 'etcd-other-data'],
  ])('is alone with the data of %s: %s', async (id, code) => {
    expect((await dataFault(master(id), MASTER, []))?.code).toBe(code);
  });

  it('records the ID of a later restore, which removes the record', async () => {
    const host = master('c3', 'c3', 'c3');
    host.drop(ETCD_CLUSTER_ID);
    expect(await dataFault(host, MASTER, [])).toBeUndefined();
    await apply([verifyEtcd(made.settings, MASTER)], host);
    expect(await dataFault(host, MASTER, [])).toBeUndefined();
    expect((await dataFault(answering(host, 'c2'), MASTER, []))?.code).toBe('etcd-other-data');
  });

  it('still expects c2 after a run, if /etc/kubernetes is then lost', async () => {
    const host = master('c2', 'c2', 'c2');
    await apply([verifyEtcd(made.settings, MASTER)], host);
    host.drop(ADDED_TO);
    expect(await dataFault(host, MASTER, [])).toBeUndefined();
  });

  it('is reset as a member of c2, also if a master of c1 is back', async () => {
    const host = answering(new ResetHost(), 'c2', 'c2', 'c1')
      .put(ETCD_CLUSTER_ID, 'c1\n')
      .put(ADDED_TO, 'c2\n');
    const membership = await readMembership(host);
    const { clusterId } = await findKeptData(host, RESET, { now: new Date(), isKept: false, membership });
    expect([membership.hasForeignData, clusterId]).toEqual([false, 'c2']);
  });

  it('counts the masters of c2 as its own during a restore', async () => {
    const host = master('c2', 'c2', 'c1');
    expect((await findLivePeers(host, await recordOf(host))).elsewhere).toEqual(['master3']);
  });
});
