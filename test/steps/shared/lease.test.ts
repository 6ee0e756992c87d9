import { setTimeout as delay } from 'node:timers/promises';
import { beforeAll, describe, expect, it } from 'vitest';
import { otherRun } from '../../../source/preflight/other-run';
import { endLease, takeLease } from '../../../source/steps/shared/lease';
import { runElsewhere, type Leased } from '../../../source/steps/shared/lease-object';
import { pathOf, type KubeObject } from '../../../source/kubernetes/api/objects';
import { factsFor } from '../../../source/versions/table';
import { markedStep, command, RunFixture, stage } from '../../engine/run-fixture';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { mergeInto } from '../../support/merge-patch';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { found } from '../../preflight/found';

const NAME = 'kube-el7-install-renewal';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases';
const MINUTE = 60_000;

interface Lease extends KubeObject {
  readonly spec?: Readonly<Record<string, string>>;
  readonly data?: Readonly<Record<string, string>>;
}

const OTHERS: Pick<Lease, 'metadata' | 'spec'> = {
  metadata: { name: NAME, annotations: { 'kube-el7-install/command': 'upgrade' } },
  spec: { holderIdentity: 'master2', acquireTime: '2026-12-21T10:02:03.000000Z' },
};

/** Three masters, whose apiservers have the same objects. */
class Cluster extends RunFixture {
  readonly objects = new Map<string, object>();
  /** By milliseconds since the start: whether a master's apiserver answers. */
  isUp: (address: string, time: number) => boolean = () => true;
  /** What another master does meanwhile. */
  meanwhile: (time: number) => void = () => undefined;

  constructor() {
    super();
    this.host
      .respond(/./, ({ url }) => {
        const { hostname, pathname, searchParams } = new URL(url);
        const time = this.clock.elapsed();
        this.meanwhile(time);
        if (!this.isUp(hostname, time) || searchParams.has('watch')) return { error: 'no answer' };
        if (pathname === '/healthz') return answer({});
        const items = [...this.objects].filter(([path]) => path.startsWith(`${pathname}/`));
        if (/s$/.test(pathname)) return answer({ items: items.map(([, object]) => object) });
        const object = this.objects.get(pathname);
        return object === undefined ? answer({}, 404) : answer(object);
      })
      .accept((path, patch) => mergeInto(this.objects, path, patch))
      .answer(/ (create|replace) --filename -$/, ({ input }) => {
        const object = JSON.parse(String(input)) as KubeObject;
        return (this.objects.set(pathOf(object), withVersion(object, 'new')), {});
      })
      .answer(new RegExp(` delete \\S+/${NAME} `), () => (this.objects.clear(), {}));
  }

  get lease(): Lease | undefined {
    return [...this.objects.values()][0] as Lease | undefined;
  }

  /** Another master's lease, or that which is given. */
  held(resourceVersion: string, { metadata, spec } = OTHERS): this {
    this.objects.set(`${LEASES}/${NAME}`, { metadata: { ...metadata, resourceVersion }, spec });
    return this;
  }
}

function withVersion(object: KubeObject, resourceVersion: string): object {
  return { ...object, metadata: { ...object.metadata, resourceVersion } };
}

let leased: Leased;

beforeAll(async () => {
  await recorded();
  leased = recordOf(3);
});

const take = async (cluster: Cluster) =>
  cluster.run([stage(...takeLease(leased, 'certs renew', cluster.clock))]);

describe('the lease that lets only one master change the others', () => {
  // coordination.k8s.io/v1 exists from 1.14 on (staging/src/k8s.io/api/coordination).
  it.each([
    ['1.13.12', '/api/v1/namespaces/kube-system/configmaps', 'data'],
    ['1.14.0', LEASES, 'spec'],
  ] as const)('is stored in an object that the API of %s supports', async (version, kind, field) => {
    const facts = factsFor(version) ?? leased.settings.facts;
    const own = { ...leased, settings: { ...leased.settings, facts } };
    const cluster = new Cluster();
    expect(await cluster.run([stage(...takeLease(own, 'upgrade'))])).toBe('succeeded');
    expect([...cluster.objects.keys()]).toEqual([`${kind}/${NAME}`]);
    expect(cluster.lease?.[field]).toMatchObject({ holderIdentity: leased.here.hostname });
    expect(await runElsewhere(cluster.host, own, cluster.clock)).toBeUndefined();
    await cluster.run([stage(...takeLease(own, 'upgrade'))]);
    expect(cluster.of('run-finished').map(({ changed }) => changed)).toEqual([1, 0]);
    // Another command on the same master does not have to wait.
    await cluster.run([stage(...takeLease(own, 'undo'))]);
    expect(cluster.lease?.metadata.annotations).toEqual({ 'kube-el7-install/command': 'undo' });
    expect(cluster.of('wait-started').map(({ title }) => title)).toEqual(
      Array(2).fill(`the apiserver on ${leased.here.hostname} answers`),
    );
    await cluster.run([stage(...endLease(own))]);
    expect(cluster.objects.size).toBe(0);
  });

  it('is taken over if it is not renewed for a minute, regardless of its timestamps', async () => {
    const cluster = new Cluster().held('7');
    expect(await runElsewhere(cluster.host, leased, cluster.clock)).toEqual({
      interrupted: 'upgrade on master2, since 2026-12-21 10:02 UTC',
    });
    const before = cluster.clock.elapsed();
    expect(await take(cluster)).toBe('succeeded');
    const waited = cluster.clock.elapsed() - before;
    expect([waited >= MINUTE, waited < 2 * MINUTE]).toEqual([true, true]);
    expect(cluster.lease?.spec?.['holderIdentity']).toBe(leased.here.hostname);
  });

  it.each([
    [new Cluster().held('7'), 'Conflict'],
    [new Cluster(), 'AlreadyExists'],
  ])('is recognized by its holder if the answer to acquiring it was lost', async (cluster, code) => {
    const output = ['etcdserver: request timed out', `Error from server (${code}): error when doing it`];
    cluster.host.answer(/ (create|replace) --filename -$/, ({ input }) => {
      if (output.length > 1) cluster.held('8', JSON.parse(String(input)) as Lease);
      return { code: 1, stderr: output.shift() ?? '' };
    });
    expect(await take(cluster)).toBe('succeeded');
    expect([output, cluster.lease?.spec?.['holderIdentity']]).toEqual([[], leased.here.hostname]);
  });

  it.each([
    ['renews its lease', 25_000, () => true],
    // While the API is silent, nobody can renew anything.
    [
      'renews it once the API answers again',
      6 * MINUTE,
      (_: string, time: number) => time < 2000 || time > 5.9 * MINUTE,
    ],
  ] as const)('is refused while another run %s', async (_, renewed, answers) => {
    const cluster = new Cluster().held('7');
    cluster.isUp = answers;
    cluster.meanwhile = time => time > renewed && cluster.held('8');
    expect(await take(cluster)).toBe('failed');
    const [{ failure } = {}] = cluster.of('run-finished');
    expect(failure?.code).toBe('renewal-elsewhere');
    expect(failure?.message).toContain('upgrade on master2, since 2026-12-21 10:02 UTC');
    expect(cluster.host.executed).toEqual([]);
  });

  it('is reported before a run begins if another run holds it', async () => {
    const cluster = new Cluster().held('7');
    cluster.meanwhile = time => time > 9000 && cluster.held('8');
    const seen = await runElsewhere(cluster.host, leased, cluster.clock);
    expect(seen).toMatchObject({ refused: { code: 'renewal-elsewhere' } });
    // A host without a cluster.
    expect((await found(otherRun, new FakeHost())).map(({ level }) => level)).toEqual(['ok']);
  });

  it.each([
    ['has taken over', (cluster: Cluster) => cluster.held('9'), 'upgrade on master2'],
    ['has come and gone', (cluster: Cluster) => (cluster.objects.clear(), cluster), 'may have changed'],
  ] as const)('stops a run if another run %s while it was suspended', async (_, meanwhile, expected) => {
    const cluster = new Cluster();
    cluster.host.answer('first', () => {
      cluster.clock.pass(2 * MINUTE);
      return (meanwhile(cluster), {});
    });
    const work = markedStep('work', [command('first'), command('second')], { after: ['lease'] });
    const { clock } = cluster;
    const end = endLease(leased, { clock }).map(step => ({ ...step, after: ['work'] }));
    expect(await cluster.run([stage(...takeLease(leased, 'upgrade'), work, ...end)])).toBe('failed');
    const [{ failure } = {}] = cluster.of('run-finished');
    expect(failure?.code).toBe('renewal-elsewhere');
    expect(failure?.message).toContain(expected);
    expect(cluster.host.executed.filter(one => one.startsWith('second'))).toEqual([]);
  });

  describe('in an installation', () => {
    /** Two parallel steps with one change each, on a finished cluster or before there is one. */
    const install = async (cluster: Cluster, { begun = true, done = false } = {}) => {
      const held: unknown[] = [];
      if (begun) cluster.host.put('/var/lib/kube-el7-install/join-worker', 'kubeadm join');
      const works = ['one', 'two'].map(name => {
        cluster.host.answer(name, () => {
          held.push(cluster.lease?.metadata.annotations);
          return (cluster.host.put(`/done/${name}`, ''), {});
        });
        if (done) cluster.host.put(`/done/${name}`, '');
        return markedStep(name, [command(name)]);
      });
      const end = endLease(leased, { first: true, clock: cluster.clock });
      const stages = [stage(...works, ...end.map(step => ({ ...step, after: ['one', 'two'] })))];
      return { outcome: await cluster.run(stages), held };
    };
    const own = { 'kube-el7-install/command': 'install' };

    it('is acquired once before the first change, and deleted at the end', async () => {
      const cluster = new Cluster();
      expect(await install(cluster)).toEqual({ outcome: 'succeeded', held: [own, own] });
      expect(cluster.host.calls.filter(({ kind }) => kind === 'merge')).toHaveLength(1);
      expect(cluster.objects.size).toBe(0);
    });

    it.each([{ done: true }, { begun: false }])('is not acquired if it is not needed: %j', async state => {
      const cluster = new Cluster();
      const { outcome, held } = await install(cluster, state);
      expect([outcome, ...held.filter(one => one !== undefined)]).toEqual(['succeeded']);
      expect(cluster.host.calls.filter(({ kind }) => kind === 'merge')).toEqual([]);
    });

    it('is recognized by its holder if the answer to acquiring it was lost', async () => {
      const cluster = new Cluster().held('7');
      let first = true;
      cluster.host.accept((path, patch) => {
        if (!first) return answer({ message: 'the object has been modified' }, 409);
        first = false;
        mergeInto(cluster.objects, path, patch);
        return { error: 'no answer within 10 s' };
      });
      expect(await install(cluster)).toEqual({ outcome: 'succeeded', held: [own, own] });
    });

    it.each([new Cluster(), new Cluster().held('7')])(
      'is skipped, so that this host can be repaired, if the API rejects writes',
      async cluster => {
        cluster.host.accept(() => answer({ message: 'etcdserver: no space' }, 500));
        const before = cluster.clock.elapsed();
        expect((await install(cluster)).outcome).toBe('succeeded');
        expect(cluster.clock.elapsed() - before).toBeLessThan(3 * MINUTE);
      },
    );

    it('blocks all changes while another run holds it, unless that run was interrupted', async () => {
      const busy = new Cluster().held('7');
      busy.meanwhile = time => time > 9000 && busy.held('8');
      expect(await install(busy)).toEqual({ outcome: 'failed', held: [] });
      expect(busy.of('run-finished')[0]?.failure?.code).toBe('renewal-elsewhere');
      expect(await install(new Cluster().held('7'))).toEqual({ outcome: 'succeeded', held: [own, own] });
    });
  });

  it('is renewed during the run, through another master if the local apiserver is down', async () => {
    const cluster = new Cluster();
    const times = new Set<string>();
    cluster.isUp = (address, time) => address !== leased.here.address || time < 1000;
    cluster.meanwhile = () => times.add(cluster.lease?.spec?.['renewTime'] ?? '');
    cluster.host.answer('work', async () => {
      for (let n = 0; n < 5; n += 1) {
        await cluster.clock.sleep(12_000);
        // The lease has the time of the real clock, in milliseconds: two renewals must not have the same.
        await delay(2);
      }
      cluster.isUp = () => true;
      return (cluster.host.put('/done/work', ''), {});
    });
    const end = endLease(leased).map(step => ({ ...step, after: ['work'] }));
    const work = markedStep('work', [command('work')], { after: ['lease'] });
    expect(await cluster.run([stage(...takeLease(leased, 'upgrade'), work, ...end)])).toBe('succeeded');
    expect(times.size).toBeGreaterThan(3);
    expect(cluster.host.calls.some(({ kind, what }) => kind === 'merge' && what.includes('10.0.0.2'))).toBe(
      true,
    );
    expect(cluster.objects.size).toBe(0);
  });
});
