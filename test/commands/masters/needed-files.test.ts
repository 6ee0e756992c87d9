import { expect, it } from 'vitest';
import { neededFiles } from '../../../source/commands/install/checks/needed-files';
import { FakeHost } from '../../support/fake-host';
import { settings } from '../../inputs/load-settings';

it.each([
  ['--client-ca-file=/etc/kubernetes/pki/ca.crt', undefined],
  ['--kubeconfig=/etc/kubernetes/scheduler.conf', undefined],
  ['--audit-log-path=/var/log/audit.log', undefined],
  ['--oidc-ca-file=/etc/ssl/oidc.pem', '/etc/ssl/oidc.pem'],
  ['--encryption-provider-config=/etc/kubernetes/enc.yaml', '/etc/kubernetes/enc.yaml'],
])('masters add warns only about files that a new master would not get: %s', async (flag, missing) => {
  const manifest = `    - kube-apiserver\n    - ${flag}\n`;
  const host = new FakeHost({ '/etc/kubernetes/manifests/kube-apiserver.yaml': manifest });
  host.answer('hostname', 'master1\n');
  const [finding] = await neededFiles(await settings({})).run(host);
  expect(finding?.level).toBe(missing === undefined ? 'ok' : 'warning');
  if (missing !== undefined) expect(finding?.message).toContain(missing);
});
