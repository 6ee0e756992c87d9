import { beforeAll, expect, it } from 'vitest';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { steps, UpgradeHost } from './upgrade-host';

const URL = 'https://elb.lab:6443/api/v1/namespaces/kube-system/configmaps';
const REFUSED = `Get "${URL}": dial tcp 10.0.0.200:6443: connect: connection refused`;

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** Runs an upgrade in which this kubeadm command fails once. */
async function upgradeWith(words: string, stderr: string): Promise<UpgradeHost> {
  const host = new UpgradeHost(installed);
  let failed = false;
  host.answer(
    ({ file, args }) => !failed && file === 'kubeadm' && args.join(' ').startsWith(words),
    () => ((failed = true), { code: 1, stderr }),
  );
  await apply(await steps(host), host);
  expect(failed).toBe(true);
  return host;
}

it.each([
  ['upgrade apply', `[upgrade/postupgrade] FATAL post-upgrade error: Post ${URL}: EOF`],
  ['upgrade apply', `[upgrade/config] FATAL: failed to get config map: ${REFUSED}`],
  ['upgrade apply', `[upgrade/init config] FATAL: failed to get config map: ${REFUSED}`],
  ['upgrade apply', `[upgrade/health] FATAL: [preflight] Some fatal errors occurred:\n\t[ERROR]: ${REFUSED}`],
  [
    'upgrade apply',
    `[upgrade/config] FATAL: Get "${URL}?timeout=10s": net/http: request canceled (Client.Timeout exceeded while awaiting headers)`,
  ],
  ['upgrade node', `unable to fetch the kubeadm-config ConfigMap: ${REFUSED}`],
])('kubeadm %s is repeated after: %s', async (words, stderr) => {
  const host = await upgradeWith(words, stderr);
  expect([host.versions('master1'), host.kubelet]).toEqual([['1.20.15'], '1.20.15']);
});

it.each([
  `[upgrade/apply] FATAL: couldn't upgrade control plane. kubeadm has tried to recover everything: ${REFUSED}`,
  `[apiclient] Error getting Pods [${REFUSED}]\n[upgrade/postupgrade] FATAL post-upgrade error: forbidden`,
])('kubeadm upgrade apply is not repeated after: %s', async stderr => {
  await expect(upgradeWith('upgrade apply', stderr)).rejects.toThrow(/kubeadm exited with code 1/);
});
