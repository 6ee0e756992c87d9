import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { templateText } from '../../../source/kubernetes/yaml';
import { temporaryDirectory } from '../../support/temporary-directory';

const LOCAL = new URL('../../../source/hosts/local.ts', import.meta.url).pathname;
const PATIENTLY = { timeout: 25_000 };

it('the container and the copy of the data are removed if the installer exits while it opens them', async () => {
  const root = temporaryDirectory();
  const [data, copy, container] = [join(root, 'member'), join(root, 'opened'), join(root, 'container')];
  mkdirSync(data);
  // The fake etcd starts for as long as the test's directory exists.
  const functions = `run_behind() { sh -c ': >${container}; while [ -e ${root} ]; do sleep 1; done'; }
    remove() { rm ${container}; }\n`;
  const script = functions + templateText('start-alone.sh') + templateText('open-copy.sh');
  const args = ['-c', script, 'sh', data, copy, 'etcd:3.4.23', 'master1', '', '0', '', '5', ''];
  const program = `const { LocalHost } = await import('${LOCAL}');
    // The pipes are closed first: at a real exit, that may happen before the script handles its signal.
    process.on('SIGINT', () => {
      for (const handle of process._getActiveHandles()) handle.stderr?.destroy();
      process.exit(130);
    });
    await new LocalHost().query(${JSON.stringify({ file: 'sh', args })}, { stoppable: true });`;
  const installer = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', program]);
  const left = () => [container, copy].filter(existsSync);
  await expect.poll(left, PATIENTLY).toHaveLength(2);
  installer.kill('SIGINT');
  await once(installer, 'exit');
  await expect.poll(left, PATIENTLY).toEqual([]);
});
