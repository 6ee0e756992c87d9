import { readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { SshQuestions } from '../../source/run/ssh-questions';
import { FakeSsh } from '../hosts/fake-ssh';
import { temporaryDirectory } from '../support/temporary-directory';

const worker1 = { hostname: 'worker1', address: '10.0.0.2' };
const worker2 = { hostname: 'worker2', address: '10.0.0.3' };
const PASSWORD = 'canary of "$HOME"';

/** The stand-in's hosts take only that password, or the agent at /agent. */
function asking(agent?: string) {
  const ssh = new FakeSsh(`[ "$SSH_AUTH_SOCK" = /agent ] || [ "$(\${SSH_ASKPASS:-true})" = '${PASSWORD}' ] ||
  { echo 'Permission denied (publickey,password).' >&2; exit 255; }
exec /bin/sh -c "$1"`);
  ssh.provide('id', 'echo 0');
  onTestFinished(() => {
    ssh.remove();
  });
  const questions = new SshQuestions([], agent, ssh.program);
  questions.about([worker1, worker2], {});
  return { ssh, questions };
}

describe('the questions about ssh', () => {
  it('ask for a login on one host after the other, and keep those that work', async () => {
    const { ssh, questions } = asking();
    const first = await questions.next();
    expect(first).toEqual({ kind: 'login', node: worker1, user: 'root', hasAgent: false });
    const again = await questions.answer(first, { kind: 'password', password: 'mistyped' });
    expect([again, questions.logins]).toEqual([{ ...first, refused: 'password' }, []]);
    const second = await questions.answer(again, { kind: 'password', password: PASSWORD });
    expect(second).toMatchObject({ kind: 'login', node: worker2 });
    expect(await questions.answer(second, { kind: 'skip' })).toBeUndefined();
    expect(questions.logins).toEqual([{ node: worker1, user: 'root', with: { password: PASSWORD } }]);
    expect(ssh.calls.flat().join()).not.toContain('canary');
  });

  it.each([
    ['/agent', { node: worker2 }, 1],
    ['/other-agent', { node: worker1, refused: 'agent' }, 0],
  ])("try the operator's agent only when asked to: %s", async (agent, next, logins) => {
    const { questions } = asking(agent);
    const first = await questions.next();
    expect(first).toMatchObject({ node: worker1, hasAgent: true });
    expect(await questions.answer(first, { kind: 'agent' })).toMatchObject(next);
    expect(questions.logins).toHaveLength(logins);
  });

  it.each(['Host key for 10.0.0.2 has changed.\nHost key verification failed.', 'Connection refused'])(
    'leave %j to the checks',
    async refusal => {
      const { ssh, questions } = asking();
      ssh.refuse(refusal);
      expect(await questions.next()).toBeUndefined();
    },
  );

  it('add an accepted host key on a line of its own, and no other', async () => {
    const { questions } = asking();
    const [known, fresh] = [
      join(temporaryDirectory(), 'known_hosts'),
      join(temporaryDirectory(), '.ssh/new'),
    ];
    writeFileSync(known, 'other ssh-rsa AAAA');
    const about = (knownHosts: string) => ({
      ...{ kind: 'host-key', node: worker1 },
      offered: { fingerprint: '', knownHosts, lines: 'worker1 ssh-rsa BBBB\n' },
    });
    await questions.answer(about(known), { kind: 'skip' });
    await questions.answer(about(known), { kind: 'accept' });
    await questions.answer(about(fresh), { kind: 'accept' });
    expect(readFileSync(known, 'utf8')).toBe('other ssh-rsa AAAA\nworker1 ssh-rsa BBBB\n');
    expect(statSync(fresh).mode & 0o777).toBe(0o600);
  });
});
