import { X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { certificatesOn } from '../../../source/cluster/certificates/certificates';
import { clusterOf } from '../../../source/cluster/record/read-cluster';
import { withSoonDue } from '../../../source/steps/renewal/due';
import { APISERVER_CERTIFICATE, CLUSTER_CA } from '../../../source/hosts/paths';
import { Secret } from '../../../source/engine/secret';
import { makeCertificate } from '../../../source/pki/make';
import { renewOwn } from '../../../source/steps/renewal/own';
import { silentMaster } from '../../cluster/record/kubeadm-host';
import { apply } from '../../support/apply';
import { caSpec } from '../../support/ca-spec';
import { keyFor, make } from '../../support/certificates';
import { endOf } from './certified';

const DAY = 86_400_000;
const START = Date.now();
const day = (days: number) => new Date(START + days * DAY).toISOString();

/** Renews a master of kubeadm, and returns the days that its apiserver's certificate has left, and whether that is a new one. */
async function renewed(ca: string, leaf: string, all = false) {
  const host = silentMaster({
    ...{ [CLUSTER_CA.certPath]: ca, [CLUSTER_CA.keyPath]: keyFor('ca').pem },
    ...{ [APISERVER_CERTIFICATE]: leaf, [APISERVER_CERTIFICATE.replace('crt', 'key')]: keyFor('api').pem },
  });
  const now = new Date();
  const choice = withSoonDue({ all, since: now, lateAt: now, minutes: 365 * 1440 });
  await apply([renewOwn({ ...(await clusterOf(host)), choice, mark: 'mark', withoutApi: false })], host);
  expect((await certificatesOn(host, now)).filter(one => one.lacksAuthorityKey)).toEqual([]);
  const after = host.text(APISERVER_CERTIFICATE);
  return [Math.round((endOf(after) - START) / DAY), after !== leaf];
}

describe("on kubeadm's cluster", () => {
  it.each([
    ['for ten years is left alone with three to go', -4000, -2500, 1150, false, [1150, false]],
    ['for ten years gets ten more when it is due', -4000, -3600, 50, false, [3650, true]],
    ['for ten years gets ten more with --all', -4000, -2500, 1150, true, [3650, true]],
    ['for ten years that began with its CA gets ten more', -3600, -3600, 50, false, [3650, true]],
    ['that kubeadm has dated back is not due early', -2000, -2000, 300, false, [300, false]],
    ['that kubeadm has dated back gets a year', -2000, -2000, 50, false, [365, true]],
    ['that is dated back is never shortened', -2000, -2000, 1000, true, [1095, true]],
  ])('a certificate %s', async (_, caFrom, from, until, all, expected) => {
    const issuer = make({ name: 'ca', ca: true, from: day(caFrom), until: day(7000) });
    const leaf = make({ name: 'api', issuer, for: ['api'], from: day(from), until: day(until) });
    expect(await renewed(issuer.pem, leaf.pem, all)).toEqual(expected);
  });

  it("a certificate without its CA's key identifier is due at once", async () => {
    const key = new Secret(keyFor('ca').pem);
    const { cert } = await makeCertificate({ ...caSpec, commonName: 'ca', minutes: 3650 * 1440 }, { key });
    const issuer = make({ name: 'ca', ca: true });
    const leaf = make({ name: 'api', issuer, for: ['api'], from: day(-5), until: day(360) });
    expect(leaf.certificate.checkIssued(new X509Certificate(cert))).toBe(true);
    expect(await renewed(cert, leaf.pem)).toEqual([365, true]);
  });
});
