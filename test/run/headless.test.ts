import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Event } from '../../source/engine/event';
import { runHeadless } from '../../source/run/headless';
import { interruptions } from '../../source/run/interruptions';
import type { Arguments } from '../../source/installer';
import { jsonListener, plainListener } from '../../source/renderers/plain';
import { replaced } from '../screens/support/diagnoses';
import { FakeInstaller } from '../screens/support/fake-installer';
import { given } from './ports';

/** Returns the standard output. */
async function printed(args: Partial<Arguments>, installer: FakeInstaller): Promise<string> {
  let text = '';
  const print = (more: string): void => {
    text += more;
  };
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: '10.0.0.5:5000' };
  const never = new AbortController().signal;
  const code = await runHeadless({
    ...{ installer, problems: [], print, arguments: { ...given, ...args } },
    ...{ signal: never, now: never, hangUp: never },
    listener: args.output === 'json' ? jsonListener(print) : plainListener(print),
    complain: complaint => expect.unreachable(complaint),
  });
  expect(code).toBe(0);
  return text;
}

const putsBack = { command: 'readd-member', planOnly: true } as const;

function examining(): FakeInstaller {
  const installer = Object.assign(new FakeInstaller(), { repairsMembers: true });
  installer.diagnoses = [replaced];
  return installer;
}

describe('the plan of readd-member', () => {
  it('starts with the state of each member in plain output', async () => {
    const text = await printed(putsBack, examining());
    const places = [
      'etcd of the cluster 10.160.24.100, seen from master1: A repair is possible now\n',
      'master2  voter   10.160.24.12  91bc3c398fb3c142  has another address',
      'quorum     now 2 of 3 voters',
      '\n\nValues\n',
      'Nothing was changed.\n',
    ].map(part => text.indexOf(part));
    expect(places).not.toContain(-1);
    expect(places).toEqual([...places].sort((one, other) => one - other));
    expect(places[0]).toBe(0);
  });

  it('is a single event in JSON output', async () => {
    const text = await printed({ ...putsBack, output: 'json' }, examining());
    expect(text.trimEnd().split('\n')).toHaveLength(1);
    expect(JSON.parse(text)).toMatchObject({ type: 'plan' });
  });

  it('starts with the values if there is no diagnosis', async () => {
    expect(await printed(putsBack, new FakeInstaller())).toMatch(/^Values\n/);
  });
});

it('the plan of another command examines no member of etcd', async () => {
  const installer = Object.assign(examining(), { repairsMembers: false });
  expect(await printed({ command: 'undo', planOnly: true }, installer)).toMatch(/^Values\n/);
  expect(installer.calls).toEqual(['plan']);
});

it('a plan or a check that takes long ends at once if it is interrupted', async () => {
  for (const planOnly of [true, false]) {
    const installer = new FakeInstaller();
    installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: '10.0.0.5:5000' };
    const [stop, never] = [new AbortController(), new AbortController().signal];
    installer.plan = installer.preflight = () => {
      stop.abort();
      return new Promise<never>(() => undefined);
    };
    const complaints: string[] = [];
    const code = await runHeadless({
      ...{ installer, problems: [], arguments: planOnly ? { ...given, planOnly } : given },
      ...{ signal: stop.signal, now: never, hangUp: never },
      listener: () => undefined,
      print: text => expect.unreachable(text),
      complain: text => complaints.push(text),
    });
    expect([code, ...complaints]).toEqual([130, 'Interrupted; nothing was changed.\n']);
  }
});

/** Handles signals until the end of the test; `send` calls only these handlers. */
function handling() {
  const exit = vi.fn();
  const names = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const before = names.flatMap(name => process.listeners(name));
  const added = (name: NodeJS.Signals) => process.listeners(name).filter(one => !before.includes(one));
  // Left in place, these listeners would end later tests in this process.
  onTestFinished(() => names.forEach(name => added(name).forEach(one => process.off(name, one))));
  const send = (name: NodeJS.Signals) => added(name).forEach(listener => listener(name));
  return { ...interruptions(exit), exit, send };
}

it.each([true, false])('the first Ctrl-C ends a command only if it has nothing to finish: %s', busy => {
  const { signal, exit, send } = handling();
  const stopped = vi.fn();
  if (busy) signal.addEventListener('abort', stopped);
  send('SIGINT');
  expect(stopped).toHaveBeenCalledTimes(busy ? 1 : 0);
  expect(exit.mock.calls).toEqual(busy ? [] : [[130]]);
});

it('the two SIGTERMs of timeout(1) stop a run after its current change, and a later one stops it now', () => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(5000);
  onTestFinished(() => clock.mockRestore());
  const { signal, now, send } = handling();
  signal.addEventListener('abort', vi.fn());
  send('SIGTERM');
  send('SIGTERM');
  expect([signal.aborted, now.aborted]).toEqual([true, false]);
  clock.mockReturnValue(7000);
  send('SIGTERM');
  expect(now.aborted).toBe(true);
});

describe('the exit code of --plan', () => {
  async function planned(installer: FakeInstaller, command = 'reset') {
    installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: '10.0.0.5:5000' };
    const never = new AbortController().signal;
    const events: Event[] = [];
    const code = await runHeadless({
      ...{ installer, problems: [], root: true, arguments: { ...given, command, planOnly: true } },
      ...{ signal: never, now: never, hangUp: never, print: () => undefined, complain: () => undefined },
      listener: event => void events.push(event),
    });
    return { code, events };
  }

  it.each([
    ['reset', 'preflight-warning', 0],
    ['reset', 'preflight-fatal', 2],
    ['plan', 'preflight-fatal', 0],
  ] as const)('of %s with the checks of %s is %i', async (command, checks, expected) => {
    const { code, events } = await planned(
      Object.assign(new FakeInstaller(), { preflights: [checks] }),
      command,
    );
    expect(code).toBe(expected);
    expect(events).toMatchObject([{ type: 'plan' }]);
    expect(/"Fatal: .*"refused":|"refused":.*"Fatal: /.test(JSON.stringify(events))).toBe(expected === 2);
  });

  it('is 2 if the plan itself is refused', async () => {
    const installer = new FakeInstaller();
    installer.plans = [() => Promise.resolve({ values: [], stages: [], steps: [], refused: 'data-loss' })];
    expect(await planned(installer)).toMatchObject({ code: 2, events: [{ refused: 'data-loss' }] });
  });
});
