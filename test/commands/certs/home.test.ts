import { beforeAll, expect, it } from 'vitest';
import { certificatesOn } from '../../../source/cluster/certificates/certificates';
import { damagedOn } from '../../../source/cluster/certificates/damaged';
import { authorities } from '../../../source/commands/certs/checks';
import {
  ADMIN_CONF,
  ADMIN_KUBECONFIG,
  ADMINISTRATOR,
  CLUSTER_CA,
  HELM_CLIENT,
  TILLER_CA,
} from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { planAndApply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';

let old: Installed;

beforeAll(async () => {
  old = await certified({ age: 340 });
}, 600_000);

/** A master that cannot write below `prefix`. With a code, it cannot read there either. */
function refusing(prefix: string, code?: string): RenewHost {
  const host = new RenewHost(old).answer(/^test -w /, { code: 1 });
  host.put(ADMIN_KUBECONFIG, host.text(ADMIN_CONF) ?? '');
  for (const part of ['certPath', 'keyPath'] as const) {
    host.put(TILLER_CA[part], host.text(CLUSTER_CA[part]) ?? '');
    host.put(HELM_CLIENT[part], host.text(ADMINISTRATOR[part]) ?? '');
  }
  const [read, write] = [host.read.bind(host), host.write.bind(host)];
  const refused = (path: string) =>
    Promise.reject(Object.assign(new Error(path), { code: code ?? 'EROFS', syscall: 'open', path }));
  host.read = path => (code !== undefined && path.startsWith(prefix) ? refused(path) : read(path));
  host.write = (path, ...rest) => (path.startsWith(prefix) ? refused(path) : write(path, ...rest));
  return host;
}

it.each(['EACCES', undefined])(
  "the cluster is renewed once, with a warning, if root's home cannot be used (reading: %s)",
  async code => {
    const host = refusing('/root/', code);
    const work = () => renewalWork(host, { command: 'certs renew' } as Arguments);
    const { stages, summarize } = await work();
    await planAndApply(
      stages.flatMap(({ steps }) => steps),
      host,
    );
    await summarize?.(host);
    const left = (await certificatesOn(host, new Date())).filter(({ status }) => status !== 'valid');
    const home = [ADMIN_KUBECONFIG, HELM_CLIENT.certPath];
    expect(left.map(({ place }) => place.path)).toEqual(code === undefined ? home : []);
    expect((await work()).stages).toEqual([]);
    expect(await authorities('').run(host)).toMatchObject(
      home.map(path => ({ level: 'warning', message: expect.stringContaining(path) as string })),
    );
  },
  600_000,
);

it('an unreadable file of the cluster is still an error', async () => {
  await expect(damagedOn(refusing(CLUSTER_CA.keyPath, 'EIO'))).rejects.toMatchObject({ code: 'EIO' });
});
