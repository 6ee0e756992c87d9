import { expect, it } from 'vitest';
import { clientGroup } from '../../../source/kubernetes/kubeadm/kubeconfig';
import { makeCertificate } from '../../../source/pki/make';
import { apply } from '../../support/apply';
import { certified } from '../certs/certified';
import { steps, UpgradeHost } from './upgrade-host';

it.each([
  ['1.29.4', 'is stored: kubeadm wrote it', true],
  ['1.30.3', "is not stored: it is an operator's", false],
])(
  'in an upgrade to %s, a new admin.conf with the same group %s',
  async (version, _, isStored) => {
    const host = new UpgradeHost(await certified({ age: 1 }));
    const stored = (hostname: string) => host.secrets.get(hostname)?.get('admin.conf') ?? '';
    const [before, other] = [stored('master1'), stored('master2')];
    const names = { certPath: '', keyPath: '', commonName: 'it', organization: clientGroup(before) ?? '' };
    const made = await makeCertificate({ ...names, dnsNames: [], addresses: [], usage: 'ca', minutes: 60 });
    host.admin = `users:\n- user:\n    client-certificate-data: ${Buffer.from(made.cert).toString('base64')}\n`;
    const all = await steps(host, version);
    await apply(
      all.slice(
        0,
        all.findIndex(({ id }) => id === 'upgrade-forget'),
      ),
      host,
    );
    expect(stored('master1')).toBe(isStored ? host.admin : before);
    expect(stored('master2')).toBe(other);
  },
  600_000,
);
