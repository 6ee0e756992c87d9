import { describe, expect, it } from 'vitest';
import type { Check, Finding } from '../../source/engine/check';
import { Failure } from '../../source/engine/failure';
import { checksOver } from '../../source/preflight';
import { registryReached } from '../../source/preflight/registry-reached';
import { ssh } from '../../source/preflight/ssh';
import { dockerRuntime } from '../../source/runtime/docker';
import { FakeHost } from '../support/fake-host';
import { settings as settingsOf } from '../inputs/load-settings';
import { El7 } from '../steps/node/el7';
import { found } from './found';

const master2 = { hostname: 'master2', address: '10.0.0.2' };
const here = new FakeHost();

function check(id: string, ...findings: readonly Finding[]): Check {
  return { id, title: id, run: host => Promise.resolve(host.name === 'master2' ? findings : []) };
}

const well = { level: 'ok', message: 'fine' } as const;
const swap = { level: 'warning', message: 'swap is on', fix: 'swapoff' } as const;

describe('the check of another master', () => {
  const reached = () => new FakeHost({}, 'master2').answer('hostname', 'Master2\n');

  it('runs the checks there, and prefixes problems with the name of the master', async () => {
    const findings = await found(ssh(reached(), master2, [check('a', well), check('b', swap)]), here);
    expect(findings).toEqual([
      { level: 'ok', message: 'master2 is reachable, and ran 2 checks' },
      { level: 'warning', message: 'master2: swap is on', fix: 'swapoff' },
    ]);
  });

  it('refuses a host with another hostname, and runs no further checks', async () => {
    const host = reached().answer('hostname', 'worker1\n');
    const findings = await found(ssh(host, master2, [check('a', swap)]), here);
    expect(findings).toMatchObject([
      { level: 'fatal', message: expect.stringContaining('worker1') as string },
    ]);
  });

  it('reports a check that throws, but rethrows a failure of ssh itself', async () => {
    const breaks: Check = { id: 'x', title: 'X', run: () => Promise.reject(new Error('oops')) };
    const findings = await found(ssh(reached(), master2, [breaks, check('b', swap)]), here);
    expect(findings.map(({ message }) => message)).toEqual([
      expect.stringContaining('reachable'),
      'master2: "X" could not be checked: oops',
      'master2: swap is on',
    ]);
    const failure = new Failure({ code: 'ssh-login', message: 'no' });
    const silent = reached().answer('hostname', () => Promise.reject(failure));
    await expect(ssh(silent, master2, []).run(here)).rejects.toBe(failure);
  });

  it('checks the ports of a master, not only those of a worker', async () => {
    const settings = await settingsOf({ vip: 'vip.lab', masters: 'master1,master2' });
    const host = reached()
      .answer(() => true, { code: 1 })
      .answer('hostname', 'master2\n')
      .answer('ss -ltnp', 'LISTEN 0 128 *:2381 *:* users:(("hpsmhd",pid=7,fd=3))\n');
    const [check] = checksOver(settings, new Map([['master2', host]]));
    const findings = (await check?.run(here)) ?? [];
    expect(findings.map(({ message }) => message)).toContain(
      'master2: port 2381 is in use by hpsmhd (process 7), but etcd needs it',
    );
  });

  it.each([
    [
      'bash: connect: Connection refused\nbash: /dev/tcp/10.0.0.5/5000: Connection refused\n',
      'Connection refused',
    ],
    [
      'reg: Name or service not known\nbash: /dev/tcp/reg/5000: Invalid argument\n',
      'Name or service not known',
    ],
    ['', 'no answer within 10 s'],
    [undefined, undefined],
  ])('is fatal if that master cannot reach the registry: %j', async (stderr, reason) => {
    const { registry } = await settingsOf({});
    const host = new El7().answer(
      /^bash -c [^]*tcp[^]* 10\.0\.0\.5 5000$/,
      stderr === undefined ? {} : { code: 1, stderr },
    );
    const [finding] = await found(registryReached(registry, dockerRuntime), host);
    expect(finding?.level).toBe(reason === undefined ? 'ok' : 'fatal');
    if (reason !== undefined)
      expect(finding?.message).toBe(`this host does not reach the registry 10.0.0.5:5000: ${reason}`);
  });

  it('is created for each master that has an ssh connection', async () => {
    const settings = await settingsOf({ vip: 'vip.lab', masters: 'master1,master2,master3' });
    const ids = (...names: string[]) =>
      checksOver(settings, new Map(names.map(name => [name, new FakeHost({}, name)]))).map(({ id }) => id);
    expect(ids()).toEqual([]);
    expect(ids('master3', 'master2')).toEqual(['ssh-master2', 'ssh-master3']);
  });
});
