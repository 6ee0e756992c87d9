import { beforeAll, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record';
import { renewalWork } from '../../../source/commands/renew/recipe';
import { KEPT_KUBEADM_CONFIG, PKI } from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../renew/certified';
import { RenewHost } from '../renew/renew-host';
import { backSteps, steps, UpgradeHost } from '../upgrade/upgrade-host';
import { remove, threeMasters } from './grow-host';

let left: Installed;

beforeAll(async () => {
  const made = await certified({ age: 100 });
  const host = threeMasters(made);
  await remove(host, ['master2', 'master3']);
  left = { ...made, secrets: host.secrets };
}, 600_000);

function alone<Host extends RenewHost>(host: Host): Host {
  host.members = host.members.slice(0, 1);
  for (const name of ['master2', 'master3']) host.nodes.delete(name);
  return host;
}

it('the last of several masters records an upgrade, and stores its new manifests', async () => {
  const host = alone(new UpgradeHost(left));
  expect(await apply(await steps(host), host)).toContain('masters-daemon');
  expect((await recordOf(host)).settings.kubeVersion).toBe('1.20.15');
  expect(host.kept('master1', KEPT_KUBEADM_CONFIG)).toContain('kubernetesVersion: v1.20.15\n');
});

it('the last of several masters stores its earlier manifests again when an upgrade is undone', async () => {
  const host = alone(new UpgradeHost(left));
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'masters-daemon') + 1), host);
  expect(await apply(await backSteps(host), host)).toContain('masters-daemon');
});

it('the last of several masters stores its renewed certificates', async () => {
  const host = alone(new RenewHost(left));
  const path = `${PKI}/apiserver.crt`;
  const before = host.text(path);
  const { stages } = await renewalWork(host, { command: 'certs renew', all: true } as Arguments);
  await apply(
    stages.flatMap(stage => stage.steps),
    host,
  );
  expect(host.text(path)).not.toBe(before);
  expect(host.kept('master1', path)).toBe(host.text(path));
}, 600_000);
