import { describe, expect, it } from 'vitest';
import { caution, loss } from '../../source/engine/check';
import type { Diagnosis } from '../../source/cluster/diagnosis';
import { examinedMember, lost, replaced, snapshot } from './support/diagnoses';
import { FakeInstaller } from './support/fake-installer';
import { Opened } from './support/opened';
import { puttingBack } from './support/putting-back';

function examining(found: Diagnosis, rows = 24): Opened {
  const installer = new FakeInstaller();
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
  installer.diagnoses = [found];
  installer.events = puttingBack();
  return new Opened({ columns: 80, rows, installer, opening: { kind: 'recovery' }, offers: {} });
}

const names = [211, 212, 213, 214, 215].map(last => `ip-172-31-100-${last}.eu-central-1.compute.internal`);
const [here = '', second = '', third = ''] = names;
const both = `${second} and ${third}`;

const behindFirewall: Diagnosis = {
  ...lost,
  here,
  summary: `${both} seem to be up: a firewall may block etcd's ports, TCP 2379-2381, or etcd has stopped there. ${lost.summary}`,
  hint: `Allow TCP 2379-2381 between the masters, in their firewalls and in the network, and check etcd on ${both}. ${lost.hint ?? ''}`,
  members: [
    examinedMember(here),
    ...[second, third].map(name =>
      examinedMember(name, 'unreachable', { detail: 'no answer within 3 s; its host answers on port 6443' }),
    ),
  ],
};

const words = ({ frame }: Opened): string => frame.replace(/\s+/g, ' ');

describe('at 80 by 24, with long names', () => {
  it('the whole diagnosis is visible while a restore is offered, and the members after PgDn', async () => {
    const screens = await examining(behindFirewall).sees('etcd has no quorum');
    expect(words(screens)).toContain(behindFirewall.summary);
    expect(screens.frame).toContain('PgUp PgDn scroll (1 to');
    screens.press('pagedown', 'pagedown');
    await screens.sees('answers on port 6443');
  });

  it('what to try instead of the restore is visible while the name is typed', async () => {
    const screens = await examining(behindFirewall).sees('etcd has no quorum');
    screens.press('enter');
    await screens.sees("type the cluster's name");
    expect(words(screens)).toContain(behindFirewall.hint);
  });

  it('each page of the restore opens at its first line', async () => {
    const screens = await examining(behindFirewall).sees('etcd has no quorum');
    screens.press('pagedown', 'enter');
    await screens.sees("type the cluster's name");
    expect(screens.frame).toContain('is about to be restored');
    screens.press('pagedown', 'escape');
    await screens.sees('newest first');
    expect(screens.frame).toContain('etcd has no quorum');
  });

  it('the quorum is visible while y replaces one of five masters', async () => {
    const screens = examining({ ...replaced, members: names.map(name => examinedMember(name)) });
    await screens.sees('y repair');
    for (const part of replaced.quorum) expect(words(screens)).toContain(part);
  });
});

it('a confirmed restore waits for a warning about the snapshot, and then starts from the plan', async () => {
  const screens = await examining({ ...lost, requested: snapshot.id }).sees('etcd has no quorum');
  const { installer } = screens;
  installer.preflights = ['preflight-warning'];
  installer.confirms = caution;
  screens.press('enter', lost.cluster, 'enter');
  await screens.sees('No fatal findings, 1 warning');
  screens.press('enter');
  await screens.sees(/\d+ stages, \d+ changes/);
  expect(installer.calls).not.toContain('run');
  screens.press('y');
  await screens.until(() => installer.calls.includes('run'));
});

it.each([
  ['other warnings', undefined],
  ['the loss that the name has confirmed', loss],
])('a confirmed restore does not wait for %s', async (_, marked) => {
  const screens = await examining(lost).sees('etcd has no quorum');
  screens.installer.confirms = marked;
  screens.installer.preflights = ['preflight-warning'];
  screens.press('enter', lost.cluster, 'enter');
  await screens.until(() => screens.installer.calls.includes('run'));
});

describe('at 80 by 22, with long names', () => {
  it.each([
    ['replaced', { ...replaced, readd: [second, third], members: names.map(name => examinedMember(name)) }],
    ['lost', { ...behindFirewall, cluster: here }],
  ])('the choices stay below the text that scrolls (%s)', async (name, found) => {
    const screens = await examining(found, 22).sees('↑↓ choose');
    await expect(screens.frame).toMatchFileSnapshot(`frames/recovery-${name}-80x22.txt`);
  });
});
