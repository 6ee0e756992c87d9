import { beforeAll, describe, expect, it } from 'vitest';
import { swapSteps } from '../../../source/steps/etcd/swap';
import type { Step } from '../../../source/engine/step';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { memberAdditions, of } from './apply';
import { EtcdHost, MASTERS } from '../../commands/install/etcd-host';

const [MASTER] = MASTERS;

let settings: Settings;

beforeAll(async () => {
  settings = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
});

describe('swapping the pods', () => {
  const swaps = (): readonly Step[] => swapSteps(settings, MASTER);

  it('of two masters begins with the other one, and removes the Jobs at the end', async () => {
    const two = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2' });
    const steps = swapSteps(two, MASTER);
    expect(steps.map(({ id, after }) => `${id} <- ${after.join(', ')}`)).toEqual([
      'etcd-swap-master2 <- ',
      'etcd-swap-master1 <- etcd-swap-master2',
      'etcd-swaps-end <- etcd-swap-master1',
    ]);
  });

  it('of two masters waits until keepalived on the other master can take the VIP', async () => {
    const two = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2' });
    const host = new EtcdHost();
    let ready = 'True';
    host.respond(/component%3Dkeepalived&fieldSelector=/, ({ url }) => {
      const name = `keepalived-${/nodeName%3D(\w+)/.exec(url)?.[1] ?? ''}`;
      const pod = { metadata: { name }, status: { conditions: [{ type: 'Ready', status: ready }] } };
      return { status: 200, headers: {}, roundTripMs: 1, body: JSON.stringify({ items: [pod] }) };
    });
    await apply(memberAdditions(two), host);
    const [first, second] = swapSteps(two, MASTER);
    if (!first || !second) throw new Error('no steps');
    await apply([first], host);
    ready = 'False';
    await expect(apply([second], host)).rejects.toThrow(/keepalived runs on master2/);
    expect(host.pods.get('master1')).toBe('etcd-init');
    ready = 'True';
    await apply([second], host);
    expect(host.pods.get('master1')).toBe('etcd-cluster');
    const balanced = await settingsOf({ platform: 'aws', vip: '10.0.0.100', masters: 'master1,master2' });
    host.pods.set('master1', 'etcd-init');
    ready = 'False';
    await apply(swapSteps(balanced, MASTER), host);
  });

  it('is done on one master after another, each while another apiserver answers', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    const order: string[] = [];
    await apply(swaps(), host, (change, { id }) => {
      if ('title' in change || change.kind === 'await')
        order.push(`${id}: ${change.kind !== 'await' ? change.title : change.condition.title}`);
    });
    const ids = swaps()
      .slice(0, -1)
      .map(({ id }) => id);
    expect([...ids].sort()).toEqual(MASTERS.map(({ hostname }) => `etcd-swap-${hostname}`));
    for (const id of ids) {
      const own = order.filter(line => line.startsWith(`${id}: `)).map(line => line.slice(id.length + 2));
      const at = (title: RegExp): number => own.findIndex(line => title.test(line));
      const answering = own.find(line => /^the apiserver on master\d is healthy$/.test(line)) ?? '';
      expect(id).not.toContain(/master\d/.exec(answering)?.[0] ?? id);
      expect(at(/^the apiserver on/)).toBeLessThan(at(/in its final pod/));
      expect(at(/in its final pod/)).toBeLessThan(at(/kubectl create/));
    }
  });

  it('waits if no other apiserver answers, and uses one that does', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    const [swap] = swaps().filter(({ id }) => id === 'etcd-swap-master2');
    host.silentApis.add('master3');
    const titles = async (): Promise<readonly string[]> =>
      (swap?.plan(await swap.probe(host)) ?? []).map(change =>
        change.kind === 'await' ? change.condition.title : change.kind,
      );
    expect(await titles()).toContain('the apiserver on master1 is healthy');
    host.silentApis.add('master1').delete('master3');
    expect(await titles()).toContain('the apiserver on master3 is healthy');
    host.silentApis.add('master3');
    await expect(apply(swap === undefined ? [] : [swap], host)).rejects.toThrow(/the apiserver on master1/);
    expect(host.pods.get('master2')).toBe('etcd-init');
  });

  it("watches the first master's Job through another apiserver, as its own is down", async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    const asked = async (step: Step): Promise<string> => {
      const done = step.plan(await step.probe(host)).at(-1);
      const of = done?.kind === 'await' && done.condition.kind === 'all' ? done.condition.of : [];
      const [job] = of.flatMap(one => (one.kind === 'request' ? [one.request.url] : []));
      return `${step.id}: ${new URL(job ?? '').hostname}`;
    };
    expect(await Promise.all(swaps().slice(0, -1).map(asked))).toEqual([
      'etcd-swap-master2: 10.0.0.1',
      'etcd-swap-master3: 10.0.0.1',
      'etcd-swap-master1: 10.0.0.2',
    ]);
  });

  it('hands the VIP over if keepalived holds it, but not with a load balancer', async () => {
    const jobOf = async (loaded: Settings): Promise<string> => {
      const host = new EtcdHost();
      const [swap] = swapSteps(loaded, MASTER);
      const changes = swap?.plan(await swap.probe(host)) ?? [];
      const write = changes.find(change => change.kind === 'write');
      return write?.kind === 'write' && typeof write.content === 'string' ? write.content : '';
    };
    expect(await jobOf(settings)).toMatch(/name: VIP\n\s+value: 10\.0\.0\.100\n/);
    const balanced = await settingsOf({
      platform: 'aws',
      vip: '10.0.0.100',
      masters: 'master1,master2,master3',
    });
    expect(await jobOf(balanced)).toContain('name: swap\n');
    expect(await jobOf(balanced)).not.toContain('name: VIP');
  });

  it('recovers if a Job is still running but its member has stopped', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    await apply(swaps().slice(0, 1), host);
    host.turns.set('master2', 'cluster');
    host.pods.delete('master2');
    host.jobs.set('master2', 'active');
    const step = of(swaps(), 'etcd-swap-master2');
    const titles = step
      .plan(await step.probe(host))
      .map(change => (change.kind === 'await' ? change.condition.title : change.kind));
    expect(titles[0]).toBe('run');
    await apply([step], host);
    expect(host.pods.get('master2')).toBe('etcd-cluster');
  });

  it('waits for a running Job to finish its cleanup before deleting it', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    await apply(swaps().slice(0, 1), host);
    const step = of(swaps(), 'etcd-swaps-end');
    const kinds = async (): Promise<readonly string[]> =>
      step.plan(await step.probe(host)).map(({ kind }) => kind);
    expect(await kinds()).toEqual(['run']);
    host.jobs.set('master2', 'active');
    expect(await kinds()).toEqual(['await', 'run']);
    host.jobs.delete('master2');
    expect(await kinds()).toEqual([]);
  });

  it('does not wait for a kubelet that still lists a stopped init pod', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    host.listed.add('master2');
    await apply(swaps(), host);
    expect(host.pods.get('master2')).toBe('etcd-cluster');
    expect(host.listed.size).toBe(0);
  });

  it('waits for a kubelet that reports the new pod late, and deletes the Job if it never does', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    const step = of(swaps(), 'etcd-swap-master2');
    await apply([step], host);
    host.respond(/component%3Detcd/, { status: 200, headers: {}, roundTripMs: 1, body: '{"items":[]}' });
    const observed = await step.probe(host);
    expect(step.plan(observed)).toMatchObject([
      { condition: { title: 'the cluster pod of etcd runs on master2' } },
    ]);
    expect(step.rollback?.(observed)).toMatchObject([
      { title: 'Delete the Job kube-el7-install-etcd-swap-master2' },
    ]);
  });

  it('starts again after a Job has failed', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    host.turns.set('master2', 'cluster');
    host.pods.delete('master2');
    host.jobs.set('master2', 'Failed');
    await apply(swaps().slice(0, 1), host);
    expect(host.pods.get('master2')).toBe('etcd-cluster');
    expect(host.jobs.get('master2')).toBe('Complete');
  });

  it('does not start while another member is unhealthy', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    host.broken.add('master3');
    await expect(apply(swaps().slice(0, 1), host)).rejects.toMatchObject({
      report: { seen: [expect.stringContaining('etcd on master3 is healthy')] },
    });
    expect(host.pods.get('master2')).toBe('etcd-init');
  });

  it('says in the step title that writes stop if there are two masters', async () => {
    const two = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2' });
    expect(swapSteps(two, MASTER)[0]?.title).toMatch(/quorum 2 of 2; writes stop until it is back/);
    expect(swaps()[0]?.title).toMatch(/\(quorum 2 of 3\)/);
  });
});
