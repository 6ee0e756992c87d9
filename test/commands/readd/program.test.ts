import { beforeAll, describe, expect, it } from 'vitest';
import type { Step } from '../../../source/engine/step';
import { examine } from '../../../source/diagnosis/examine';
import { readdOf } from '../../../source/steps/masters/replacement';
import { readRecord } from '../../../source/cluster/record/record';
import { readdStages } from '../../../source/steps/masters/stages';
import { mastersScripts, type DaemonSet } from '../../../source/kubernetes/masters/objects';
import { apply } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import { installed, type Installed } from './installed';
import { ReaddHost } from './readd-host';

const SCRIPT = '/api/v1/namespaces/kube-system/configmaps/kube-el7-install-masters';
const DAEMON = '/apis/apps/v1/namespaces/kube-system/daemonsets/kube-el7-install-masters';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

async function steps(host: ReaddHost): Promise<readonly Step[]> {
  const [record, diagnosis] = await Promise.all([readRecord(host), examine(host)]);
  if (record === undefined || diagnosis === undefined) throw new Error('no record');
  const stages = readdStages(readdOf(record, diagnosis));
  return stages.flatMap(stage => stage.steps).filter(({ id }) => !['etcdctl', 'verify-cluster'].includes(id));
}

/** The DaemonSet as an earlier version left it, with images that an operator has changed since. */
function earlier(host: ReaddHost): ReaddHost {
  const env = [{ name: 'MASTERS', value: MASTERS.map(({ address }) => address).join(' ') }];
  const image = 'new.example/kube-proxy:v1.20.2';
  const initContainers = [{ name: 'etcd-image', image: 'new.example/etcd:3.4.13-0' }];
  const containers = [
    { name: 'make-master', env, image },
    { name: 'leave-silent-members', image },
  ];
  host.objects.set(SCRIPT, { data: { 'make-master.sh': '#!/bin/sh\n', 'leave-silent-members.sh': '' } });
  host.objects.set(DAEMON, { spec: { template: { spec: { initContainers, containers } } } });
  return host;
}

describe('the make-master DaemonSet during readd-member', () => {
  it.each([
    ['by the first one', () => new ReaddHost(made).empty('master3')],
    ['by another one', () => new ReaddHost(made, MASTERS[1]).empty('master1')],
  ])('is updated to this version before any etcd is stopped, when run %s', async (_, begin) => {
    const host = earlier(begin());
    const done: string[] = [];
    const order = await apply(await steps(host), host, change => {
      if (change.kind === 'run') done.push(change.title);
    });
    expect(order).toContain('masters-program');
    const at = (what: RegExp): number => done.findIndex(title => what.test(title));
    expect(at(/^kubectl apply masters-daemon$/)).toBeGreaterThan(-1);
    expect(at(/^kubectl apply masters-daemon$/)).toBeLessThan(at(/^Stop etcd on master\d, because/));
    expect(host.objects.get(SCRIPT)).toMatchObject({
      data: mastersScripts(),
    });
    const daemon = JSON.stringify(host.objects.get(DAEMON));
    expect([...daemon.matchAll(/"image":"([^"]+)"/g)].map(([, image]) => image)).toEqual([
      'new.example/etcd:3.4.13-0',
      'new.example/kube-proxy:v1.20.2',
    ]);
    expect(await apply(await steps(host), host)).toEqual([]);
  });

  it('is left unchanged if its script is current, even if other fields were edited', async () => {
    const host = new ReaddHost(made, MASTERS[1]).empty('master1');
    const { affinity } = (host.objects.get(DAEMON) as DaemonSet).spec?.template?.spec ?? {};
    const edited = { spec: { template: { spec: { affinity } } } };
    host.objects.set(DAEMON, edited);
    const order = await apply(await steps(host), host);
    expect(order).not.toContain('masters-program');
    expect(host.objects.get(DAEMON)).toEqual(edited);
  });

  it('is updated if only a script differs that make-master.sh sources', async () => {
    const host = new ReaddHost(made).empty('master3');
    host.objects.set(SCRIPT, { data: { ...mastersScripts(), 'etcd.sh': '' } });
    expect(await apply(await steps(host), host)).toContain('masters-program');
    expect(host.objects.get(SCRIPT)).toMatchObject({ data: mastersScripts() });
  });

  it('is deployed again if it is missing', async () => {
    const host = new ReaddHost(made).empty('master3');
    host.objects.delete(DAEMON);
    expect(await apply(await steps(host), host)).toContain('masters-program');
    expect(host.objects.has(DAEMON)).toBe(true);
  });
});
