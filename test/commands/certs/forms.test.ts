import { beforeAll, describe, expect, it } from 'vitest';
import { allCertificates } from '../../../source/cluster/certificates/certificate-list';
import { certificateLines } from '../../../source/commands/certs/list';
import { certificates as examination } from '../../../source/commands/doctor/examinations/certificates';
import { Secret } from '../../../source/engine/secret';
import { CLUSTER_CA } from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { makeCertificate, type MadeCertificate } from '../../../source/pki/make';
import { keyFor, parseCertificate } from '../../../source/pki/parse';
import { planAndApply } from '../../support/apply';
import { answer } from '../../support/http-answer';
import type { Installed } from '../readd/installed';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';

const DAY = 24 * 60 * 60 * 1000;
const CONFIG = '/root/.kube/config';
const KUBELET = '/var/lib/kubelet/pki/kubelet.crt';
const base64 = (text: string) => Buffer.from(text).toString('base64');

let cluster: Installed;
let expired: MadeCertificate;
let valid: MadeCertificate;

const master = () => new RenewHost(cluster).respond(/\/proxy\/metrics$/, answer(''));

/** A certificate for a year that has so many days left. */
function made(commonName: string, days: number, usage: 'ca' | 'client', issuer?: MadeCertificate) {
  const spec = { certPath: '', keyPath: '', commonName, dnsNames: [], addresses: [], minutes: 365 * 1440 };
  const now = new Date(Date.now() - (365 - days) * DAY);
  return makeCertificate(
    { ...spec, usage, ...(issuer && { issuer: CLUSTER_CA }) },
    { now, ...(issuer && { issuer }) },
  );
}

beforeAll(async () => {
  cluster = await certified({ age: 100 });
  const [cert = '', key = ''] = [CLUSTER_CA.certPath, CLUSTER_CA.keyPath].map(path => master().text(path));
  const ca = { cert, key: new Secret(key) };
  [expired, valid] = await Promise.all([made('ops', -5, 'client', ca), made('ops', 300, 'client', ca)]);
}, 120_000);

const embedded = ({ cert, key }: MadeCertificate) =>
  `{client-certificate-data: ${base64(cert)}, client-key-data: ${base64(key.reveal())}}`;
const current = (user: string) =>
  `current-context: c\ncontexts:\n- {name: c, context: {cluster: kubernetes, user: ${user}}}\n`;
const withFiles = (host: RenewHost) =>
  host.put('/root/pki/ops.pem', expired.cert).put('/root/pki/ops-key.pem', expired.key.reveal(), 0o600);

async function due(host: RenewHost) {
  const { certificates, informational = [], damaged } = await allCertificates(host, new Date());
  const [needed, others] = [certificates, informational].map(rows =>
    rows.filter(({ status }) => status !== 'valid').map(({ use }) => use),
  );
  return { needed, others, damaged };
}

async function renewalSteps(host: RenewHost) {
  const { stages } = await renewalWork(host, { command: 'certs renew' } as Arguments);
  return stages.flatMap(({ steps }) => steps);
}

describe("an expired certificate in root's kubeconfig", () => {
  const files = (directory: string) =>
    `users:\n- name: ops\n  user: {client-certificate: ${directory}/ops.pem, client-key: ${directory}/ops-key.pem}\n`;

  it.each([
    ['behind an absolute path', () => files('/root/pki')],
    ['behind a relative path', () => files('../pki')],
    ['behind an alias', () => `x: &pair ${embedded(expired)}\nusers:\n- name: ops\n  user: *pair\n`],
    [
      'behind a merge key',
      () => `x: &pair ${embedded(expired)}\nusers:\n- name: ops\n  user:\n    <<: *pair\n`,
    ],
    [
      'of the current context, which is not the first',
      () => `${current('b')}users:\n- {name: a, user: {token: t}}\n- {name: b, user: ${embedded(expired)}}\n`,
    ],
  ])('is listed and renewed %s', async (_, text) => {
    const host = withFiles(master()).put(CONFIG, text(), 0o600);
    expect(await due(host)).toEqual({ needed: ["root's kubeconfig"], others: [] });
    await planAndApply(await renewalSteps(host), host);
    const { certificates } = await allCertificates(host, new Date());
    expect(certificates.filter(({ name }) => name === 'ops')).toMatchObject([{ status: 'valid' }]);
    const certificate = parseCertificate(host.text('/root/pki/ops.pem') ?? '');
    expect(certificate && keyFor(certificate, host.text('/root/pki/ops-key.pem') ?? '')).toBeDefined();
  });

  it('is called damaged if its file is missing', async () => {
    expect((await due(master().put(CONFIG, files('/root/pki')))).damaged).toEqual([CONFIG]);
  });

  it.each([
    ['counts if kubectl uses it', 'alice', { needed: ['user alice'], others: [] }],
    ['is only listed otherwise', 'administrator', { needed: [], others: ['user alice'] }],
  ])('of an added user is never renewed, and %s', async (_, user, expected) => {
    const users = `users:\n- {name: administrator, user: ${embedded(valid)}}\n- {name: alice, user: ${embedded(expired)}}\n`;
    const host = master().put(CONFIG, current(user) + users);
    expect(await due(host)).toEqual(expected);
    expect(await renewalSteps(host)).toEqual([]);
  });
});

it('an expired kubelet.crt is listed, but starts no renewal, and is no problem for doctor', async () => {
  const host = master().put(KUBELET, (await made('master1@1', -5, 'ca')).cert);
  expect(await due(host)).toEqual({ needed: [], others: ['kubelet.crt'] });
  expect(await renewalSteps(host)).toEqual([]);
  const now = new Date();
  const all = await allCertificates(host, now);
  const lines = certificateLines(all, now);
  expect(lines.join('\n')).toMatch(/EXPIRED +kubelet\.crt \*[^]*systemctl restart kubelet/);
  const findings = examination.judge({ ...all, now }, undefined as never);
  expect(findings.map(({ level }) => level)).toEqual(['ok', 'ok']);
  expect(findings[1]?.message).toContain('kubelet.crt');
});

it("the root of a CA's chain counts, and a CA that is only trusted beside it does not", async () => {
  const [root, other] = await Promise.all([made('root', 10, 'ca'), made('other', 10, 'ca')]);
  // A stand-in for an intermediate CA, which makeCertificate does not issue.
  const middle = await made('middle', 300, 'client', root);
  const host = master().put('/etc/kubernetes/pki/front-proxy-ca.crt', middle.cert + other.cert + root.cert);
  const { needed, others } = await due(host);
  expect(needed).toContain('the front proxy CA, #3');
  expect(others).toEqual(['the front proxy CA, #2']);
});
