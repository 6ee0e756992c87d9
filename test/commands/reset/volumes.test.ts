import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { dockerRuntime } from '../../../source/runtime/docker';
import { nodeFiles } from '../../../source/steps/teardown/node-files';
import { temporaryDirectory } from '../../support/temporary-directory';
import { ResetHost } from './reset-host';

const VSPHERE = '/var/lib/kubelet/plugins/kubernetes.io/vsphere-volume/mounts/[ds1] kubevols/my data.vmdk';
const NFS = '/var/lib/kubelet/pods/1/volumes/kubernetes.io~nfs/share';

it('reset unmounts volumes with spaces in their paths, and those that the kernel lists as deleted', async () => {
  const step = nodeFiles(dockerRuntime);
  const [script = ''] = step
    .plan(await step.probe(new ResetHost()))
    .flatMap(change =>
      change.kind === 'run' && change.title.startsWith('Unmount') ? change.command.args[1] : [],
    );
  const root = temporaryDirectory();
  const points = [VSPHERE.replace(/ /g, '\\040'), `${NFS}\\040(deleted)`];
  writeFileSync(`${root}/mounts`, points.map(point => `/dev/sdb ${point} ext4 rw 0 0\n`).join(''));
  const programs = { readlink: 'echo "$2"', umount: `printf '%s\\n' "$@" >${root}/asked; : >${root}/mounts` };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(`${root}/${name}`, `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  const env = { PATH: `${root}:${process.env['PATH'] ?? ''}` };
  const { status } = spawnSync('sh', ['-c', script.replace('/proc/mounts', `${root}/mounts`)], { env });
  expect([status, readFileSync(`${root}/asked`, 'utf8')]).toEqual([0, `${NFS}\n${VSPHERE}\n`]);
});
