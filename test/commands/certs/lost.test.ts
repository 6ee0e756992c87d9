import { beforeAll, expect, it } from 'vitest';
import { isKeyPair } from '../../../source/cluster/certificates/certificates';
import { recordOf } from '../../../source/cluster/record/record';
import { ADMINISTRATOR, CLUSTER_CA, ETCD_CLIENT, pairAt, PKI } from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { planAndApply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';
import { lostCertificates } from '../../../source/cluster/certificates/lost';

const APISERVER = pairAt(`${PKI}/apiserver`);

let installed: Installed;
beforeAll(async () => {
  installed = await certified({ age: 100 });
}, 600_000);

/** As after a kill between a new key and its certificate. */
function withOtherKey(keyPath: string): RenewHost {
  const host = new RenewHost(installed);
  host.put(keyPath, host.text(ETCD_CLIENT.keyPath) ?? '');
  return host;
}

it.each([APISERVER, ADMINISTRATOR])(
  '$certPath is issued again without the API, if its key is another one',
  async pair => {
    const host = withOtherKey(pair.keyPath);
    const request = host.request.bind(host);
    host.request = async asked =>
      asked.url.includes(':6443') && !(await isKeyPair(host, pair))
        ? { error: 'ECONNREFUSED' }
        : request(asked);
    const { stages } = await renewalWork(host, { command: 'certs renew' } as Arguments);
    await planAndApply(
      stages.flatMap(({ steps }) => steps),
      host,
    );
    expect(await isKeyPair(host, pair)).toBe(true);
    expect(host.kept('master1', pair.keyPath)).toBe(host.text(pair.keyPath));
  },
  600_000,
);

it("neither a CA nor an operator's certificate is issued again", async () => {
  const lost = async (host: RenewHost) => lostCertificates(host, await recordOf(host));
  expect(await lost(withOtherKey(CLUSTER_CA.keyPath))).toEqual([]);
  const host = new RenewHost(installed);
  host.put(APISERVER.certPath, host.text(ETCD_CLIENT.certPath) ?? '');
  expect(await lost(host)).toEqual([]);
});
