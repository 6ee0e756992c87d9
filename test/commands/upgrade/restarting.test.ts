import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { lostMasters } from '../../../source/steps/upgrade/lost-masters';
import { mastersHealthy } from '../../../source/commands/upgrade/master-checks';
import type { Settings } from '../../../source/inputs/settings';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { allStages, steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

describe('three masters', () => {
  it('have CoreDNS on different hosts again before a kubelet restarts', async () => {
    const stages = await allStages(new UpgradeHost(installed), '1.21.14');
    const ids = stages.flatMap(stage => stage.steps.map(({ id }) => id));
    const order = ['upgrade-apply', 'dns-apart', 'upgrade-kubelet'];
    expect(ids.filter(id => order.includes(id))).toEqual(order);
  });

  it('are waited for if an interrupted upgrade restarts the apiserver here, also if the clock jumps', async () => {
    const host = new UpgradeHost(installed);
    await apply(await steps(host, '1.21.14'), host);
    const request = host.request.bind(host);
    let refusals = 2;
    onTestFinished(() => void vi.useRealTimers());
    host.request = asked => {
      const isHere = /^https:\/\/10\.0\.0\.1:6443\/(healthz|readyz)/.test(asked.url);
      if (!isHere || refusals-- <= 0) return request(asked);
      vi.setSystemTime(Date.now() + 5 * 60_000);
      return Promise.resolve({ error: 'connect ECONNREFUSED' });
    };
    const found = await mastersHealthy({ kubeVersion: '1.21.14' } as Settings).run(host);
    expect([found.map(({ level }) => level), refusals < 1]).toEqual([['ok'], true]);
  });

  it.each([
    [40, 'Try again'],
    [400, 'repair it'],
  ])('that are not healthy %i s after a boot get the advice "%s"', async (seconds, advice) => {
    const host = new UpgradeHost(installed);
    host.put('/proc/1/stat', `1 (systemd) S${' 0'.repeat(20)}`).put('/proc/uptime', `${seconds} 0\n`);
    host.respond(/0\.2:6443\//, { error: 'connect ECONNREFUSED' });
    const [found] = await mastersHealthy({ kubeVersion: '1.21.14' } as Settings).run(host);
    expect(found?.fix).toContain(advice);
  });

  it.each([
    ['v1.21.14', 'cluster', []],
    ['v1.20.2', 'cluster', ['master2']],
    ['v1.21.14', "refused: etcd's data is gone", ['master2']],
  ])(
    'with a brief etcd outage, kubelet %s and the report %j count %j as lost',
    async (version, etcd, lost) => {
      const host = new UpgradeHost(installed);
      await apply(await steps(host, '1.21.14'), host);
      const request = host.request.bind(host);
      let looks = 0;
      host.request = async asked => {
        if (asked.url.includes('//10.0.0.2:') && looks < 2) return { error: 'connect ECONNREFUSED' };
        const found = await request(asked);
        if (!asked.url.endsWith('/api/v1/nodes') || 'error' in found) return found;
        looks += 1;
        const nodeInfo = `"status":{"nodeInfo":{"kubeletVersion":"${version}"},`;
        const body = found.body.replaceAll('"status":{', nodeInfo);
        return { ...found, body: body.replaceAll(/(\\"etcd\\":\\")[^\\]*/g, `$1${etcd}`) };
      };
      expect((await lostMasters(host, await recordOf(host))).map(({ hostname }) => hostname)).toEqual(lost);
    },
  );
});
