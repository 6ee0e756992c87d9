import { expect, it } from 'vitest';
import { readRecord } from '../../../source/cluster/record/record';
import { stages } from '../../../source/commands/install';
import { APISERVER_MANIFEST } from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { keyOf, KEPT_TILLER } from '../../../source/kubernetes/masters/files';
import { apply, ordered, planAndApply } from '../../support/apply';
import { madeHere } from '../readd/next-run';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';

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

it("a renewal of tiller's certificate does not store the manifests that an earlier restart left here", async () => {
  const host = new RenewHost(
    await certified({ age: 340, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nTILLER=yes\n' }),
  );
  const renew = async (given: Partial<Arguments>) => {
    const { stages } = await renewalWork(host, { command: 'certs renew', ...given } as Arguments);
    await planAndApply(
      stages.flatMap(({ steps }) => steps).filter(({ id }) => id !== 'tiller-secret'),
      host,
    );
  };
  // An upgrade on another master stores kubeadm's manifests, which have no mark of a renewal.
  const upgraded = `${host.disk('master2', APISERVER_MANIFEST)}# upgraded\n`;
  await renew({ words: ['apiserver'] });
  host.secrets.get('master2')?.set(keyOf(APISERVER_MANIFEST), upgraded);
  const tiller = host.disk('master2', `${KEPT_TILLER}/tiller.crt`);
  host.objects.set('/api/v1/namespaces/kube-system/secrets/tiller-secret', {
    data: { 'tls.crt': Buffer.from(tiller).toString('base64') },
  });
  await renew({ words: ['tiller'] });
  expect(host.disk('master2', `${KEPT_TILLER}/tiller.crt`)).not.toBe(tiller);
  expect(host.disk('master2', APISERVER_MANIFEST)).toBe(upgraded);
}, 600_000);
