import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { templateText } from '../../../source/kubernetes/templates';
import { temporaryDirectory } from '../../support/temporary-directory';

const LOCAL = new URL('../../../source/hosts/local.ts', import.meta.url).pathname;
const PATIENTLY = { timeout: 25_000 };

/** An installer that opens a copy with these functions of a runtime. SIGTERM stops its query, and SIGINT makes it exit. */
function opening(functionsIn: (root: string) => string) {
  const root = temporaryDirectory();
  const [data, copy, container] = [join(root, 'member'), join(root, 'opened'), join(root, 'container')];
  mkdirSync(data);
  const script = `${functionsIn(root)}\n${templateText('start-alone.sh')}${templateText('open-copy.sh')}`;
  const args = ['-c', script, 'sh', data, copy, 'etcd:3.4.23', 'master1', '', '0', '', '5', ''];
  const program = `const { LocalHost } = await import('${LOCAL}');
    const stop = new AbortController();
    process.on('SIGTERM', () => stop.abort());
    // The pipes are closed first: at a real exit, that may happen before the script handles its signal.
    process.on('SIGINT', () => {
      for (const handle of process._getActiveHandles()) handle.stderr?.destroy();
      process.exit(130);
    });
    await new LocalHost({ stop: stop.signal }).query(${JSON.stringify({ file: 'sh', args })}, { stoppable: true });`;
  const installer = spawn(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', program]);
  const exit = () => (installer.kill('SIGINT'), once(installer, 'exit'));
  return { root, installer, exit, left: () => [container, copy].filter(existsSync) };
}

/** The fake etcd starts for as long as the test's directory exists. */
const starting = (root: string): string =>
  `run_behind() { sh -c ': >${root}/container; while [ -e ${root} ]; do sleep 1; done'; }`;

/** A removal that lasts until the file "go" exists. */
const removing = (root: string, launcher = ''): string => `remove() {
  [ -e ${root}/container ] || return 0
  ${launcher} sh -c ': >${root}/removing; while [ -e ${root} ] && [ ! -e ${root}/go ]; do sleep 0.1; done; rm ${root}/container'
}`;

it('the container and the copy of the data are removed if the installer exits while it opens them', async () => {
  const { exit, left } = opening(root => `${starting(root)}\nremove() { rm ${root}/container; }`);
  await expect.poll(left, PATIENTLY).toHaveLength(2);
  await exit();
  await expect.poll(left, PATIENTLY).toEqual([]);
});

it('their removal continues if the installer exits after the script has done its work', async () => {
  const { root, exit, left } = opening(at => `run_behind() { : >${at}/container; false; }\n${removing(at)}`);
  await expect.poll(() => existsSync(`${root}/removing`), PATIENTLY).toBe(true);
  await exit();
  writeFileSync(`${root}/go`, '');
  await expect.poll(left, PATIENTLY).toEqual([]);
});

it('their removal continues if the installer exits after it has stopped the script', async () => {
  // Like docker and ctr, this program does not inherit that SIGTERM is ignored.
  const launcher = `${process.execPath} -e 'child_process.spawn(process.argv[1], process.argv.slice(2))'`;
  const { root, installer, exit, left } = opening(at => `${starting(at)}\n${removing(at, launcher)}`);
  await expect.poll(left, PATIENTLY).toHaveLength(2);
  installer.kill('SIGTERM');
  await expect.poll(() => existsSync(`${root}/removing`), PATIENTLY).toBe(true);
  await exit();
  writeFileSync(`${root}/go`, '');
  await expect.poll(left, PATIENTLY).toEqual([]);
});
