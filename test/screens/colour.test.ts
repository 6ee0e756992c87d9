import { expect, it } from 'vitest';
import { FakeInstaller } from './support/fake-installer';
import { atPlan, Opened } from './support/opened';

const COLOUR = /\b(3[0-7]|9[0-7])\b/;

async function fatal(env: Readonly<Record<string, string>>): Promise<Opened> {
  const installer = new FakeInstaller();
  installer.preflights = ['preflight-fatal'];
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
  const screens = await new Opened({ installer, env }).sees('1.20.15');
  screens.press('enter', 'enter', 'enter', 'enter');
  return screens.sees('2 fatal');
}

function styles(screens: Opened): string[] {
  return screens.terminal.lines.flatMap((_, row) => screens.terminal.styled(row).map(({ style }) => style));
}

it('the text is the same with and without colour, and NO_COLOR turns colour off', async () => {
  const coloured = await fatal({ NO_COLOR: '' });
  const plain = await fatal({ NO_COLOR: '1' });
  expect(plain.frame).toBe(coloured.frame);
  expect(styles(coloured).some(style => COLOUR.test(style))).toBe(true);
  expect(styles(plain).filter(style => COLOUR.test(style))).toEqual([]);
});

it('the selected line of the plan is bold, even without colour', async () => {
  const screens = await atPlan();
  const marked = screens.terminal.lines.findIndex(line => line.startsWith('›'));
  expect(screens.terminal.styled(marked).map(({ style }) => style)).toContain('1');
});
