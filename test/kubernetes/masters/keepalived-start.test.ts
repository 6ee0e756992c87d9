import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { UNTIL_ALL_EXIT } from '../../support/container-script';
import { temporaryDirectory } from '../../support/temporary-directory';
import { installedShells } from '../../support/shells';

const START = resolve('templates/keepalived-start.sh');
/** Missing shells are skipped. So is busybox: it would run its built-in `ip` instead of the fake. */
const SHELLS = installedShells('dash', 'sh', 'bash');
const TEMPLATE = [
  'interface @own@',
  '10.0.0.100/32 dev @interface@',
  '@tracked@track_interface {',
  '@tracked@    @interface@',
  '@tracked@}',
  '',
].join('\n');

let folder: string;

beforeEach(() => {
  folder = temporaryDirectory();
  mkdirSync(join(folder, 'bin'));
  writeFileSync(join(folder, 'template'), TEMPLATE);
});

function program(name: string, script: string): void {
  const path = join(folder, 'bin', name);
  writeFileSync(path, `#!/bin/sh\n${script}\n`);
  chmodSync(path, 0o755);
}

/** Runs the script on a host that has these addresses and this answer to `ip route get`. */
function start(shell: string, addresses: string, route: string, keepalived = '') {
  writeFileSync(join(folder, 'addresses'), addresses);
  writeFileSync(join(folder, 'route'), route);
  program(
    'ip',
    `case "$*" in
    '-o -4 addr show') cat "${folder}/addresses" ;;
    '-o -4 route get 10.0.0.100') cat "${folder}/route" ;;
    '-o -4 route show to match 10.0.0.100') echo '10.0.0.0/8 via 10.0.0.254 dev eth0'; cat "${folder}/late-route"; echo >>"${folder}/looks" ;;
    'addr del '*) echo "$*" >>"${folder}/deleted" ;;
    *) exit 1 ;;
  esac`,
  );
  const version = `[ "$1" != --version ] || exec cat "${folder}/version" >&2`;
  program('keepalived', `${version}\nprintf '%s\\n' "$@" >"${folder}/arguments"\n${keepalived}`);
  const configuration = join(folder, 'keepalived.conf');
  const { status, stderr } = spawnSync(
    shell,
    [START, '10.0.0.100', '10.0.0.1', join(folder, 'template'), configuration],
    {
      env: {
        PATH: `${join(folder, 'bin')}:/usr/sbin:/usr/bin:/sbin:/bin`,
        WORK: folder,
        LATE: '1',
        AGAIN: '0.1',
        EVERY: '0.1',
      },
      stdio: UNTIL_ALL_EXIT,
      encoding: 'utf8',
      timeout: 60_000,
    },
  );
  const text = (name: string): string => {
    const path = join(folder, name);
    return existsSync(path) ? readFileSync(path, 'utf8') : '';
  };
  return {
    status,
    stderr,
    configuration: text('keepalived.conf'),
    deleted: text('deleted'),
    forCheck: text('indexes') + text('unwatched'),
    started: text('arguments'),
  };
}

const ETH0 =
  '1: lo    inet 127.0.0.1/8 scope host lo\\       valid_lft forever\n2: eth0    inet 10.0.0.1/24 brd 10.0.0.255 scope global eth0\\       valid_lft forever\n';
const ON_LINK = '10.0.0.100 dev eth0 src 10.0.0.1 uid 0 \\    cache \n';

describe.each(SHELLS)('the start of keepalived, in %s', shell => {
  beforeEach(() => {
    program('curl', '');
  });

  it('finds the interface, and starts keepalived with the completed configuration', () => {
    const run = start(shell, ETH0, ON_LINK);
    expect(run.status).toBe(0);
    expect(run.configuration).toBe('interface eth0\n10.0.0.100/32 dev eth0\n');
    expect(run.started.split('\n')).toContain(`--use-file=${join(folder, 'keepalived.conf')}`);
    expect(run.deleted).toBe('');
    expect(readFileSync(join(folder, 'own'), 'utf8')).toBe('10.0.0.1\n');
  });

  it.each([
    ['1.3.5', '10.0.0.100\n'],
    ['2.0.20', ''],
  ])('tells the check what keepalived %s does not watch', (version, vip) => {
    writeFileSync(join(folder, 'version'), `Keepalived v${version} (03/19,2017)\n`);
    const run = start(shell, '1: lo    inet 10.0.0.1/24 scope global lo\n', ON_LINK.replace('eth0', 'lo'));
    expect(run.forCheck).toBe('1 /sys/class/net/lo/ifindex\n'.repeat(2) + vip);
  });

  it.each([
    ['LVS VRRP', true],
    ['VRRP', false],
  ])('passes --vrrp only if the build has that flag: %s', (options, passes) => {
    writeFileSync(join(folder, 'version'), `Keepalived v2.0.20\n\nConfig options:  ${options} VRRP_AUTH\n`);
    expect(start(shell, ETH0, ON_LINK).started.split('\n').includes('--vrrp')).toBe(passes);
  });

  it('removes a VIP that a killed keepalived left, and no other address', () => {
    const left =
      '3: eth1    inet 10.0.0.100/32 scope global eth1\\       valid_lft forever\n3: eth1    inet 10.0.0.10/32 scope global eth1\\       x\n';
    const run = start(shell, ETH0 + left, ON_LINK);
    expect(run.deleted).toBe('addr del 10.0.0.100/32 dev eth1\n');
    expect(run.status).toBe(0);
  });

  it('tracks the interface of the VIP if VRRP uses a different interface', () => {
    const two = `${ETH0}3: eth1@if7    inet 10.1.0.1/24 scope global eth1\\       valid_lft forever\n`;
    const run = start(shell, two, '10.0.0.100 dev eth1  src 10.1.0.1 \n');
    expect(run.configuration).toBe(
      'interface eth0\n10.0.0.100/32 dev eth1\ntrack_interface {\n    eth1\n}\n',
    );
  });

  it('fails if the VIP is an address of the host itself', () => {
    const run = start(shell, ETH0, 'local 10.0.0.100 dev lo src 10.0.0.100 uid 0 \n');
    expect(run.status).toBe(1);
    expect(run.stderr).toMatch(/10\.0\.0\.100 is an address of lo that was not set by keepalived/);
    expect(run.started).toBe('');
  });

  it('warns if the VIP is in another network', () => {
    const run = start(shell, ETH0, '10.0.0.100 via 10.0.0.254 dev eth0 src 10.0.0.1 \n');
    expect(run.stderr).toMatch(/uses a router/);
    expect(run.status).toBe(0);
  });

  it('waits for a second interface that gets its address late, instead of taking that of the default route', () => {
    program('sleep', `echo '10.0.0.100 dev eth1 src 10.1.0.1 ' >"${folder}/route"`);
    const run = start(shell, ETH0, '10.0.0.100 via 10.0.0.254 dev eth0 src 10.0.0.1 \n');
    expect(run.configuration).toContain('10.0.0.100/32 dev eth1\n');
  });

  it("stops keepalived if the VIP's interface appears after the start, so a restart finds it", () => {
    // A route through a router exists from the start, and is no reason to stop keepalived.
    const looked = `touch "${folder}/looks"; until [ "$(wc -l <"${folder}/looks")" -ge 2 ]; do sleep 0.1; done`;
    const comes = `${looked}; trap 'exit 3' TERM; echo '10.0.0.0/24 dev eth1' >"${folder}/late-route"; while :; do sleep 0.1; done`;
    expect(start(shell, ETH0, '10.0.0.100 via 10.0.0.254 dev eth0 src 10.0.0.1 \n', comes).status).toBe(3);
  });

  it('names a program that the image lacks', () => {
    rmSync(join(folder, 'bin', 'curl'));
    const bare = join(folder, 'bare');
    mkdirSync(bare);
    for (const name of ['sh', 'sed', 'printf', 'head']) {
      const path = execFileSync('sh', ['-c', `command -v ${name} || true`], { encoding: 'utf8' }).trim();
      if (path.startsWith('/')) execFileSync('ln', ['-s', path, join(bare, name)]);
    }
    program('ip', '');
    program('keepalived', '');
    const absolute = execFileSync('sh', ['-c', `command -v ${shell}`], { encoding: 'utf8' }).trim();
    const run = spawnSync(absolute, [START, '10.0.0.100', '10.0.0.1', 'a', 'b'], {
      env: { PATH: `${join(folder, 'bin')}:${bare}`, WORK: folder },
      encoding: 'utf8',
      timeout: 60_000,
    });
    expect(run.status).toBe(1);
    expect(run.stderr).toMatch(/the image has no curl, .* KEEPALIVED_IMAGE/);
  });
});
