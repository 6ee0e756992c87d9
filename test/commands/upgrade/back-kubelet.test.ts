import { beforeAll, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { UPGRADE_NOTE } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { revertWork } from './revert-work';
import { backSteps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** A master of 1.18.20 whose upgrade has installed its packages. The node `rebooted` runs the new kubelet. */
async function begun(to: string, rebooted?: string): Promise<UpgradeHost> {
  const host = new UpgradeHost(installed);
  for (const [path] of host.modes())
    if (path.endsWith('/kubeadm-init.yaml'))
      host.put(path, (host.text(path) ?? '').replace('v1.20.2', 'v1.18.20'));
  const { images } = (await recordOf(host)).settings;
  host.put(UPGRADE_NOTE, JSON.stringify({ from: '1.18.20', to, since: new Date().toISOString(), images }));
  for (const name of host.packages.keys()) host.packages.set(name, to);
  host.kubelet = rebooted === 'master1' ? to : '1.18.20';
  const ok = (body: object) => ({ status: 200, headers: {}, body: JSON.stringify(body), roundTripMs: 1 });
  const node = { metadata: { name: rebooted }, status: { nodeInfo: { kubeletVersion: `v${to}` } } };
  return host
    .respond(/:2379\/version$/, ok({ etcdcluster: '3.4.0' }))
    .respond(/\/api\/v1\/nodes$/, ok({ items: rebooted === undefined ? [] : [node] }));
}

it.each([
  ['master1', ['packages', 'upgrade-restore-kubelet']],
  [undefined, ['packages']],
])('undo of an upgrade to 1.19.16 ends with the old kubelet; rebooted: %s', async (rebooted, changed) => {
  const host = await begun('1.19.16', rebooted);
  const own = (await backSteps(host)).filter(({ id }) => /^packages$|await|kubelet/.test(id));
  expect(await apply(own, host)).toEqual(changed);
  expect(host.kubelet).toBe('1.18.20');
  expect(await apply(own, host)).toEqual([]);
});

it.each([
  ['1.19.16', 'master2', false],
  ['1.19.15', 'master1', false],
  ['1.19.16', 'master1', true],
])('undo of an upgrade to %s refuses the new kubelet on %s; a master is lost: %s', async (to, name, lost) => {
  const host = await begun(to, name);
  if (lost) host.respond(({ url }) => url.includes('//10.0.0.3:'), { error: 'no route to host' });
  expect(await revertWork(host)).toEqual({
    stages: [],
    refused: {
      code: 'undo-refused',
      message: expect.stringContaining(`${name}: the kubelet is newer`),
      hint: expect.stringContaining(`upgrade ${to}`),
    },
  });
});
