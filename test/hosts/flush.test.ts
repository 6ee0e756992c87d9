import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { flushPaths } from '../../source/hosts/flush';
import { REMOVE } from '../../source/hosts/ssh-files';
import { apply } from '../support/apply';
import { FakeHost } from '../support/fake-host';
import { temporaryDirectory } from '../support/temporary-directory';
import { packageRoot } from '../../source/package-root';
import { keepProgram } from '../../source/steps/renewal/kept-program';

/** dd and mv record what they are used for. sync fails, as EL7's would never return while a file server is down. */
const PROGRAMS = {
  'bin/dd':
    'at=$(readlink /proc/$$/fd/1); echo "flush $at" >>"$LOG"; case $at in */bad) exit 1 ;; esac; exec /bin/dd "$@"',
  'bin/mv': 'echo "mv $1" >>"$LOG"; exec /bin/mv "$@"',
  'bin/sync': 'exit 1',
};

let root: string;
const at = (path: string): string => join(root, path);

function create(path: string, text = ''): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text, { mode: 0o755 });
}

beforeEach(() => {
  root = temporaryDirectory();
  create('log');
  for (const [path, line] of Object.entries(PROGRAMS)) create(path, `#!/bin/sh\n${line}\n`);
});

function run(script: string, ...paths: readonly string[]) {
  const env = { PATH: `${at('bin')}:/usr/bin:/bin`, LOG: at('log') };
  const { status } = spawnSync('/bin/sh', ['-c', script, 'sh', ...paths.map(at)], { env });
  return { status, log: readFileSync(at('log'), 'utf8').replaceAll(root, '.').trim().split('\n') };
}

const change = flushPaths('', [], 1);
const tree = change.kind === 'run' ? (change.command.args[1] ?? '') : '';

it('flushes a linked directory with its contents, unchanged, but follows no link below it', () => {
  create('disk/sub dir/a', 'data');
  symlinkSync(at('disk'), at('member'));
  symlinkSync(at('bin'), at('disk/elsewhere'));
  const log = ['flush ./disk', 'flush ./disk/sub dir', 'flush ./disk/sub dir/a'];
  expect(run(tree, 'member')).toEqual({ status: 0, log });
  expect(readFileSync(at('disk/sub dir/a'), 'utf8')).toBe('data');
});

it('fails for a file that cannot be flushed, but not for a directory', () => {
  create('one/bad');
  create('two/bad/a');
  expect([run(tree, 'one').status, run(tree, 'two').status]).toEqual([1, 0]);
});

it('flushes only the directory of a file that is changed over ssh', () => {
  create('etc/a');
  create('etc/b');
  expect(run(REMOVE, 'etc/a')).toEqual({ status: 0, log: ['flush ./etc'] });
});

it('flushes the copy of the program before it replaces the previous one', async () => {
  let script = '';
  const host = new FakeHost().answer(/^sh -c /, ({ args }) => ((script = args[1] ?? ''), {}));
  await apply([keepProgram()], host);
  for (const path of [
    'node',
    'package/dist/start.cjs',
    'package/templates/a.sh',
    'package/variables.external',
  ])
    create(path);
  const own = script.replace('$2/templates', join(packageRoot, 'templates'));
  const { status, log } = run(own, 'node', 'package', 'kept');
  expect([status, ...log.slice(-2)]).toEqual([0, 'mv ./kept.new', 'flush .']);
  const files = ['runtime/bin/node', 'dist/start.cjs', 'templates/a.sh', 'variables.external'];
  expect(log).toEqual(expect.arrayContaining(files.map(one => `flush ./kept.new/${one}`)));
});
