import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { kubectlProfile } from '../../../source/steps/node/kubectl';
import { temporaryDirectory } from '../../support/temporary-directory';
import { El7, apply } from './el7';

/** The KUBECONFIG that programs get in a login shell, on a host with these files; relative to that host's root. */
async function kubeconfigWith(files: readonly string[], env = {}): Promise<string> {
  const root = temporaryDirectory();
  for (const path of files.map(file => join(root, file))) {
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, '');
  }
  const host = new El7();
  await apply(kubectlProfile(), host);
  const profile = host.text('/etc/profile.d/kube-el7-install.sh')?.replaceAll('/etc/', `${root}/etc/`) ?? '';
  const options = { env: { HOME: join(root, 'root'), ...env }, encoding: 'utf8' } as const;
  const printed = execFileSync('/bin/sh', ['-euc', `${profile}\n/bin/sh -c 'echo "$KUBECONFIG"'`], options);
  return printed.trim().replace(root, '');
}

const ADMIN = '/etc/kubernetes/admin.conf';

it.each([
  ['is admin.conf on a master', [ADMIN], {}, ADMIN],
  ['is not set on a worker', [], {}, ''],
  ['is not set if root has a kubeconfig', [ADMIN, '/root/.kube/config'], {}, ''],
  ['stays as it was set', [ADMIN], { KUBECONFIG: '/own' }, '/own'],
])('KUBECONFIG %s', async (_, files, env, expected) => {
  expect(await kubeconfigWith(files, env)).toBe(expected);
});
