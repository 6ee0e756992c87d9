import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory';

const CA = 'etc/kubernetes/pki/ca.crt';
const NO_KUBEADM = 'exit 1';
/** kubeadm is still running at the first look, and then accepts the node. */
const JOINING = '[ ! -e "$ROOT/looked" ] || touch "$ROOT/etc/kubernetes/kubelet.conf"; touch "$ROOT/looked"';

it.each([
  ['a refused join', [], NO_KUBEADM, false],
  ['a join that succeeds later', [], JOINING, true],
  ['a node that gets a new kubelet.conf', ['var/lib/kubelet/config.yaml'], NO_KUBEADM, true],
  ["the site's own CA", ['etc/kubernetes/pki/ca.key'], NO_KUBEADM, true],
])('removes the CA only after a refusal: %s', (_, files, pgrep, stays) => {
  const root = temporaryDirectory();
  for (const path of [CA, 'bin/pgrep', ...files]) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), `#!/bin/sh\n${pgrep}\n`, { mode: 0o755 });
  }
  const env = { ROOT: root, PATH: `${root}/bin:${process.env['PATH'] ?? ''}` };
  expect(spawnSync('sh', [join(__dirname, '../../templates/refused-join.sh')], { env }).status).toBe(0);
  expect(existsSync(join(root, CA))).toBe(stays);
});
