import { expect, it } from 'vitest';
import { renewalWork } from '../../../source/commands/renew/recipe';
import { TILLER_SERVER } from '../../../source/hosts/paths';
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
  "with %j, a master takes over tiller's overdue certificate, all get the new one, and %d restart at most",
  async (given, restarts) => {
    const host = new RenewHost(
      await certified({ age: 340, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nTILLER=yes\n' }),
    );
    const { stages } = await renewalWork(host, { command: 'certs renew', ...given } as Arguments);
    expect(stages.at(-1)?.steps.map(({ id }) => id)).toContain('tiller-secret');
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

it('a master leaves it to the one that has it, while that one has time', async () => {
  const host = new RenewHost(
    await certified({ age: 280, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nTILLER=yes\n' }),
  );
  const { stages } = await renewalWork(host, { command: 'certs renew' } as Arguments);
  expect(
    await planAndApply(
      stages.flatMap(({ steps }) => steps),
      host,
    ),
  ).toContain('renew-own');
  expect(host.text(TILLER_SERVER.certPath)).toBeUndefined();
}, 600_000);
