import { describe, expect, it } from 'vitest';
import { changesOn } from '../../source/changes';
import { plan } from '../../source/engine/engine';
import { independent, sequence } from '../../source/engine/schedule';
import { step, type Step } from '../../source/engine/step';
import { FakeHost } from '../support/fake-host';
import { command, file, fileStep, gate, markedStep, RunFixture, stage } from './run-fixture';

describe('a run', () => {
  it('reaches the desired state, and syncs the journal before each change', async () => {
    const fixture = new RunFixture();
    expect(await fixture.run([stage(fileStep('files', [file('/a'), file('/b')]))])).toBe('succeeded');
    expect(fixture.order).toEqual([
      'run-started',
      'step-started files',
      'step-planned files',
      'change-started files',
      'sync',
      'change-finished files',
      'change-started files',
      'sync',
      'change-finished files',
      'step-finished files',
      'sync',
      'run-finished',
      'sync',
    ]);
    expect(fixture.of('run-finished')[0]).toMatchObject({ outcome: 'succeeded', changed: 1, unchanged: 0 });
    expect(fixture.events.map(event => event.seq)).toEqual(fixture.events.map((_, index) => index + 1));
  });

  it('changes nothing the second time', async () => {
    const fixture = new RunFixture();
    const stages = [stage(fileStep('one', [file('/a')]), fileStep('two', [file('/b')], ['one']))];
    await fixture.run(stages);
    const before = fixture.host.changes.length;
    expect(before).toBe(2);
    expect(await fixture.run(stages)).toBe('succeeded');
    expect(fixture.host.changes).toHaveLength(before);
    expect(fixture.of('run-finished')[1]).toMatchObject({ changed: 0, unchanged: 2 });
  });

  it('of no steps succeeds', async () => {
    expect(await new RunFixture().run([])).toBe('succeeded');
  });

  it('rejects unknown dependencies, cycles and duplicate steps before it starts', async () => {
    const fixture = new RunFixture();
    const refused = (...steps: Parameters<typeof stage>) => expect(fixture.run([stage(...steps)])).rejects;
    await refused(fileStep('a', [], ['ghost'])).toThrow('comes after ghost');
    await refused(fileStep('a', [], ['b']), fileStep('b', [], ['a']), fileStep('c', [])).toThrow('a, b');
    await refused(fileStep('a', []), fileStep('a', [])).toThrow('two steps');
    expect(fixture.events).toEqual([]);
  });

  it('runs independent steps concurrently, and other steps after their dependencies', async () => {
    const fixture = new RunFixture();
    const pull = gate();
    fixture.host
      .answer('pull', async (_, host) => {
        await pull.opened;
        host.put('/done/images', '');
        return {};
      })
      .answer('sign', (_, host) => {
        host.put('/done/certificates', '');
        pull.open();
        return {};
      })
      .answer('init', (_, host) => {
        host.put('/done/init', '');
        return {};
      });
    const outcome = await fixture.run([
      stage(
        markedStep('images', [command('pull')]),
        markedStep('certificates', [command('sign')]),
        markedStep('init', [command('init')], { after: ['images', 'certificates'] }),
      ),
    ]);
    // The pull ends only after the signing has started, so a sequential run would hang.
    expect(outcome).toBe('succeeded');
    expect(fixture.host.executed).toEqual(['pull', 'sign', 'init']);
  });

  it('does not run more steps at once than the concurrency limit', async () => {
    const fixture = new RunFixture();
    const steps = ['a', 'b', 'c'].map(id => fileStep(id, [file(`/${id}`)]));
    await fixture.run([stage(...steps)], { concurrency: 1 });
    const marks = fixture.order.filter(one => /^step-(started|finished)/.test(one));
    expect(marks).toEqual(['a', 'b', 'c'].flatMap(id => [`step-started ${id}`, `step-finished ${id}`]));
  });
});

describe('a run on several hosts', () => {
  const other = () => new FakeHost({}, 'master2');
  const on = (host: string, one: Step): Step => ({ ...one, host });

  it('runs each step on its host, and names the host in the outline', async () => {
    const fixture = new RunFixture();
    const master2 = other();
    const hosts = new Map([['master2', { host: master2, changes: changesOn(master2) }]]);
    const stages = [stage(fileStep('here', [file('/a')]), on('master2', fileStep('there', [file('/b')])))];
    const planned = await plan(stages, {
      host: fixture.host,
      changes: changesOn(fixture.host),
      redactor: fixture.redactor,
      hosts,
    });
    expect(planned.map(one => one.changes.length)).toEqual([1, 1]);
    expect(await fixture.run(stages, { hosts })).toBe('succeeded');
    expect([fixture.host.text('/a'), fixture.host.text('/b')]).toEqual(['text', undefined]);
    expect([master2.text('/a'), master2.text('/b')]).toEqual([undefined, 'text']);
    expect(fixture.of('run-started')[0]?.stages[0]?.steps).toEqual([
      { id: 'here', title: 'Write here', after: [] },
      { id: 'there', title: 'Write there', host: 'master2', after: [] },
    ]);
  });

  it('applies the concurrency limit to each host', async () => {
    const fixture = new RunFixture();
    const master2 = other();
    const hosts = new Map([['master2', { host: master2, changes: changesOn(master2) }]]);
    const steps = ['a', 'b', 'c', 'd'].map(id => fileStep(id, [file(`/${id}`)]));
    const spread = [...steps.slice(0, 2), ...steps.slice(2).map(one => on('master2', one))];
    await fixture.run([stage(...spread)], { hosts, concurrency: 1 });
    const marks = fixture.order.filter(one => /^step-(started|finished)/.test(one));
    expect(marks.slice(0, 2)).toEqual(['step-started a', 'step-started c']);
    expect(marks.indexOf('step-started d')).toBeGreaterThan(marks.indexOf('step-finished c'));
  });

  it('says on which host something failed', async () => {
    const fixture = new RunFixture();
    const master2 = other().answer('init', { code: 1 });
    const hosts = new Map([['master2', { host: master2, changes: changesOn(master2) }]]);
    await fixture.run([stage(on('master2', markedStep('init', [command('init')])))], { hosts });
    expect(fixture.of('step-failed')[0]?.failure.message).toBe(
      'On master2: Run init: init exited with code 1.',
    );
  });

  it('rejects an unknown host before it starts', async () => {
    const fixture = new RunFixture();
    const stages = [stage(fileStep('here', [file('/a')]), on('master3', fileStep('there', [file('/b')])))];
    const { host, redactor } = fixture;
    await expect(fixture.run(stages)).rejects.toThrow('the step there is done on master3');
    await expect(plan(stages, { host, changes: changesOn(host), redactor })).rejects.toThrow('master3');
    expect(fixture.events).toEqual([]);
    expect(host.calls).toEqual([]);
  });
});

describe('verification', () => {
  it.each([
    { times: 12, outcome: 'succeeded', waits: 3 },
    { times: Infinity, outcome: 'failed', waits: 4 },
  ] as const)(
    'waits again where a state that was reached is lost $times times: $outcome',
    async ({ times, outcome, waits }) => {
      const fixture = new RunFixture();
      fixture.host.answer('ready', {});
      let probes = 0;
      const condition = { kind: 'command', title: 'ready', command: { file: 'ready', args: [] } } as const;
      const unsteady = step({
        ...{ id: 'unsteady', title: 'Wait' },
        probe: () => Promise.resolve((probes += 1) > times),
        plan: steady => (steady ? [] : [{ kind: 'await', condition, timeoutMs: 1000 }]),
      });
      expect(await fixture.run([stage(unsteady)])).toBe(outcome);
      expect(fixture.of('wait-finished')).toHaveLength(waits);
    },
  );

  it.each([
    [1, 'succeeded'],
    [2, 'failed'],
  ])(
    'repeats the changes of a step that may be reverted once: %i times, it has %s',
    async (times, outcome) => {
      const fixture = new RunFixture();
      fixture.host.answer('init', {});
      const reverted = step({
        ...{ id: 'init', title: 'Init', mayBeReverted: true as const },
        probe: () => Promise.resolve(fixture.of('change-finished').length > times),
        plan: stays => (stays ? [] : command('init')),
      });
      expect(await fixture.run([stage(reverted)])).toBe(outcome);
      expect(fixture.of('change-finished')).toHaveLength(2);
    },
  );

  it('goes on with other steps after an independent one has failed, but not with those after it', async () => {
    const fixture = new RunFixture();
    fixture.host.answer('broken', { code: 1 });
    const ofOne = sequence(markedStep('broken', [command('broken')]), markedStep('next', []));
    const ofOther = sequence(...['a', 'b', 'c', 'd'].map(id => fileStep(id, [file(`/${id}`)])));
    expect(await fixture.run([stage(...independent(ofOne), ...ofOther)])).toBe('failed');
    expect(
      fixture
        .of('step-started')
        .map(({ step }) => step)
        .sort(),
    ).toEqual(['a', 'b', 'broken', 'c', 'd']);
    expect(fixture.host.text('/d')).toBeDefined();
  });

  it('fails a step that did not reach its desired state, and lists the remaining changes', async () => {
    const fixture = new RunFixture();
    fixture.host.answer('init', {});
    expect(await fixture.run([stage(markedStep('init', [command('init')]))])).toBe('failed');
    expect(fixture.of('step-failed')[0]?.failure).toMatchObject({
      code: 'not-verified',
      seen: ['still to do: Run init'],
    });
    expect(fixture.of('step-failed')[0]?.changed).toHaveLength(1);
  });

  it.each([
    ['makes them', true, 'succeeded'],
    ['makes them only once if they have no effect', false, 'failed'],
  ])('a step that knows its changes only after a wait %s', async (_, works, outcome) => {
    const fixture = new RunFixture();
    let state = 'silent';
    fixture.host
      .answer('answers', () => ((state = 'due'), {}))
      .answer('init', () => ((state = works ? 'done' : state), {}));
    const condition = { kind: 'command', title: 'answers', command: { file: 'answers', args: [] } } as const;
    const unknown = step({
      ...{ id: 'unknown', title: 'Change what did not answer' },
      probe: () => Promise.resolve(state),
      plan: now => {
        if (now === 'silent') return [{ kind: 'await', condition, timeoutMs: 1000 }];
        return now === 'due' ? [command('init')] : [];
      },
    });
    expect(await fixture.run([stage(unknown)])).toBe(outcome);
    expect(fixture.host.executed).toEqual(['init']);
    expect(fixture.of('step-planned').map(({ changes }) => changes.length)).toEqual([1, 2]);
    expect(fixture.of('change-started').map(({ index }) => index)).toEqual([0, 1]);
  });

  it('probes again briefly if the result is not visible yet, and repeats no change', async () => {
    const fixture = new RunFixture();
    let looks = 0;
    fixture.host.answer('init', {}).answer('look', () => {
      looks += 1;
      return looks < 4 ? { code: 1 } : {};
    });
    const late = step<boolean>({
      id: 'late',
      title: 'Do what is seen late',
      probe: async host => (await host.query({ file: 'look', args: [] })).code === 0,
      plan: done => (done ? [] : [command('init')]),
    });
    expect(await fixture.run([stage(late)])).toBe('succeeded');
    expect(looks).toBe(4);
    expect(fixture.host.executed).toEqual(['init']);
  });
});

describe('a plan', () => {
  it('lists every change in order and applies none', async () => {
    const fixture = new RunFixture();
    const { host } = fixture;
    const stages = [
      stage(
        fileStep('one', [file('/a', 'l1\nl2\n')]),
        markedStep('two', [command('init')], { after: ['one'] }),
      ),
    ];
    const planned = await plan(stages, { host, changes: changesOn(host), redactor: fixture.redactor });
    expect(planned).toEqual([
      { id: 'one', changes: [{ kind: 'write', title: '/a', detail: ['mode 0644', 'l1', 'l2'] }] },
      { id: 'two', changes: [{ kind: 'run', title: 'Run init', detail: ['init'] }] },
    ]);
    expect(host.changes).toEqual([]);
  });
});
