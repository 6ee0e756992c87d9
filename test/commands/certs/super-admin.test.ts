import { beforeAll, expect, it } from 'vitest';
import { certificatesOn } from '../../../source/cluster/certificates/certificates';
import { authorities } from '../../../source/commands/certs/checks';
import { CLUSTER_CA, SUPER_ADMIN_CONF } from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { makeCertificate } from '../../../source/pki/make';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';

const SPEC = { certPath: '', keyPath: '', dnsNames: [], addresses: [], minutes: 365 * 1440 };
const base64 = (text: string): string => Buffer.from(text).toString('base64');
let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

it.each([
  ['kubernetes-super-admin', 'kubernetes', true],
  ['kubernetes-super-admin', 'site', false],
  ['alice', 'kubernetes', false],
])(
  'after a CA rotation, super-admin.conf for %s from the CA %s is renewed: %s',
  async (commonName, caName, renewed) => {
    const host = new RenewHost(installed);
    const old = await makeCertificate({ ...SPEC, commonName: caName, usage: 'ca' });
    const ca = await makeCertificate({ ...SPEC, commonName: 'kubernetes-2', usage: 'ca' });
    const { cert, key } = await makeCertificate(
      { ...SPEC, commonName, organization: 'system:masters', usage: 'client', issuer: CLUSTER_CA },
      { issuer: old },
    );
    const text = [
      `clusters:\n- name: kubernetes\n  cluster:\n    certificate-authority-data: ${base64(old.cert)}`,
      `users:\n- name: it\n  user:\n    client-certificate-data: ${base64(cert)}`,
      `    client-key-data: ${base64(key.reveal())}\n`,
    ].join('\n');
    host.put(CLUSTER_CA.certPath, ca.cert).put(CLUSTER_CA.keyPath, ca.key.reveal());
    host.put(SUPER_ADMIN_CONF, text, 0o600);
    const findings = await authorities('').run(host);
    const { stages } = await renewalWork(host, { command: 'certs renew' } as Arguments);
    await apply(
      stages.flatMap(({ steps }) => steps).filter(({ id }) => id === 'renew-own'),
      host,
    );
    expect(
      (await certificatesOn(host, new Date())).find(one => one.place.path === SUPER_ADMIN_CONF),
    ).toMatchObject({
      ...{ ours: renewed, outdated: !renewed },
      facts: { commonName, organization: 'system:masters' },
    });
    expect(findings.some(({ message }) => message.includes(SUPER_ADMIN_CONF))).toBe(!renewed);
  },
  600_000,
);
