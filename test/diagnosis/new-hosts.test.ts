import { beforeAll, expect, it } from 'vitest';
import { examine } from '../../source/diagnosis/examine';
import { Failure } from '../../source/engine/failure';
import { installed, type Installed } from '../commands/readd/installed';
import { ReaddHost } from '../commands/readd/readd-host';
import { FakeHost } from '../support/fake-host';

let made: Installed;

beforeAll(async () => {
  made = await installed();
});

const blank = () =>
  new FakeHost({ '/proc/sys/kernel/hostname': 'master3' }, 'master3').answer('hostname', 'master3');

function refusing(code: string) {
  const fail = () => Promise.reject(new Failure({ code, message: 'ssh fails.' }));
  return Object.assign(new FakeHost(), { read: fail, query: fail });
}

function examined(there: FakeHost, { address = '10.0.0.3', isLost = true } = {}) {
  const host = new ReaddHost(made);
  if (isLost) host.respond(/\/\/10\.0\.0\.3:/, { error: 'connect EHOSTUNREACH' });
  const reached = { masters: [{ hostname: 'master3', address }], hosts: new Map([['master3', there]]) };
  return examine(host, undefined, undefined, { reached });
}

it.each([
  ['10.0.0.3', 'wiped'],
  ['10.0.0.33', 'address-changed'],
])(
  'a blank host at %s replaces a lost master, with the quorum known before it joins',
  async (address, condition) => {
    const found = await examined(blank(), { address });
    expect(found).toMatchObject({ verdict: 'readd', readd: ['master3'], joins: [{ address }] });
    expect(found?.members[2]).toMatchObject({ condition, outgoing: expect.any(String) });
    expect(found?.quorum[1]).toBe('after remove 2 of 2, quorum 2');
  },
);

it('a blank host does not replace a master whose etcd answers', async () => {
  expect(await examined(blank(), { address: '10.0.0.33', isLost: false })).toMatchObject({
    verdict: 'whole',
  });
});

it('a host that is off is waited for, and one with an unknown key is refused', async () => {
  expect(await examined(refusing('ssh-unreachable'))).toMatchObject({ verdict: 'wait' });
  await expect(examined(refusing('ssh-host-key'))).rejects.toMatchObject({
    report: { code: 'ssh-host-key' },
  });
});
