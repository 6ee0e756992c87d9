import { X509Certificate } from 'node:crypto';
import { beforeAll, expect, it } from 'vitest';
import { apiAccess } from '../../../source/cluster/access';
import { readdressedFiles } from '../../../source/cluster/record/address-change';
import { withCurrentKeys } from '../../../source/cluster/certificates/current-keys';
import { recordOf } from '../../../source/cluster/record/record';
import { RENEWAL_ANNOTATION } from '../../../source/cluster/certificates/renewals';
import { readStored } from '../../../source/cluster/record/stored';
import { takeOverRenewal } from '../../../source/steps/renewal/automatic-renewal';
import { apiserverCertificate } from '../../../source/steps/certificates/cluster-certificates';
import { vipCertificate } from '../../../source/commands/masters/steps/vip';
import { keepalivedRestarts } from '../../../source/preflight/keepalived';
import { desiredStep } from '../../../source/changes/desired';
import { fatal } from '../../../source/engine/check';
import { KEEPALIVED_CONFIGURATION, PKI } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import { levels } from '../../preflight/found';
import { installed, type Installed } from '../readd/installed';
import { GrowHost } from './grow-host';

let made: Installed;

beforeAll(async () => {
  made = await installed();
});

it.each([
  ['has no timer yet', false, 'T 0 -', ['keep-program', 'renewal-timer']],
  ['has the timer', true, 'T 0 -', []],
  ['must not renew any more', false, 'off', []],
  ['is in a cluster that has never renewed', false, undefined, []],
])('renewal timer steps for a remaining master that %s', async (_, renewsCertificates, annotation, ids) => {
  const host = new GrowHost(made);
  const { settings, here } = await recordOf(host);
  const items = [{ metadata: { name: 'master2', annotations: { [RENEWAL_ANNOTATION]: annotation } } }];
  host.respond(/\/nodes(\?|$)/, {
    status: 200,
    headers: {},
    roundTripMs: 1,
    body: JSON.stringify({ items }),
  });
  const { steps } = await takeOverRenewal(host, { ...settings, renewsCertificates }, here);
  expect(steps.map(({ id }) => id)).toEqual(ids);
});

it('masters are not added or removed while one has an edited keepalived configuration', async () => {
  const host = new GrowHost(made);
  host.edited.set('master2', [KEEPALIVED_CONFIGURATION]);
  expect(await levels(keepalivedRestarts(fatal), host)).toEqual(['fatal']);
});

it("a new apiserver certificate keeps the site's own DNS names", async () => {
  const host = new GrowHost(made);
  const { settings, here } = await recordOf(host);
  const own = { ...apiserverCertificate(settings, here, `${PKI}/apiserver`), dnsNames: ['api.example.com'] };
  await apply([desiredStep({ id: 'own', title: '' }, [{ kind: 'certificate', certificate: own }])], host);
  await apply([vipCertificate({ ...settings, clusterDomain: 'other.local' }, here)], host);
  const { subjectAltName } = new X509Certificate(host.text(own.certPath) ?? '');
  expect(subjectAltName).toMatch(/other\.local.*api\.example\.com/);
});

it('a replaced master gets the names that were added since its certificate was stored', async () => {
  const host = new GrowHost(made);
  const { settings, here } = await recordOf(host);
  const reissued = async () => {
    const stored = await readStored(host, apiAccess(here), 'master3');
    return (
      stored &&
      readdressedFiles(await withCurrentKeys(host, stored), { addressChanges: new Map() }).certificates
    );
  };
  expect(await reissued()).toEqual([]);
  const names = { dnsNames: ['api.example.com'], addresses: ['192.0.2.1'] };
  const certificate = { ...apiserverCertificate(settings, here, `${PKI}/apiserver`), ...names };
  await apply([desiredStep({ id: 'own', title: '' }, [{ kind: 'certificate', certificate }])], host);
  expect(JSON.stringify(await reissued())).toMatch(/"master3".*"api.example.com".*"10.0.0.3".*"192.0.2.1"/);
});
