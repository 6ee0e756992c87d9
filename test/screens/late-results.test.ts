import { describe, expect, it } from 'vitest';
import type { Listener } from '../../source/engine/event';
import { Failure } from '../../source/engine/failure';
import type { Plan } from '../../source/installer';
import { FakeInstaller, stream } from './support/fake-installer';
import { MASTER, Opened } from './support/opened';

/** The checks of reset, opened from the menu. */
function resetting(installer: FakeInstaller, more: Partial<Pick<FakeInstaller, 'replay'>> = {}): Opened {
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
  return new Opened({
    ...more,
    installer,
    opening: { kind: 'plan', command: 'reset' },
    offers: { hostState: () => Promise.resolve(MASTER) },
  });
}

describe('a late result', () => {
  it('does not replace the result of checks that were started later', async () => {
    const installer = new FakeInstaller();
    const listeners: Listener[] = [];
    const replay: FakeInstaller['replay'] = (events, listener) => {
      // The first checks stay open after their events.
      if (listeners.push(listener) === 1) events.forEach(listener);
      return new Promise(() => undefined);
    };
    const screens = await resetting(installer, { replay }).sees('Enter shows the plan');
    screens.press('r');
    await screens.until(() => listeners.length === 2);
    for (const event of stream('preflight-fatal')) listeners[1]?.(event);
    for (const event of stream('preflight-ok')) listeners[0]?.(event);
    await screens.sees('check again');
    expect(screens.frame).not.toContain('Enter shows the plan');
  });

  it('does not replace a plan that was requested later', async () => {
    const installer = new FakeInstaller();
    let late: (plan: Plan) => void = () => undefined;
    installer.plans = [() => new Promise(resolve => (late = resolve)), ...installer.plans];
    const screens = await resetting(installer).sees('Enter shows the plan');
    screens.press('enter');
    await screens.until(() => installer.calls.includes('plan'));
    screens.press('b', 'enter');
    await screens.sees(/\d+ stages, \d+ changes/);
    late({ values: [], stages: [], steps: [], notes: ['of another command'] });
    await new Promise(resolve => setImmediate(resolve));
    screens.press('w');
    await screens.sees('was written');
    expect(screens.frame).not.toContain('of another command');
  });
});

it('a run that was refused has nothing to undo, and is checked and planned again before it is retried', async () => {
  const installer = new FakeInstaller();
  installer.run = () =>
    Promise.reject(new Failure({ code: 'locked', message: 'Another run is in progress.' }));
  const screens = await resetting(installer).sees('Enter shows the plan');
  screens.press('enter');
  await screens.sees(/\d+ stages, \d+ changes/);
  screens.press('y');
  await screens.sees('Another run is in progress.');
  expect(screens.frame).not.toContain('undo this run');
  screens.press('r');
  await screens.sees('Enter shows the plan');
  screens.press('q');
  expect(await screens.exit).toBe(1);
});
