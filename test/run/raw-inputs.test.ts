import { describe, expect, it } from 'vitest';
import type { Arguments } from '../../source/installer';
import { gather, withAnswers } from '../../source/run/raw-inputs';
import { FakeHost } from '../support/fake-host';
import { given } from './ports';

const around = { environment: {}, workingDirectory: '/site', packageRoot: '/package' };

async function topology(more: Partial<Arguments>) {
  return (await gather(new FakeHost(), { ...given, ...more }, around)).inputs.topology;
}

describe('VIP and masters', () => {
  it('are empty by default', async () => {
    expect(await topology({})).toEqual({ vip: '', masters: '', where: { vip: 'flag', masters: 'flag' } });
  });

  it('each keep their own source if the wizard changes only one', async () => {
    const gathered = await gather(new FakeHost(), { ...given, answers: { vip: 'a', masters: 'b' } }, around);
    const rawInputs = withAnswers(gathered.inputs, { masters: 'c', KUBE_VERSION: '1.19.16' });
    expect(rawInputs.topology).toEqual({ vip: 'a', masters: 'c', where: { vip: 'flag', masters: 'answer' } });
    expect(rawInputs.answers).toEqual({ KUBE_VERSION: '1.19.16' });
    expect(withAnswers(rawInputs, {}).topology).toEqual(rawInputs.topology);
  });

  it("keep the platform and ssh flags when the wizard's answers are added", async () => {
    const gathered = await gather(
      new FakeHost(),
      { ...given, platform: 'aws', ssh: { user: 'admin', keyFile: 'key' } },
      around,
    );
    expect(withAnswers(gathered.inputs, { vip: 'a' }).topology).toMatchObject({
      vip: 'a',
      platform: 'aws',
      ssh: { user: 'admin', keyFile: { argument: 'key', path: '/site/key' } },
    });
  });

  it('leave an absolute ssh key path unchanged', async () => {
    expect((await topology({ ssh: { keyFile: '/root/key' } })).ssh).toEqual({
      keyFile: { argument: '/root/key', path: '/root/key' },
    });
    expect((await topology({ ssh: {} })).ssh).toEqual({});
  });
});

describe('./variables in a directory that every user can write to', () => {
  const site = async (directory: number, file: number, ownerAndLinks: string) => {
    const host = new FakeHost()
      .put('/site/variables', 'TILLER=no\n', file)
      .answer(/^stat /, `${ownerAndLinks}\n`);
    await host.makeDirectory('/site', directory);
    return host;
  };

  it('is read if only root can have written it', async () => {
    const found = await gather(await site(0o1777, 0o644, '0 1'), given, around);
    expect([found.problems, found.inputs.file?.text]).toEqual([[], 'TILLER=no\n']);
  });

  it.each([
    ['where anybody can replace it', 0o777, 0o644, '0 1'],
    ['belongs to another user', 0o1777, 0o644, '54321 1'],
    ['is a link', 0o1777, 0o644, '0 2'],
    ['can be changed by other users', 0o1777, 0o664, '0 1'],
  ])('is used only if it is named: %s', async (cause, ...state) => {
    const host = await site(...state);
    const found = await gather(host, given, around);
    expect(found.inputs.file).toBeUndefined();
    expect(found.problems).toMatchObject([{ value: '/site/variables', where: 'default' }]);
    expect(found.problems[0]?.wrong).toContain(cause);
    expect((await gather(host, { ...given, variablesFile: 'variables' }, around)).problems).toEqual([]);
    // Whoever can write there can replace the program, too.
    expect((await gather(host, given, { ...around, packageRoot: '/site/' })).problems).toEqual([]);
  });
});

describe('the answer how masters are joined', () => {
  const sshOf = async (more: Partial<Arguments>, join: 'ssh' | 'command') => {
    const { inputs } = await gather(new FakeHost(), { ...given, ...more }, around);
    const answered = withAnswers(inputs, { join });
    expect(answered.answers).toEqual({});
    return answered.topology.ssh;
  };

  it('acts as --ssh, with the user of the flag if there is one', async () => {
    expect(await sshOf({}, 'ssh')).toEqual({ source: 'answer' });
    expect(await sshOf({ ssh: { user: 'admin' } }, 'ssh')).toMatchObject({ user: 'admin' });
  });

  it('overrides --ssh', async () => {
    expect(await sshOf({ ssh: { user: 'admin' } }, 'command')).toBeUndefined();
  });
});
