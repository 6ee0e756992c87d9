import { expect, it } from 'vitest';
import { contextChecks, contextFinding } from '../../../source/cluster/certificates/admin-context';
import { ADMIN_CONF } from '../../../source/hosts/paths';
import { embeddedPair, kubeconfigServer, withServer } from '../../../source/formats/kubeconfig';
import { toYaml } from '../../../source/formats/yaml';
import { FakeHost } from '../../support/fake-host';

/** As kubectl writes it: sorted by names. */
const adminConf = (current: string) =>
  toYaml({
    clusters: Object.entries({ dev: 'b', direct: 'a', kubernetes: 'a' }).map(([name, ca]) => ({
      cluster: { 'certificate-authority-data': ca, server: `https://${name}` },
      name,
    })),
    contexts: ['alice@dev', 'alice@kubernetes', 'kubernetes-admin@direct', 'kubernetes-admin@kubernetes'].map(
      name => ({ context: { user: name.split('@')[0], cluster: name.split('@')[1] }, name }),
    ),
    'current-context': current,
    users: ['alice', 'kubernetes-admin'].map(name => ({ name, user: { 'client-certificate-data': name } })),
  });

it.each([
  ['kubernetes-admin@kubernetes', undefined],
  ['kubernetes-admin@direct', undefined],
  ['alice@kubernetes', 'warning'],
  ['alice@dev', 'fatal'],
  ['', 'fatal'],
])('the current context %j in admin.conf gives the finding %s', async (current, level) => {
  expect((await contextFinding(new FakeHost().put(ADMIN_CONF, adminConf(current))))?.level).toBe(level);
});

it("added users and clusters are not taken for kubeadm's", () => {
  const text = adminConf('alice@dev');
  expect(embeddedPair(text).certificate).toBe('kubernetes-admin');
  expect(kubeconfigServer(text)).toBe('https://kubernetes');
  expect(withServer(text, 'https://vip')).toBe(text.replace(/'?https:\/\/kubernetes'?/, 'https://vip'));
});

it.each([
  ['certs renew', ['fatal', 'warning']],
  ['reset', ['fatal']],
  ['snapshot save', undefined],
])('with another cluster in admin.conf, %s gets the findings %j', async (command, levels) => {
  const host = new FakeHost().put(ADMIN_CONF, adminConf('alice@dev'));
  const [check] = await contextChecks(host, command, [{ hostname: 'master2', address: '10.0.0.2' }]);
  expect((await check?.run(host))?.map(({ level }) => level)).toEqual(levels);
});
