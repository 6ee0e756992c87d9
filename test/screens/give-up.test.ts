import { describe, expect, it } from 'vitest';
import { entries } from '../../source/screens/menu/entries';
import { openedWith } from '../../source/screens/flow';
import { openingState, type ScreensState } from '../../source/screens/state';
import { update } from '../../source/screens/update';
import { back, lost } from './support/diagnoses';
import { FakeInstaller } from './support/fake-installer';
import { MASTER, Opened } from './support/opened';

const ANSWERS = {
  KUBE_VERSION: '1.20.2',
  DOCKER_REGISTRY: 'r',
  vip: '',
  masters: '',
  join: 'command',
} as const;

function recovery(found: typeof back): ScreensState {
  const state = openingState('p', { columns: 80, rows: 24 }, 0, ANSWERS);
  const [opened] = update(openedWith(state, { kind: 'recovery' }, ['readd-member']), { type: 'opened' });
  return update(opened, { type: 'examined', now: 1000, found })[0];
}

describe('aborting an unfinished restore', () => {
  it.each([
    [80, 24],
    [120, 40],
  ])('is offered at %i by %i when the other members are back', async (columns, rows) => {
    const installer = new FakeInstaller();
    installer.diagnoses = [back];
    const screens = new Opened({ columns, rows, installer, opening: { kind: 'recovery' } });
    await screens.sees('can be aborted');
    await expect(screens.frame).toMatchFileSnapshot(`frames/recovery-give-up-${columns}x${rows}.txt`);
  });

  it('starts with y, and c shows its plan', () => {
    for (const [key, nextAction] of [
      ['y', 'run'],
      ['c', 'plan'],
    ] as const) {
      const [next, ...effects] = update(recovery(back), { type: 'key', key });
      expect([next.screen, effects]).toEqual([{ kind: 'loading', nextAction }, [{ kind: 'load' }]]);
    }
  });

  it('shows its plan with g if no member is back, unless the data was already replaced', () => {
    const [next, effect] = update(recovery({ ...lost, mayGiveUp: true }), { type: 'key', key: 'g' });
    expect(next.screen).toEqual({ kind: 'loading', nextAction: 'plan' });
    expect(effect).toEqual({ kind: 'open', changes: { command: 'readd-member', giveUpRestore: true } });
    const [same, ...none] = update(recovery(lost), { type: 'key', key: 'g' });
    expect([same.screen.kind, none]).toEqual(['restore', []]);
  });

  it('from the command line does not turn a later repair into another abort', () => {
    const state = openingState('p', { columns: 80, rows: 24 }, 0, ANSWERS);
    const opened = openedWith(state, { kind: 'plan', command: 'readd-member' }, ['readd-member']);
    const [later] = update(
      { ...opened, screen: { kind: 'recovery' } },
      { type: 'examined', now: 1, found: back },
    );
    const [, effect] = update(later, { type: 'key', key: 'y' });
    expect(effect).toEqual({ kind: 'open', changes: { command: 'readd-member' } });
  });

  it('is an entry of the menu', () => {
    const state = openingState('p', { columns: 80, rows: 24 }, 0, ANSWERS);
    const menu = openedWith(state, { kind: 'menu', hostState: MASTER }, ['readd-member']);
    const [found] = update(menu, { type: 'examined', now: 1000, found: back });
    expect(entries(found, { kind: 'menu' })[1]?.title).toBe('Abort the restore that was started here');
  });
});
