import { expect, it } from 'vitest';
import { readKubeadmFiles } from '../../../source/steps/certificates/kubeadm-files';
import { vipCertificate } from '../../../source/commands/masters/steps/vip';
import { CLUSTER_CA, HELM_HOME, pairAt, PKI } from '../../../source/hosts/paths';
import { makeCertificate } from '../../../source/pki/make';
import { settings as load } from '../../inputs/load-settings';
import { FakeHost } from '../../support/fake-host';
import { MASTER } from './cluster-host';
import { apply } from '../../steps/node/el7';
import { helmHome } from '../../../source/steps/addons/helm-home';
import { tillerCertificates } from '../../../source/steps/certificates/tiller-certificates';

const settings = await load({ text: 'DOCKER_REGISTRY=r:5000\nTILLER=yes\n' });

it("keeps the repositories that an operator has added to root's Helm home", async () => {
  const path = `${HELM_HOME}/repository/repositories.yaml`;
  const host = new FakeHost({
    [path]: 'repositories:\n- name: private\n  password: hunter2\n',
    [`${PKI}/tiller/ca.crt`]: 'ca',
  });
  const changes = await apply(helmHome(settings), host);
  expect(host.text(path)).toMatch(/name: stable[^]*name: private\n *password: hunter2/);
  expect(JSON.stringify(changes)).not.toContain('hunter2');
});

it("copies root's Helm certificate for another cluster before it is replaced", async () => {
  const host = new FakeHost({ [`${HELM_HOME}/ca.pem`]: 'theirs', [`${HELM_HOME}/key.pem`]: 'key' });
  const step = tillerCertificates(settings);
  const titles = step
    .plan(await step.probe(host))
    .map(change => ('title' in change ? change.title : change.kind));
  expect(titles.slice(0, 3)).toEqual([
    expect.stringContaining('ca.pem.before'),
    expect.stringContaining('key.pem.before'),
    'certificate',
  ]);
});

it("does not replace an apiserver's certificate from the site's own CA", async () => {
  const common = { dnsNames: [], addresses: [], minutes: 60 };
  const ca = (commonName: string) =>
    makeCertificate({ ...common, ...CLUSTER_CA, commonName, usage: 'ca' }, {});
  const [own, site] = await Promise.all([ca('kubernetes'), ca('site')]);
  const pair = pairAt(`${PKI}/apiserver`);
  const served = await makeCertificate(
    { ...common, ...pair, commonName: 'api', usage: 'server', issuer: CLUSTER_CA },
    { issuer: site },
  );
  const host = new FakeHost({
    [CLUSTER_CA.certPath]: own.cert + site.cert,
    [CLUSTER_CA.keyPath]: own.key.reveal(),
    [pair.certPath]: served.cert,
    [pair.keyPath]: served.key.reveal(),
  });
  const state = async () =>
    (await readKubeadmFiles(host, settings, MASTER)).files.find(({ paths }) => paths.includes(pair.certPath))
      ?.state;
  expect(await state()).toBe('good');
  const step = vipCertificate(settings, MASTER);
  const observed = await step.probe(host);
  expect(() => step.plan(observed)).toThrow(/signed by another CA .* does not name/);
  host.put(CLUSTER_CA.certPath, own.cert);
  expect(await state()).toBe('broken');
});
