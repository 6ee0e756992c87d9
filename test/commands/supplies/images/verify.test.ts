import { expect, it } from 'vitest';
import { verifiedOn, verifiedThere } from '../../../../source/commands/supplies/images/verify';
import { Failure } from '../../../../source/engine/failure';
import { settings as settingsOf } from '../../../inputs/load-settings';
import { answer } from '../../../registry/asking';
import { digestOf, TYPES } from '../../../registry/stored';
import { FakeHost } from '../../../support/fake-host';

const MASTER2 = { hostname: 'master2', address: '10.0.0.2' };
const USUAL = '{"schemaVersion":2}';

/** A host whose registry has the usual manifest for each image but etcd. */
function hostWith(etcd: string | undefined, name = 'master2'): FakeHost {
  return new FakeHost()
    .answer('hostname', `${name}\n`)
    .answer(/^docker info/, '{"ServerVersion":"19.03.15"}')
    .answer(/^(docker version|systemctl) /, { code: 1 })
    .respond(/./, ({ url }) => {
      const manifest = url.includes('/etcd/') ? etcd : USUAL;
      return manifest === undefined ? answer(404) : answer(200, { 'content-type': TYPES.image }, manifest);
    });
}

async function problemsOn(there: FakeHost): Promise<readonly string[]> {
  const settings = await settingsOf({ text: 'KUBE_VERSION=1.20.2\nDOCKER_REGISTRY=r.example\n' });
  const here = await verifiedOn(hostWith(USUAL), settings);
  expect(here.problems).toEqual([]);
  return (await verifiedThere(there, MASTER2, settings, here)).problems.map(({ message }) => message);
}

it('another master that finds the same images has no problem', async () => {
  expect(await problemsOn(hostWith(USUAL))).toEqual([]);
});

it('an image is reported if another master cannot find it or gets another digest', async () => {
  const other = '{"schemaVersion":2,"layers":[]}';
  expect(await problemsOn(hostWith(undefined))).toEqual(['r.example/etcd:3.4.45-0: is not in the registry']);
  expect(await problemsOn(hostWith(other))).toEqual([
    `r.example/etcd:3.4.45-0 is ${digestOf(other)} there, and ${digestOf(USUAL)} here`,
  ]);
});

it('a master fails verification if it has another hostname or ssh cannot reach it', async () => {
  expect((await problemsOn(hostWith(USUAL, 'db7'))).join()).toContain('its own hostname is db7');
  const away = new FakeHost().answer('hostname', () => {
    throw new Failure({ code: 'ssh-program', message: 'No ssh.', hint: 'Install it.' });
  });
  expect(await problemsOn(away)).toEqual(['No ssh.']);
});
