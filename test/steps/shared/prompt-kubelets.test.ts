import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { promptKubelets } from '../../../source/steps/shared/master-condition';
import { temporaryDirectory } from '../../support/temporary-directory';

it.each([
  ['until all pods are Ready', '[ -e "$0.asked" ] && echo True || { : >"$0.asked"; echo True; echo; }', 2],
  ['no longer if the cluster refuses that', 'echo denied by a webhook >&2; exit 1', 1],
])('the kubelets are prompted %s', (_, answer, times) => {
  const kubectl = join(temporaryDirectory(), 'kubectl');
  writeFileSync(kubectl, `#!/bin/sh\necho $* >>"$0.calls"\n${answer}\n`, { mode: 0o755 });
  const { file, args } = promptKubelets(['kube-scheduler-a', 'kube-apiserver-b']).command;
  expect(spawnSync(file, args, { env: { PATH: `${join(kubectl, '..')}:/usr/bin:/bin` } }).status).toBe(0);
  const calls = readFileSync(`${kubectl}.calls`, 'utf8').trim().split('\n');
  // The same annotation again would be no change.
  expect(new Set(calls).size).toBe(times);
  expect(calls[0]).toContain('annotate pods kube-scheduler-a kube-apiserver-b');
});
