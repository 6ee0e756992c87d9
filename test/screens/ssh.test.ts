import { describe, expect, it } from 'vitest';
import { FakeInstaller } from './support/fake-installer';
import { Opened } from './support/opened';

const node = { hostname: 'master2', address: '10.160.24.12' };
const offered = {
  fingerprint: 'ED25519 SHA256:2u4hc8Zk0bqJ3lSx1Gv7mYtR9eWn5aPdKo6fLiHsQzE',
  knownHosts: '/root/.ssh/known_hosts',
  lines: '',
};
const HOST_KEY = { kind: 'host-key', node, offered };
const LOGIN = { kind: 'login', node, user: 'root', hasAgent: true };

/** Screens whose first checks fail, and raise these questions one after the other. */
async function asked(...questions) {
  const answers = [];
  const next = () => Promise.resolve(questions.shift());
  const installer = Object.assign(new FakeInstaller(), {
    preflights: ['preflight-fatal', 'preflight-ok'],
    ssh: { logins: [], next, answer: (_, answer) => (answers.push(answer), next()) },
  });
  installer.defaults.DOCKER_REGISTRY = 'registry.example:5000';
  const screens = new Opened({ installer });
  for (const question of [1, 2, 3, 4]) (await screens.sees(`question ${question} of`)).press('enter');
  await screens.sees('ssh to master2');
  return { screens, answers, checks: () => installer.calls.filter(call => call === 'preflight').length };
}

describe('a host that ssh does not log in to', () => {
  it('shows its fingerprint, which only y accepts, and is then checked again', async () => {
    const { screens, answers, checks } = await asked(HOST_KEY);
    await expect(screens.frame).toMatchFileSnapshot('frames/ssh-host-key-80x24.txt');
    await screens.press('enter').settled();
    expect(answers).toEqual([]);
    await screens.press('y').until(() => checks() === 2);
    expect(answers).toEqual([{ kind: 'accept' }]);
  });

  it('leaves the findings as they are if it is skipped', async () => {
    const { screens, answers, checks } = await asked(HOST_KEY);
    await screens.press('n').until(() => !screens.frame.includes('ssh to master2'));
    expect([answers, checks()]).toEqual([[{ kind: 'skip' }], 1]);
  });

  it('takes a password with any letters and does not show it, and offers it for the next host', async () => {
    const other = { ...LOGIN, node: { hostname: 'master3', address: '10.160.24.13' } };
    const { screens, answers, checks } = await asked(LOGIN, { ...LOGIN, refused: 'password' }, other);
    await screens.press('mistyped', 'enter').sees('has refused that password');
    await screens.press('q?y canaryy', 'backspace').sees('(typed, not shown)');
    await expect(screens.frame).toMatchFileSnapshot('frames/ssh-login-80x24.txt');
    await screens.press('enter').sees('Enter alone tries the previous password');
    await screens.press('enter').until(() => checks() === 2);
    expect(answers.map(({ password }) => password)).toEqual(['mistyped', 'q?y canary', 'q?y canary']);
  });

  it.each([
    [true, [{ kind: 'agent' }]],
    [false, []],
  ])("offers the operator's agent if there is one: %s", async (hasAgent, given) => {
    const { screens, answers } = await asked({ ...LOGIN, hasAgent });
    expect(screens.frame.includes('ssh-agent')).toBe(hasAgent);
    await screens.press('tab').settled();
    expect(answers).toEqual(given);
  });
});
