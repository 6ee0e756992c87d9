import { X509Certificate } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import { readRecord } from '../../../source/cluster/record/record';
import { addRecipe, removeRecipe } from '../../../source/commands/masters/recipe';
import { readdRecipe } from '../../../source/commands/readd/recipe';
import { rotateRecipe } from '../../../source/commands/certs/rotate/recipe';
import type { Arguments } from '../../../source/installer';
import { planAndApply, momentsOf, type Before } from '../../support/apply';
import { levels } from '../../preflight/found';
import { installed, type Installed } from '../readd/installed';
import { remove, stepsOf, threeMasters, type GrowHost } from './grow-host';
import { podText } from '../../support/pod-text';

const RECORD = '/etc/kubernetes/kube-el7-install/kubeadm-init.yaml';
const KEEPALIVED = '/etc/kubernetes/keepalived/keepalived.conf.template';

let made: Installed;

beforeAll(async () => {
  made = await installed();
});

const three = (): GrowHost => threeMasters(made);

async function add(host: GrowHost, names: readonly string[], before?: Before) {
  for (const name of names) host.nodes.set(name, host.addresses.get(name) ?? '');
  return planAndApply(await stepsOf(host, addRecipe, ...names), host, before);
}

async function recorded(host: GrowHost): Promise<readonly string[] | undefined> {
  return (await readRecord(host))?.masters.map(({ hostname }) => hostname);
}

const peersOf = (host: GrowHost, name: string): readonly string[] | undefined =>
  /unicast_peer \{([^}]*)\}/.exec(host.kept(name, KEEPALIVED))?.[1]?.trim().split(/\s+/);

describe('masters of a running cluster', () => {
  it('can be removed one at a time until one is left, and no object names them afterwards', async () => {
    const host = three();
    const order = await remove(host, ['master2', 'master3']);
    expect(order.slice(0, 2)).toEqual(['masters-save', 'masters-leave-master2']);
    expect(order.at(-1)).toBe('masters-record-master1');
    expect(host.who).toEqual(['master1']);
    expect([[...host.nodes.keys()], [...host.secrets.keys()]]).toEqual([['master1'], ['master1']]);
    expect(await recorded(host)).toEqual(['master1']);
    // No other master could hold the VIP while keepalived restarts.
    expect(order).not.toContain('masters-tell-master1');
    expect(JSON.stringify([...host.objects.values()])).not.toMatch(/master[23]/);
  });

  it('stay if another member fails after the plan was made', async () => {
    const host = three();
    const steps = await stepsOf(host, removeRecipe, 'master3');
    host.broken.add('master2');
    const leave = steps.filter(({ id }) => id === 'masters-leave-master3');
    await expect(planAndApply(leave, host)).rejects.toMatchObject({ report: { code: 'quorum-at-risk' } });
    expect(host.who).toHaveLength(3);
  });

  it('can be added to a single master, with the same result as an installation of three', async () => {
    const host = three();
    await remove(host, ['master2', 'master3']);
    await add(host, ['master2', 'master3']);
    expect([...host.who].sort()).toEqual(['master1', 'master2', 'master3']);
    expect([...host.pods.values()]).toEqual(['etcd-cluster', 'etcd-cluster', 'etcd-cluster']);
    expect(await recorded(host)).toEqual(['master1', 'master2', 'master3']);
    for (const name of ['master1', 'master2', 'master3']) {
      expect(host.kept(name, RECORD), name).toBe(
        made.secrets.get(name)?.get('kube-el7-install.kubeadm-init.yaml'),
      );
      expect(host.kept(name, KEEPALIVED), name).toBe(
        made.secrets.get(name)?.get('keepalived.keepalived.conf.template'),
      );
      const { subjectAltName } = new X509Certificate(host.kept(name, '/etc/kubernetes/pki/apiserver.crt'));
      for (const word of ['master2', 'master3', '10.0.0.2', '10.0.0.3'])
        expect(subjectAltName).toContain(word);
    }
    expect(peersOf(host, 'master1')).toEqual(['10.0.0.2', '10.0.0.3']);
    expect(await planAndApply(await stepsOf(host, addRecipe, 'master2', 'master3'), host)).toEqual([]);
  });

  it('start keepalived only after a single master knows them, or both would hold the VIP', async () => {
    const host = three();
    await remove(host, ['master2', 'master3']);
    const order = await add(host, ['master2']);
    expect(order.filter(id => /^masters-(tell|keepalived)-/.test(id))).toEqual([
      'masters-tell-master1',
      'masters-keepalived-master2',
    ]);
  });

  it('are removed a second time without a change, but a misspelled name is still refused', async () => {
    const host = three();
    await remove(host, ['master3']);
    expect(await remove(host, ['Master3'])).toEqual([]);
    await expect(remove(host, ['master'])).rejects.toThrow(/is not a master of this cluster/);
  });

  describe('whose addition was abandoned before they joined', () => {
    async function enrolled(): Promise<GrowHost> {
      const host = three();
      await remove(host, ['master3']);
      await expect(planAndApply(await stepsOf(host, addRecipe, 'master3'), host)).rejects.toThrow(
        'Timed out',
      );
      return host;
    }

    it('are removed with their stored keys', async () => {
      const host = await enrolled();
      await remove(host, ['master3']);
      expect([[...host.secrets.keys()], await recorded(host)]).toEqual([
        ['master1', 'master2'],
        ['master1', 'master2'],
      ]);
    });

    it('get current files when they are added later, as after an upgrade', async () => {
      const host = await enrolled();
      const manifest = '/etc/kubernetes/manifests/kube-scheduler.yaml';
      await add(host.put(manifest, podText({ image: 'newer' }), 0o600), ['master3']);
      expect(host.kept('master3', manifest)).toBe(podText({ image: 'newer' }));
    });
  });

  it('can be removed when their host is down', async () => {
    const host = three();
    host.broken.add('master3');
    const order = await remove(host, ['master3']);
    expect(host.who).toEqual(['master1', 'master2']);
    expect(order).toContain('masters-forget-master3');
    expect(await recorded(host)).toEqual(['master1', 'master2']);
  });

  it.each([
    ['True', true],
    ['Unknown', false],
    [undefined, true],
  ])(
    'are told to stop etcd unless their kubelet is known to be silent: Ready is %s',
    async (status, told) => {
      const items = ['master1', 'master2', 'master3'].map((name, at) => ({
        metadata: { name },
        status: {
          addresses: [{ type: 'InternalIP', address: `10.0.0.${at + 1}` }],
          conditions: [{ type: 'Ready', status: at === 2 ? status : 'True' }],
        },
      }));
      const answer = {
        status: status === undefined ? 429 : 200,
        headers: {},
        roundTripMs: 1,
        body: JSON.stringify({ items }),
      };
      const steps = await stepsOf(three().respond(/\/api\/v1\/nodes$/, answer), removeRecipe, 'master3');
      expect(steps.some(({ id }) => id === 'masters-out-master3')).toBe(told);
    },
  );

  it('are not removed while the list of etcd members cannot be read', async () => {
    const host = three().respond(/:2380\//, { error: 'no answer in 3 s' });
    await expect(remove(host, ['master3'])).rejects.toThrow(/master1 cannot read the list of its members/);
  });

  it('are removed with the failed ones first, because the quorum allows no other order', async () => {
    const host = three();
    host.broken.add('master3');
    await remove(host, ['master2', 'master3']);
    expect(await recorded(host)).toEqual(['master1']);
  });

  it('are not removed if the others would have no quorum', async () => {
    const host = three();
    host.broken.add('master3');
    await expect(remove(host, ['master2'])).rejects.toThrow(
      /1 of 2 remaining voters would be healthy, and the quorum is 2/,
    );
    expect(host.changes).toEqual([]);
    await remove(host, ['master3']);
    host.broken.add('master2');
    await expect(remove(host, ['master2'])).rejects.toThrow(
      /0 of 2 voters are healthy, and the quorum is 2, so etcd accepts no changes/,
    );
  });

  it('are neither added nor removed while two etcd clusters accept writes', async () => {
    const host = three();
    host.members = host.members.slice(0, 1);
    host.heads.set('master1', { 'x-etcd-cluster-id': 'ff' });
    host.respond(({ url, certFile }) => certFile !== undefined && /10\.0\.0\.[23]:238[01]/.test(url), {
      ...{ status: 200, headers: { 'x-etcd-cluster-id': 'c1' }, roundTripMs: 1 },
      body: '{"health":"true"}',
    });
    const refusal = 'master2 and master3 belongs to another cluster';
    await expect(remove(host, ['master3'])).rejects.toThrow(refusal);
    await expect(add(host, ['master3'])).rejects.toThrow(refusal);
    expect(host.changes).toEqual([]);
  });

  it('are not added while another master is unhealthy', async () => {
    const host = three();
    await remove(host, ['master3']);
    host.broken.add('master2');
    await expect(add(host, ['master3'])).rejects.toThrow(
      /No master can be added while another one is unhealthy/,
    );
  });

  it.each([
    ['removed', remove],
    ['added', add],
  ] as const)(
    'are %s with the same result if the run is killed and repeated',
    async (_, change) => {
      const whole = three();
      if (change === add) await remove(whole, ['master3']);
      const copy = (): GrowHost => whole.duplicate(three());
      const moments = await momentsOf(copy, before => change(whole, ['master3'], before));
      expect(moments.length).toBeGreaterThan(10);
      for (const { host, at } of moments.filter(
        (_, index) => index % 4 === 0 || index === moments.length - 1,
      )) {
        await change(host, ['master3']).catch((error: unknown) =>
          expect.fail(`after ${at}: ${String(error)}`),
        );
        expect([...host.who].sort(), at).toEqual([...whole.who].sort());
        expect(await recorded(host), at).toEqual(await recorded(whole));
      }
    },
    240_000,
  );
});

describe('the check for an edited keepalived.yaml on a master', () => {
  it.each([
    [removeRecipe, ['master2'], 'fatal'],
    [removeRecipe, ['MASTER3'], 'ok'],
    [addRecipe, ['master4'], 'fatal'],
    [rotateRecipe, undefined, 'fatal'],
    [readdRecipe, undefined, 'warning'],
  ])('$0.command $1: $2', async (recipe, words, level) => {
    const host = three();
    host.edited.set('master3', ['/etc/kubernetes/manifests/keepalived.yaml']);
    const given = { command: recipe.command, answers: {}, words } as unknown as Arguments;
    const checks = await recipe.checks(made.settings, new Map(), given);
    const check = checks.find(({ id }) => id === 'keepalived');
    expect(check && (await levels(check, host))).toEqual([level]);
  });
});

describe('host names', () => {
  it('of workers make readd-member explain how to replace a worker', async () => {
    const host = three();
    host.nodes.set('worker1', '10.0.0.9');
    await expect(stepsOf(host, readdRecipe, 'Worker1')).rejects.toThrow(/is a worker.*prepare.*join-command/);
    await expect(stepsOf(host, readdRecipe, 'worker2')).rejects.toThrow(/is not a master of this cluster/);
  });

  it.each([
    [addRecipe, ['nowhere'], /does not resolve/],
    [removeRecipe, ['master9'], /is not a master of this cluster/],
    [removeRecipe, ['master1'], /is this host, which cannot remove itself/],
  ])('are refused by $command: %j', async (recipe, words, message) => {
    await expect(stepsOf(three(), recipe, ...words)).rejects.toThrow(message);
  });
});
