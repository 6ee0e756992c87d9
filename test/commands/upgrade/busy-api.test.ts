import { beforeAll, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { lostMasters } from '../../../source/steps/upgrade/lost-masters';
import { upgradeAddons } from '../../../source/commands/upgrade/steps/kubeadm-upgrade';
import { settingsAt } from '../../../source/inputs/settings-at';
import { withOverrides, type HostReader } from '../../../source/engine/host';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** The first request for that path gets no answer. */
function busy(host: HostReader, path: string): HostReader {
  let late = 1;
  return withOverrides(host, {
    request: request =>
      request.url.endsWith(path) && late-- > 0
        ? Promise.resolve({ error: 'no answer within 10 s' })
        : host.request(request),
  });
}

it('a master is not lost because the API here is busy', async () => {
  const host = new UpgradeHost(installed);
  expect(await lostMasters(busy(host, '/nodes/master2'), await recordOf(host))).toEqual([]);
});

it.each([
  ['upgrade-apply', '/configmaps/kubeadm-config'],
  ['upgrade-master-master2', '/nodes/master2'],
])('%s makes the same changes if the API is too busy for %s', async (id, path) => {
  const host = new UpgradeHost(installed);
  const all = await steps(host, '1.21.14');
  const at = all.findIndex(one => one.id === id);
  await apply(all.slice(0, at), host);
  const kinds = async (reader: HostReader) =>
    all[at]?.plan(await all[at].probe(reader)).map(({ kind }) => kind);
  expect(await kinds(busy(host, path))).toEqual(await kinds(host));
});

it('kube-proxy does not count as upgraded because the API is busy', async () => {
  const host = new UpgradeHost(installed);
  const record = await recordOf(host);
  const step = upgradeAddons({
    ...record,
    before: record.settings,
    settings: settingsAt(record.settings, '1.20.15'),
  });
  expect(step.plan(await step.probe(busy(host, '/daemonsets/kube-proxy')))).not.toEqual([]);
});
