import { expect, it, vi } from 'vitest';
import { memberAdditionSteps } from '../../../source/steps/etcd/add';
import { waitUntil } from '../../../source/engine/wait';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { FakeClock } from '../../support/fake-clock';
import { failing } from '../../steps/etcd/apply';
import { EtcdHost, MASTERS } from './etcd-host';

it.each([
  [1, 'timed-out'],
  [10, 'master-silent'],
])("the wait for the etcd of a master that has been off for %i min ends with '%s'", async (minutes, code) => {
  let now = Date.now();
  vi.spyOn(Date, 'now').mockImplementation(() => (now += 1500));
  const host = new EtcdHost();
  const lastTransitionTime = new Date(Date.now() - minutes * 60_000).toISOString();
  const conditions = [{ type: 'Ready', status: 'Unknown', lastTransitionTime }];
  host.nodeList = [{ metadata: { name: 'master2' }, status: { conditions } }];
  const settings = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
  const [, add, start] = memberAdditionSteps(settings, MASTERS[0], MASTERS[1]);
  if (!add || !start) throw new Error('no steps');
  await apply([add], host);
  const wait = start.plan(await start.probe(host)).find(({ kind }) => kind === 'await');
  if (wait?.kind !== 'await') throw new Error('it waits for nothing');
  const waited = waitUntil(host, wait.condition, {
    ...{ timeoutMs: 60_000, signal: new AbortController().signal, clock: new FakeClock() },
    onProgress: () => undefined,
  });
  await expect(waited).rejects.toMatchObject({ report: { code } });
  await failing(start, host);
  expect(host.who).toEqual(['master1']);
});
