import { beforeAll, describe, expect, it } from 'vitest';
import type { Change } from '../../source/engine/change';
import { sequence } from '../../source/engine/schedule';
import type { Step } from '../../source/engine/step';
import { KEPT_KUBEADM_CONFIG } from '../../source/hosts/paths';
import type { Recipe } from '../../source/installer';
import { kubectl } from '../../source/kubernetes/api/api';
import { otherRun } from '../../source/preflight/other-run';
import { openInstaller } from '../../source/run/installation';
import { runElsewhere } from '../../source/steps/shared/lease-object';
import { installed, type Installed } from '../commands/readd/installed';
import { recorded, recordOf } from '../diagnosis/recorded';
import { command, gate, markedStep, stage } from '../engine/run-fixture';
import { FakeLease } from '../fakes/lease';
import { found } from '../preflight/found';
import { FakeClock } from '../support/fake-clock';
import { FakeHost } from '../support/fake-host';
import { answer } from '../support/http-answer';
import { masterOf, runOn } from './leased-run';
import { given, portsOn, recipeOf } from './ports';

const MINUTE = 60_000;
const OWN = 'certs renew on master1';

let made: Installed;

beforeAll(async () => {
  made = await installed();
  await recorded();
});

/** A master that runs a command which changes the cluster. */
class Master {
  readonly host: FakeHost;
  /** Who had the lease at the plan, and at each change. */
  readonly seen: Record<string, string | undefined> = {};

  constructor(
    readonly lease = new FakeLease(),
    readonly clock = new FakeClock(),
    place = 0,
  ) {
    this.host = lease.serve(masterOf(made, place));
  }

  /** A step with one change of this host, or with `viaApi` of the cluster. */
  step(name: string, { viaApi = false, then = (): unknown => undefined } = {}): Step {
    this.host.answer(new RegExp(`^(kubectl .* )?${name}$`), async () => {
      this.seen[name] = this.lease.holder;
      await then();
      return (this.host.put(`/done/${name}`, ''), {});
    });
    return markedStep(name, [{ ...command(name), ...(viaApi && { command: kubectl(name) }) } as Change]);
  }

  recipe(steps: readonly Step[], more: Partial<Recipe> = {}): Recipe {
    const work = () => {
      this.seen['plan'] = this.lease.holder;
      return Promise.resolve({ stages: [stage(...sequence(...steps))] });
    };
    return { ...recipeOf(), command: 'certs renew', changes: 'cluster', work, ...more };
  }

  run(steps: readonly Step[] = [this.step('work')], more: Partial<Recipe> = {}) {
    return runOn(this.host, this.recipe(steps, more), made.settings, { clock: this.clock });
  }

  /** A run on master2 renews the lease from this time on. */
  busy(from = 0): this {
    this.lease.hold();
    this.lease.meanwhile = () => this.clock.elapsed() >= from && this.lease.hold();
    return this;
  }
}

describe('the lease', () => {
  it('is taken before the plan is made, and released at the end', async () => {
    const master = new Master();
    expect(await master.run()).toMatchObject({ steps: ['work'], changed: 1 });
    expect([master.seen, master.lease.holder]).toEqual([{ plan: OWN, work: OWN }, undefined]);
    expect(await master.run()).toMatchObject({ outcome: 'succeeded', changed: 0 });
  });

  // coordination.k8s.io/v1 exists from 1.14 on (staging/src/k8s.io/api/coordination).
  it('is a ConfigMap in 1.13', async () => {
    const master = new Master();
    const record = master.host.text(KEPT_KUBEADM_CONFIG) ?? '';
    master.host.put(KEPT_KUBEADM_CONFIG, record.replace(/(kubernetesVersion: ).*/, '$1v1.13.12'));
    await master.run();
    expect([master.seen['work'], master.lease.path]).toEqual([OWN, expect.stringContaining('/configmaps/')]);
  });

  it("is not taken for a plan, which has only the command's steps", async () => {
    const master = new Master();
    const { installer } = await openInstaller(
      given,
      master.recipe([master.step('work')]),
      portsOn(master.host),
    );
    const { steps } = await installer.plan(made.settings);
    expect(steps.map(({ id, changes }) => `${id} ${changes.length}`)).toEqual(['work 1']);
    expect(master.lease.path).toBe('');
  });

  it.each([
    ['is refused', { stages: [], refused: { code: 'no-record', message: 'No.' } }, 'refused'],
    ['has nothing to do', { stages: [] }, 'succeeded'],
  ])('is released if the run %s', async (_, work, outcome) => {
    const master = new Master();
    expect(await master.run([], { work: () => Promise.resolve(work) })).toMatchObject({ outcome });
    expect([master.lease.path === '', master.lease.holder]).toEqual([false, undefined]);
  });

  it('goes to only one of two masters that start at the same moment', async () => {
    const first = new Master();
    const both = [first, new Master(first.lease, first.clock, 1)];
    const oneEnded = gate();
    const runs = both.map(one =>
      one.run([one.step('work', { then: () => oneEnded.opened })]).finally(oneEnded.open),
    );
    const codes = (await Promise.all(runs)).map(({ code }) => code);
    expect(codes.sort()).toEqual(['renewal-elsewhere', undefined]);
    expect(both.filter(({ seen }) => 'plan' in seen)).toHaveLength(1);
  });

  it.each([1, 2])('is not taken from a run that was faster at write %i', async faster => {
    const master = new Master();
    let writes = 0;
    master.lease.onWrite = store => ((writes += 1) === faster && master.busy(), store());
    expect(await master.run()).toMatchObject({ code: 'renewal-elsewhere' });
    expect([master.seen, master.lease.holder]).toEqual([{}, 'upgrade on master2']);
  });

  it('is recognized by its holder if the answers to taking it were lost', async () => {
    const master = new Master();
    let writes = 0;
    master.lease.onWrite = store => (
      store(),
      (writes += 1) > 2 ? answer({}) : { error: 'no answer within 10 s' }
    );
    await master.run();
    expect([master.seen, master.lease.holder]).toEqual([{ plan: OWN, work: OWN }, undefined]);
  });

  it('is taken, renewed and released through another master if the apiserver here is down', async () => {
    const master = new Master();
    master.lease.isUp = address => address === '10.0.0.3';
    const versions = new Set<unknown>();
    master.lease.meanwhile = () => versions.add(master.lease.object?.metadata.resourceVersion);
    const began = master.clock.elapsed();
    await master.run([master.step('work', { then: () => master.clock.sleep(MINUTE) })]);
    expect([master.seen['work'], master.lease.holder]).toEqual([OWN, undefined]);
    expect(master.clock.elapsed() - began).toBeGreaterThanOrEqual(MINUTE);
    expect(versions.size).toBeGreaterThan(6);
  });

  it("is left alone by a copy of a master, which lacks the original's address", async () => {
    const master = new Master();
    master.host.answer(/^ip -4 -o addr show/, '2: eth0    inet 10.0.0.77/24 scope global eth0\n');
    master.lease.hold('upgrade', 'master1');
    await master.run();
    expect([master.lease.path, master.lease.holder]).toEqual(['', 'upgrade on master1']);
  });

  it('is taken in a first installation as soon as the cluster exists', async () => {
    const master = new Master();
    const record = master.host.text(KEPT_KUBEADM_CONFIG) ?? '';
    master.host.drop(KEPT_KUBEADM_CONFIG);
    const init = master.step('init', { then: () => master.host.put(KEPT_KUBEADM_CONFIG, record) });
    await master.run([init, master.step('join')]);
    expect([master.seen, master.lease.holder]).toEqual([{ join: OWN }, undefined]);
  });
});

describe("another master's lease", () => {
  it.each([
    ['renews it', () => true],
    ['renews it, and the apiserver here is down', (address: string) => address !== '10.0.0.1'],
  ])('refuses the run and fails its check if that master %s', async (_, isUp) => {
    const master = new Master().busy();
    master.lease.isUp = isUp;
    expect(await master.run()).toMatchObject({
      ...{ outcome: 'failed', code: 'renewal-elsewhere', steps: ['lease'] },
      message: expect.stringContaining('upgrade on master2, since 2026-12-21 10:02 UTC') as string,
    });
    expect(master.seen).toEqual({});
    const seen = await runElsewhere(master.host, recordOf(3), master.clock);
    expect(seen).toMatchObject({ refused: { code: 'renewal-elsewhere' } });
  });

  it('does not expire while no apiserver answers, because its holder cannot renew it either', async () => {
    const master = new Master().busy(6 * MINUTE);
    let looks = 0;
    master.lease.isUp = () => (looks += 1) < 3 || master.clock.elapsed() > 5.9 * MINUTE;
    expect(await master.run()).toMatchObject({ code: 'renewal-elsewhere' });
  });

  it('is taken over if it is not renewed for a minute, regardless of its timestamps', async () => {
    const master = new Master().busy(Infinity);
    expect(await runElsewhere(master.host, recordOf(3), master.clock)).toEqual({
      interrupted: 'upgrade on master2, since 2026-12-21 10:02 UTC',
    });
    const { outcome, waits } = await master.run();
    expect([outcome, master.seen['plan'], waits.map(ms => ms >= MINUTE)]).toEqual(['succeeded', OWN, [true]]);
  });

  it('is not looked for on a host without a cluster', async () => {
    expect((await found(otherRun, new FakeHost())).map(({ level }) => level)).toEqual(['ok']);
  });

  it.each([
    ['has taken over', (lease: FakeLease) => lease.hold(), 'upgrade on master2'],
    ['has come and gone', (lease: FakeLease) => (lease.object = undefined), 'may have changed'],
  ])('stops a run if another run %s while it was suspended', async (_, meanwhile, expected) => {
    const master = new Master();
    const then = () => (master.clock.pass(2 * MINUTE), meanwhile(master.lease));
    const { code, message } = await master.run([master.step('first', { then }), master.step('second')]);
    expect([code, message]).toEqual(['renewal-elsewhere', expect.stringContaining(expected)]);
    expect(master.seen).not.toHaveProperty('second');
  });
});

describe('a run that does not finish', () => {
  it('leaves its lease, which the next run on that master takes without a wait', async () => {
    const master = new Master();
    master.host.answer('fails', { code: 1 });
    expect(await master.run([markedStep('fails', [command('fails')])])).toMatchObject({ outcome: 'failed' });
    expect(master.lease.holder).toBe(OWN);
    expect(await master.run()).toMatchObject({ outcome: 'succeeded', waits: [] });
    expect(master.lease.holder).toBeUndefined();
  });

  it('is still named by the lease after another command was refused', async () => {
    const master = new Master();
    master.lease.hold('masters add', 'master1');
    const work = () => Promise.resolve({ stages: [], refused: { code: 'no-record', message: 'No.' } });
    await master.run([], { work });
    expect(master.lease.holder).toBe('masters add on master1');
  });
});

describe('while no apiserver answers', () => {
  const down = () => {
    const master = new Master();
    master.lease.isUp = () => false;
    return master;
  };

  it.each(['through the API', 'over ssh'])('this host is repaired, but no other one %s', async way => {
    const master = down();
    const other = master.step('other', { viaApi: way === 'through the API' });
    const steps = [master.step('own'), way === 'over ssh' ? { ...other, host: 'master2' } : other];
    const others = () =>
      Promise.resolve({ hosts: new Map([['master2', master.host]]), close: () => Promise.resolve() });
    const { code } = await runOn(master.host, master.recipe(steps), made.settings, { others });
    expect([code, Object.keys(master.seen)]).toEqual(['timed-out', ['plan', 'own']]);
  });

  it('a step over ssh that brings the API back does not wait for it', async () => {
    const master = down();
    const steps = [{ ...master.step('other'), host: 'master2', lease: 'unawaited' as const }];
    const others = () =>
      Promise.resolve({ hosts: new Map([['master2', master.host]]), close: () => Promise.resolve() });
    const { outcome } = await runOn(master.host, master.recipe(steps), made.settings, { others });
    expect([outcome, Object.keys(master.seen)]).toEqual(['succeeded', ['plan', 'other']]);
  });

  it.each([
    ['takes the lease', false, { other: OWN }],
    ['stops for the run that has it', true, {}],
  ])('a run that has repaired this host %s', async (_, isBusy, expected) => {
    const master = isBusy ? down().busy() : down();
    const then = () => {
      const back = master.clock.elapsed() + MINUTE;
      master.lease.isUp = () => master.clock.elapsed() > back;
    };
    await master.run([master.step('own', { then }), master.step('other', { viaApi: true })]);
    const { other } = master.seen;
    expect({ other }).toEqual(expected);
  });

  it('a master can be removed', async () => {
    const master = down();
    const steps = [
      master.step('leave', { viaApi: true }),
      { ...master.step('stop'), lease: 'left' as const },
    ];
    expect(await master.run(steps)).toMatchObject({ outcome: 'succeeded', changed: 2 });
  });
});

it('a cluster that refuses all writes is repaired without the lease, until it can be stored', async () => {
  const master = new Master();
  let isFull = true;
  master.lease.onWrite = store =>
    isFull ? answer('etcdserver: mvcc: database space exceeded', 500) : store();
  await master.run([
    master.step('clear', { viaApi: true, then: () => (isFull = false) }),
    master.step('next'),
  ]);
  expect(master.seen).toStrictEqual({ plan: undefined, clear: undefined, next: OWN });
});

it('a master that is removed releases the lease while it still can', async () => {
  const master = new Master();
  const { steps } = await master.run([master.step('leave'), { ...master.step('stop'), lease: 'left' }]);
  expect(steps).toEqual(['leave', 'stop']);
  expect(master.seen).toStrictEqual({ plan: OWN, leave: OWN, stop: undefined });
});

it.each([
  ['no lease', (lease: FakeLease) => (lease.object = undefined)],
  ['the lease of the run that saved it', (lease: FakeLease) => lease.hold()],
])('a restore keeps the lease if its snapshot has %s', async (_, restore) => {
  const master = new Master();
  const then = () => (master.clock.pass(MINUTE), restore(master.lease));
  const steps = [{ ...master.step('swap', { then }), lease: 'replaced' as const }, master.step('start')];
  expect(await master.run(steps, { command: 'snapshot restore' })).toMatchObject({
    ...{ outcome: 'succeeded', waits: [] },
    steps: ['swap', 'start'],
  });
  expect([master.seen['start'], master.lease.holder]).toEqual(['snapshot restore on master1', undefined]);
});
