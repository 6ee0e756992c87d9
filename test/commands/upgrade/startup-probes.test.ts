import { expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { upgradeApply } from '../../../source/commands/upgrade/steps/kubeadm-upgrade';
import { settingsAt } from '../../../source/inputs/settings-at';
import { CONTROL_PLANE } from '../../../source/hosts/paths';
import { apply } from '../../support/apply';
import { certified } from '../certs/certified';
import { UpgradeHost } from './upgrade-host';

it.each([
  ['1.30.3', 605, 61],
  ['1.31.4', 600, 60],
  ['1.30.3', 240, undefined],
  ['1.29.4', 600, undefined],
])(
  'an upgrade to %s with a CONTROL_PLANE_TIMEOUT of %i patches the startup probes: %s',
  async (version, controlPlaneSeconds, failureThreshold) => {
    const host = new UpgradeHost(await certified({ age: 1 }));
    host.packages.set('kubeadm', version);
    const record = await recordOf(host);
    const before = { ...record.settings, timings: { ...record.settings.timings, controlPlaneSeconds } };
    await apply([upgradeApply({ ...record, before, settings: settingsAt(before, version) })], host);
    const [, directory] = /^kubeadm upgrade apply .* --patches=(\S+)/m.exec(host.executed.join('\n')) ?? [];
    for (const name of CONTROL_PLANE) {
      const patch = directory && (JSON.parse(host.text(`${directory}/${name}.json`) ?? '') as unknown);
      expect(patch).toEqual(
        failureThreshold && { spec: { containers: [{ name, startupProbe: { failureThreshold } }] } },
      );
    }
  },
  600_000,
);
