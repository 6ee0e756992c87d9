import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { containerdRuntime } from '../../source/runtime/containerd';
import { templateText } from '../../source/kubernetes/templates';
import { temporaryDirectory } from '../support/temporary-directory';

const OPEN = templateText('start-alone.sh') + templateText('open-copy.sh');

/** A fake etcd that answers at once, and prints the WAL of the copy. */
const FUNCTIONS = `run_behind() { cat "$3/member/wal/0.wal" >&2; }
runs() { :; }
run_in() { :; }
remove() { :; }
`;

it.each([
  ['in its directory', false],
  ['behind a link, on a faster disk', true],
])('opens a copy of a WAL %s, and leaves the original unchanged', (_, linked) => {
  const root = temporaryDirectory();
  const [data, other] = [join(root, 'member'), join(root, 'fast')];
  const log = join(linked ? other : data, linked ? '0.wal' : 'wal/0.wal');
  for (const path of [join(data, 'snap'), linked ? other : join(data, 'wal')])
    mkdirSync(path, { recursive: true });
  if (linked) symlinkSync(other, join(data, 'wal'));
  writeFileSync(log, 'all that was committed');
  const words = [data, join(root, 'opened'), 'etcd:3.4.23', 'master1', 'wal/0.wal', '8', '!', '5', ''];
  const { status, stderr } = spawnSync('/bin/sh', ['-c', FUNCTIONS + OPEN, 'sh', ...words], {
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([0, 'all that!']);
  expect(readFileSync(log, 'utf8')).toBe('all that was committed');
});

it.each([
  [['/registry/'], 'YWJjZGVm'],
  [['/registry/', '4'], 'YWJj'],
])('prints the values of the keys %j', (keys, value) => {
  const root = temporaryDirectory();
  mkdirSync(join(root, 'member/wal'), { recursive: true });
  writeFileSync(join(root, 'member/wal/0.wal'), '');
  const answer = (one: string): string =>
    JSON.stringify({ kvs: [one, one].map(value => ({ key: 'a2V5cw==', value })) });
  const script = `${FUNCTIONS}run_in() { echo '${answer('YWJjZGVm')}'; }\n${OPEN}`;
  const words = [
    join(root, 'member'),
    join(root, 'opened'),
    'etcd:3.4.23',
    'master1',
    '',
    '0',
    '',
    '5',
    ...keys,
  ];
  const { stdout } = spawnSync('/bin/sh', ['-c', script, 'sh', ...words], { encoding: 'utf8' });
  expect(stdout.trimEnd().split('\n').at(-1)).toBe(answer(value));
});

it("opens a snapshot on a new host, which does not have etcd's directory", () => {
  const root = temporaryDirectory();
  writeFileSync(join(root, 'saved.db'), 'x');
  const restores = 'run_once() { mkdir -p "$2/restored/member/wal" && : >"$2/restored/member/wal/0.wal"; }\n';
  const words = [
    join(root, 'saved.db'),
    join(root, 'etcd/opened'),
    'etcd:3.4.23',
    'master1',
    '',
    '0',
    '',
    '5',
    '',
  ];
  const script = FUNCTIONS + restores + OPEN;
  const { status, stderr } = spawnSync('/bin/sh', ['-c', script, 'sh', ...words], { encoding: 'utf8' });
  expect([status, stderr]).toEqual([0, '']);
});

it.each([
  ['pulls an image that the host does not have', 'false', ['inspecti', 'pull', 'mount']],
  ['does not pull an image that it has', 'true', ['inspecti', 'mount']],
])('a container of containerd %s, as docker does', (_, has, expected) => {
  const script = `${containerdRuntime.containers.functions}
    mkdir() { :; }
    crictl() { echo "$7" >&3; [ "$7" = pull ] || ${has}; }
    ctr() { [ "$4" != mount ] || echo mount >&3; }
    run_behind opened etcd:3 /d etcd 3>&1`;
  expect(spawnSync('sh', ['-c', script], { encoding: 'utf8' }).stdout.trim().split('\n')).toEqual(expected);
});

it.each([
  [
    'a learner in the log',
    'ConfChange Type should be either',
    0,
    '--force-new-cluster --snapshot-count=1 --force-new-cluster',
  ],
  ['another reason', 'walpb: crc mismatch', 7, '--force-new-cluster'],
])('if etcd exits for %s, it is started again only to save a later snapshot', (_, line, code, starts) => {
  const root = temporaryDirectory();
  mkdirSync(join(root, 'member/snap'), { recursive: true });
  const etcd = `sleep() { :; }
    run_behind() {
      saved=$3/member/snap/1.snap
      for flag; do :; done
      echo "$flag" >&2
      [ "$flag" != --snapshot-count=1 ] || : >"$saved"
    }
    runs() { [ -e "$saved" ]; }
    log_of() { echo '${line}'; }
`;
  const words = [join(root, 'member'), join(root, 'opened'), 'etcd:3.4.13', 'master1', '', '0', '', '5', ''];
  const { status, stderr } = spawnSync('/bin/sh', ['-c', FUNCTIONS + etcd + OPEN, 'sh', ...words], {
    encoding: 'utf8',
  });
  expect([status, stderr.trim().split('\n').join(' ')]).toEqual([code, starts]);
});

it('copies nothing if the disk would become full, and reports the space needed', () => {
  const root = temporaryDirectory();
  mkdirSync(join(root, 'member'));
  const full = `df() { printf 'Size Free\\n/dev/sda 300000 200000 100000 67%% /\\n'; }\nrun_behind() { exit 1; }\nremove() { :; }\n`;
  const words = [join(root, 'member'), join(root, 'opened'), 'etcd:3.4.23', 'master1', '', '0', '', '5', ''];
  const { status, stdout } = spawnSync('/bin/sh', ['-c', full + OPEN, 'sh', ...words], { encoding: 'utf8' });
  expect([status, stdout]).toEqual([9, '192 97\n']);
});

it('leaves no image mounted if it is stopped while containerd runs a program', () => {
  const log = join(temporaryDirectory(), 'log');
  const script = `${containerdRuntime.containers.functions}
    mkdir() { :; }
    ctr() {
      shift 2
      echo "$1 $2" >>'${log}'
      [ "$1" != run ] || { kill -TERM 0; sleep 1; }
    }
    trap 'exit 143' TERM
    run_once etcd:3 /d /d/snapshot etcdctl || exit 7`;
  const { status } = spawnSync('setsid', ['--wait', 'sh', '-c', script]);
  const lines = readFileSync(log, 'utf8').trim().split('\n');
  expect([status, ...lines]).toEqual([143, 'images unmount', 'images mount', 'run --env', 'images unmount']);
});
