import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { departureOf } from '../../../source/cluster/etcd/departure';
import { readMembership } from '../../../source/cluster/etcd/membership';
import { stages } from '../../../source/commands/install';
import { leftovers } from '../../../source/preflight/leftovers';
import { etcdCreate } from '../../../source/steps/etcd/create';
import { FLUSH_FUNCTIONS } from '../../../source/hosts/flush';
import { templateText } from '../../../source/kubernetes/templates';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply, ordered } from '../../support/apply';
import { temporaryDirectory } from '../../support/temporary-directory';
import { MASTER } from '../../commands/install/cluster-host';
import { ThreeMastersHost } from '../../commands/install/three-masters-host';

const STEPS = ['bootstrap-token', 'kubeadm-config', 'etcd-create', 'etcd'];

it('an installation interrupted while etcd starts can be resumed, or reset without a prompt', async () => {
  const settings = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
  const steps = ordered(stages(settings, MASTER)).filter(({ id }) => STEPS.includes(id));
  const cut = new Error('cut off');
  let done = 0;
  for (let ended = false; !ended; done += 1) {
    const host = new ThreeMastersHost();
    host
      .answer(/^(ip -o link show|iptables-save)$/, '')
      .answer(/^getent /, { code: 2 })
      .answer(/^ip .*route get /, '192.0.2.1 via 10.0.0.254 dev eth0 src 10.0.0.1\n')
      .answer('ip -4 -o addr show scope global', '2: eth0 inet 10.0.0.1/24 scope global eth0\n')
      .answer('hostname', 'master1\n');
    let at = '';
    let left = done;
    ended = await apply(steps, host, ({ kind }, { id }) => {
      at = `before ${kind} of ${id}`;
      if ((left -= 1) < 0) throw cut;
    }).then(
      () => true,
      (error: unknown) => {
        if (error !== cut) throw error;
        return false;
      },
    );
    const [finding] = await leftovers(settings, 'install').run(host);
    expect([at, finding?.level, departureOf(await readMembership(host)).kind]).toEqual([at, 'ok', 'free']);
  }
  expect(done).toBeGreaterThan(10);
});

const PANIC = 'panic: no luck\\n\\ngoroutine 1 [running]:\\nmain.main()\\n';

/** An etcd that writes its data at once, and is healthy or has exited. */
const functions = (healthy: boolean, log: string, runs: boolean): string => `
run_behind() { mkdir -p "$3/member/snap" "$3/member/wal"; }
run_in() { ${healthy}; }
runs() { ${runs}; }
log_of() { printf '${log}'; }
remove() { echo 'device or resource busy' >&2; false; }
`;

function create(data: string, healthy: boolean, log = PANIC, runs = false, more = '') {
  const script = functions(healthy, log, runs) + FLUSH_FUNCTIONS + more + templateText('create-etcd.sh');
  const words = [data, 'etcd:3.4.13', 'master1', 'https://10.0.0.1:2380', '5'];
  return spawnSync('/bin/sh', ['-c', script, 'sh', ...words], { encoding: 'utf8' });
}

it.each([
  ['is healthy', true, PANIC],
  ['of 3.3 has started, where docker exec fails', false, 'published {Name:a} to cluster c1\\n'],
  ['of 3.5 has', false, '{"msg":"published local member to cluster through raft"}\\n'],
])('the data directory is moved into place atomically once etcd %s', (_, healthy, log) => {
  const data = temporaryDirectory();
  mkdirSync(join(data, 'member'));
  expect(create(data, healthy, log).status).toBe(0);
  expect(existsSync(join(data, 'member/wal'))).toBe(true);
  expect(readdirSync(data)).toEqual(['member']);
});

it('the data is moved to another disk if the member directory links there', () => {
  const [data, disk] = [temporaryDirectory(), temporaryDirectory()];
  mkdirSync(join(disk, 'lost+found'));
  symlinkSync(disk, join(data, 'member'));
  expect(create(data, true).status).toBe(0);
  expect([readdirSync(data), readdirSync(disk).sort()]).toEqual([['member'], ['lost+found', 'snap', 'wal']]);
});

it('on another disk, an interrupted copy leaves no partial wal directory', () => {
  const [data, disk] = [temporaryDirectory(), temporaryDirectory()];
  symlinkSync(disk, join(data, 'member'));
  mkdirSync(join(disk, 'lost+found'));
  const half = 'mv() { case $1 in */wal) mkdir "$2" && exit 1 ;; esac; command mv "$@"; }\n';
  expect(create(data, true, PANIC, false, half).status).toBe(1);
  expect(existsSync(join(disk, 'snap'))).toBe(true);
  expect(existsSync(join(disk, 'wal'))).toBe(false);
});

it('the data is not moved into place if etcd cannot be stopped', () => {
  const data = temporaryDirectory();
  expect([create(data, true, PANIC, true).status, readdirSync(data)]).toEqual([1, []]);
});

it('an etcd that exits leaves no data, and the end of its log is reported as the cause', async () => {
  const data = temporaryDirectory();
  const { status, stdout } = create(data, false);
  expect([status, stdout.trim(), readdirSync(data)]).toEqual([1, 'panic: no luck', []]);
  const seen = ['write /var/lib/etcd/x: no space left on device'];
  const failure = { code: 'command-failed', message: 'sh exited with code 1', hint: 'The command', seen };
  const step = etcdCreate(await settingsOf({}), MASTER);
  const report = await step.diagnose?.(new ThreeMastersHost(), failure);
  expect(report?.message).toContain('/var/lib/etcd/x');
  expect(report?.hint).not.toContain('The command');
});
