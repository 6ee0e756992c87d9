import { expect, it } from 'vitest';
import { readRecord } from '../../../source/cluster/record';
import { stages } from '../../../source/commands/install';
import { renewalWork } from '../../../source/commands/renew/recipe';
import type { Arguments } from '../../../source/installer';
import { apply, ordered } from '../../support/apply';
import { madeHere } from '../readd/next-run';
import { certified } from './certified';
import { RenewHost } from './renew-host';

const STEPS = /^(master-certificates|master-files|store-masters$)/;

it('an installation that starts without an API does not restore outdated certificates', async () => {
  const host = new RenewHost(await certified({ age: 100 }));
  await madeHere(host);
  const copies = [...host.modes()].flatMap(([path, mode]) =>
    path.includes('/masters/') ? [{ path, mode, text: host.text(path) ?? '' }] : [],
  );
  const { stages: renewal } = await renewalWork(host, { command: 'certs renew', all: true } as Arguments);
  await apply(
    renewal.flatMap(({ steps }) => steps),
    host,
  );
  const certificate = host.disk('master2', '/etc/kubernetes/pki/apiserver.crt');
  for (const { path, mode, text } of copies) host.put(path, text, mode);
  const record = await readRecord(host);
  if (record === undefined) throw new Error('there is no record');
  let answers = false;
  host.respond(({ url }) => !answers && url.includes(':6443/api'), { error: 'connect ECONNREFUSED' });
  for (const step of ordered(stages(record.settings, record.here)).filter(({ id }) => STEPS.test(id))) {
    await apply([step], host);
    answers = true;
  }
  expect(host.disk('master2', '/etc/kubernetes/pki/apiserver.crt')).toBe(certificate);
}, 600_000);
