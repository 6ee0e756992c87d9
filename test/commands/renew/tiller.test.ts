import { expect, it } from 'vitest';
import { renewalWork } from '../../../source/commands/renew/work';
import { TILLER_CA, TILLER_SERVER } from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { KEPT_TILLER } from '../../../source/kubernetes/master-files';
import { planAndApply } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import { certified, endOf } from './certified';
import { RenewHost } from './renew-host';

const DAY = 24 * 60 * 60 * 1000;

it.each<[Partial<Arguments>, number]>([
  [{}, 3],
  [{ words: ['tiller'] }, 1],
])(
  "with %j, every master gets tiller's new certificate, and %d restart at most",
  async (given, restarts) => {
    const host = new RenewHost(
      await certified({ age: 340, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nTILLER=yes\n' }),
    );
    // As the documentation has it for a master that takes the renewal over.
    for (const path of [TILLER_CA, TILLER_SERVER].flatMap(({ certPath, keyPath }) => [certPath, keyPath]))
      host.put(path, host.text(path.replace(/.*\/tiller(?=\/)/, KEPT_TILLER)) ?? '', 0o600);
    const { stages } = await renewalWork(host, { command: 'certs renew', ...given } as Arguments);
    await planAndApply(
      stages.flatMap(({ steps }) => steps).filter(({ id }) => id !== 'tiller-secret'),
      host,
    );
    const days = MASTERS.map(({ hostname }) =>
      Math.round((endOf(host.disk(hostname, `${KEPT_TILLER}/tiller.crt`)) - Date.now()) / DAY),
    );
    expect(days).toEqual([365, 365, 365]);
    expect(host.starts.length).toBeLessThanOrEqual(restarts);
  },
  600_000,
);
