import { execa } from 'execa';
import { describe, expect, it } from 'vitest';
import { diskLatency } from '../../source/preflight/disk-latency';
import { diskSpace, upgradeSpace } from '../../source/cluster/disk-space';
import { mounts } from '../../source/preflight/mounts';
import { xfs } from '../../source/preflight/xfs';
import type { Command } from '../../source/engine/host';
import { dockerRuntime } from '../../source/runtime/docker';
import { FakeHost } from '../support/fake-host';
import { temporaryDirectory } from '../support/temporary-directory';
import { found, levels } from './found';

const latency = diskLatency({ heartbeatMs: 100, electionMs: 1000 });

const GIB = 1024 ** 3;

/** The output of `docker info`. */
function dockerOn(driver: string): string {
  return JSON.stringify({ ServerVersion: '1.13.1', Driver: driver, DockerRootDir: '/data/docker' });
}

describe('xfs', () => {
  it.each([
    [{ '/etc/docker/daemon.json': '{"data-root": "/data/docker"}' }],
    [{ '/etc/sysconfig/docker': "OPTIONS='--log-driver=journald -g /data/docker'\n" }],
  ])('checks the data directory that a stopped docker would use: %j', async files => {
    const one = host('ext4 /data\n', '');
    for (const [path, text] of Object.entries(files)) one.put(path, text);
    one.answer(/^docker info/, { code: 1 }).answer(/^findmnt /, 'ext4 /data\n');
    expect((await xfs(dockerRuntime).run(one))[0]?.message).toContain('/data/docker');
  });

  const host = (findmnt: string, geometry: string) =>
    new FakeHost({ '/var/lib/rpm/x': '' })
      .answer(/^(docker info|systemctl cat)/, { code: 127 })
      .answer('findmnt -n -o FSTYPE,TARGET,OPTIONS -T /var/lib', findmnt)
      .answer(/^xfs_info \/(var)?$/, geometry);
  const geometry = (ftype: string) =>
    `naming   =version 2   bsize=4096   ascii-ci=0${ftype}\nlog      =internal\n`;

  it.each([
    ['ext4', host('ext4 /\n', ''), 'ok'],
    ['ftype=1', host('xfs /\n', geometry(' ftype=1')), 'ok'],
    ['ftype=0', host('xfs    /var\n', geometry(' ftype=0')), 'fatal'],
    ['an xfs_info that does not tell', host('xfs /\n', geometry('')), 'warning'],
    ['an unknown file system', host('', ''), 'warning'],
    ['a file server', host('nfs4 /var rw,vers=4.1\n', ''), 'fatal'],
    ['a folder of the machine around it', host('vboxsf /var/lib/docker rw\n', ''), 'fatal'],
  ])('%s', async (_, one, level) => {
    expect(await levels(xfs(dockerRuntime), one)).toEqual([level]);
  });

  it('warns about noexec, which the CIS benchmark recommends for other directories', async () => {
    const one = host('ext4 /var rw,nosuid,nodev,noexec\n', '');
    expect(await levels(xfs(dockerRuntime), one)).toEqual(['warning', 'ok']);
  });

  it("only warns about ftype=0 under docker's data directory unless it uses overlay2", async () => {
    const one = new FakeHost({ '/data/docker/x': '' })
      .answer(/^docker info/, dockerOn('devicemapper'))
      .answer('findmnt -n -o FSTYPE,TARGET,OPTIONS -T /data/docker', 'xfs /data\n')
      .answer('xfs_info /data', geometry(' ftype=0'));
    expect(await levels(xfs(dockerRuntime), one)).toEqual(['warning']);
    expect(await levels(xfs(dockerRuntime), one.answer(/^docker info/, dockerOn('overlay2')))).toEqual([
      'fatal',
    ]);
  });
});

it.each([
  ['tmpfs', 'fatal'],
  ['nfs4', 'warning'],
  ['fuse.vmhgfs-fuse', 'warning'],
])("refuses or warns about etcd's data directory on %s", async (type, level) => {
  const host = new FakeHost({ '/var/lib/rpm/x': '' }).answer(/^findmnt .* \/var\/lib$/, `${type} /var rw\n`);
  expect(await levels(latency, host)).toEqual([level]);
});

describe('mounts', () => {
  const host = (...more: readonly string[]) =>
    new FakeHost({
      '/proc/self/mounts': ['rootfs / rootfs ro 0 0', '/dev/a / xfs rw,relatime 0 0', ...more, ''].join('\n'),
    });

  it.each([
    ['nothing special', [], undefined],
    ['/tmp without programs', ['/dev/b /tmp xfs rw,noexec 0 0'], undefined],
    ['/usr read-only', ['/dev/b /usr xfs ro,nodev 0 0'], /^\/usr is mounted with ro, but packages/],
    ['/var without programs', ['/dev/b /var ext4 rw,nosuid,noexec 0 0'], /^\/var .* etcdctl/],
    [
      '/var without programs, and /var/lib with them',
      ['/dev/b /var ext4 rw,noexec 0 0', '/dev/c /var/lib ext4 rw 0 0'],
      undefined,
    ],
    ['/opt without programs', ['/dev/b /opt ext4 rw,noexec 0 0'], /^\/opt .* the pod network/],
  ])('%s', async (_, more, message) => {
    const findings = await found(mounts, host(...more));
    expect(findings).toHaveLength(1);
    expect(findings[0]?.level).toBe(message === undefined ? 'ok' : 'fatal');
    if (message !== undefined) expect(findings[0]?.message).toMatch(message);
  });
});

describe('disk-space', () => {
  const host = (free: number, size = 100 * GIB, inodes = '65536000 65000000') =>
    new FakeHost({ '/var/lib/rpm/x': '', '/usr/bin/kubelet': '' })
      .answer(/^(docker info|systemctl cat)/, { code: 127 })
      .answer(/^lvs /, { code: 127 })
      .answer(
        'df -B1 --output=size,avail,itotal,iavail,target /var/lib',
        `   1B-blocks       Avail   Inodes    IFree Mounted on\n${size} ${free} ${inodes} /\n`,
      );

  it.each([
    ['plenty', host(50 * GIB), ['ok', 'ok', 'ok']],
    ['little for long', host(3.5 * GIB, 20 * GIB), ['warning', 'warning', 'ok']],
    ['below eviction', host(9 * GIB, 100 * GIB), ['ok', 'warning', 'warning']],
    ['too little for images', host(2 * GIB, 10 * GIB), ['warning', 'fatal', 'ok']],
    ['no more files', host(50 * GIB, 100 * GIB, '6553600 12'), ['ok', 'fatal', 'fatal']],
    ['few more files', host(50 * GIB, 100 * GIB, '6553600 90000'), ['ok', 'warning', 'warning']],
    ['no limit to files', host(50 * GIB, 100 * GIB, '0 0'), ['ok', 'ok', 'ok']],
    ['too little for anything', host(GIB / 4, 10 * GIB), ['fatal', 'fatal', 'fatal']],
  ])('%s', async (_, one, expected) => {
    expect(await levels(diskSpace('install', dockerRuntime), one)).toEqual(expected);
  });

  it.each([
    [2 * GIB, []],
    [GIB / 4, ['0.3 GiB free for /usr (on /usr); at least 0.5 GiB are needed']],
  ])('requires space in /usr if the packages are not installed: %i bytes free', async (free, expected) => {
    const df = `Avail\n${20 * GIB} ${free} 0 0 /usr\n`;
    const one = host(50 * GIB)
      .drop('/usr/bin/kubelet')
      .put('/usr/bin/yum', '')
      .answer(/^df .* \/usr$/, df);
    const findings = await found(diskSpace('install', dockerRuntime), one);
    expect(findings.slice(3).map(({ message }) => message)).toEqual(expected);
  });

  it("checks the free space in docker's thin pool, or in the file system of its loop file", async () => {
    const on = (...status: readonly (readonly [string, string])[]) =>
      host(2 * GIB, 10 * GIB).answer(
        /^docker info/,
        JSON.stringify({
          ...{ ServerVersion: '1.13.1', Driver: 'devicemapper', DockerRootDir: '/var/lib/docker' },
          DriverStatus: status,
        }),
      );
    const [total, free] = [['Data Space Total', '107.4 GB'] as const, 'Data Space Available'];
    expect(await levels(diskSpace('prepare', dockerRuntime), on(total, [free, '95.2 GB']))).toEqual([
      'ok',
      'ok',
    ]);
    const [finding] = await found(diskSpace('prepare', dockerRuntime), on(total, [free, '512.5 MB']));
    expect(finding).toMatchObject({ level: 'fatal', fix: expect.stringContaining('lvextend') as string });
    expect(finding?.message).toMatch(/^0\.5 GiB free for .* \(in docker's thin pool\)/);
    const loop = on(total, [free, '95.2 GB'], ['Data loop file', '/var/lib/docker/devicemapper/data']);
    expect(await levels(diskSpace('prepare', dockerRuntime), loop)).toEqual(['fatal', 'ok']);
  });

  it.each([
    [
      'nearly full',
      '  a,pool,,100,95.20,10.1\n  a,root,pool,80,9.1,\n  a,var,pool,80,9.1,\n',
      /a\/pool is 95 %/,
    ],
    ['with as much space as its volumes', '  a,pool,,100,95.20,10.1\n  a,root,pool,100,95.2,\n', undefined],
    ['with little room for metadata', '  a,docker-pool,,100,5.2,97.5\n  a,root,,80,,\n', /metadata is 97 %/],
    ['with room', '  a,pool,,100,5.20,10.1\n  a,root,pool,200,9.1,\n', undefined],
  ])('warns only if an LVM thin pool can run out of space: a pool %s', async (_, volumes, message) => {
    const [, , warned] = await found(
      diskSpace('prepare', dockerRuntime),
      host(50 * GIB).answer(/^lvs /, volumes),
    );
    if (message === undefined) expect(warned).toBeUndefined();
    else expect(warned?.message).toMatch(message);
  });

  it.each([
    [5 * GIB, 0, ['ok', 'ok']],
    [2 * GIB, 0, ['ok', 'warning']],
    [1.5 * GIB, 2 * GIB, ['fatal', 'warning']],
    [GIB / 2, 0, ['warning', 'fatal']],
  ])(
    'requires space for a snapshot and for images before an upgrade: %i free, %i in etcd',
    async (free, size, expected) => {
      const one = host(free, 10 * GIB);
      const stat = one.stat.bind(one);
      one.stat = path =>
        path.endsWith('/snap/db') ? Promise.resolve({ kind: 'file', size, mode: 0o600 }) : stat(path);
      expect(await levels(upgradeSpace(dockerRuntime), one)).toEqual(expected);
    },
  );

  it('requires no space for etcd when a host is only prepared', async () => {
    expect(
      (await found(diskSpace('prepare', dockerRuntime), host(50 * GIB))).map(one => one.message).join(),
    ).not.toContain('etcd');
  });

  it('warns if df fails', async () => {
    const one = host(1).answer(/^df /, { code: 1 });
    expect(await levels(diskSpace('prepare', dockerRuntime), one)).toEqual(['warning', 'warning']);
  });
});

describe('disk-latency', () => {
  const host = (answer: Parameters<FakeHost['answer']>[1]) =>
    new FakeHost({ '/var/lib/rpm/x': '' })
      .answer(/^findmnt /, 'xfs / rw\n')
      .answer(/^sh -c [\s\S]* \/var\/lib \d+$/, answer);
  /** A line of dd for each write; the first `slow` ones are slow. */
  const dd =
    (slow: number, line: (seconds: string) => string) =>
    ({ args }: Command) =>
      Array.from({ length: Number(args.at(-1)) }, (_, at) => line(at < slow ? '0.0253127' : '0.00103')).join(
        '\n',
      );
  const el7 = (seconds: string) => `8192 bytes (8.2 kB) copied, ${seconds} s, 5.1 MB/s`;
  const later = (seconds: string) => `8192 bytes (8.2 kB, 8.0 KiB) copied, ${seconds} s, 5.1 MB/s`;

  it.each([
    ['quick', host(dd(1, el7)), 'ok'],
    ['slow', host(dd(2, el7)), 'warning'],
    ['quick, by a later dd', host(dd(0, later)), 'ok'],
    ['slow, by a later dd', host(dd(50, later)), 'warning'],
    ['very quick', host(dd(0, () => el7('9.9e-05'))), 'ok'],
  ])('%s', async (_, one, level) => {
    expect(await levels(latency, one)).toEqual([level]);
  });

  it('accepts a slower disk with a longer heartbeat, as doctor does', async () => {
    const patient = diskLatency({ heartbeatMs: 300, electionMs: 3000 });
    expect(await levels(patient, host(dd(50, el7)))).toEqual(['ok']);
  });

  it.each([
    ['0.0253', '10 of 10'],
    ['1.5', '99 of 100'],
  ])('with %s s for each write, decides by %s', async (seconds, count) => {
    expect((await found(latency, host(dd(0, () => el7(seconds)))))[0]?.message).toContain(`${count} synced`);
  });

  it('reports the measured latency', async () => {
    expect((await found(latency, host(dd(2, el7))))[0]?.message).toContain(
      'took 25.3 ms or less, half of them 1.0 ms',
    );
  });

  it.each(['etcd-init', 'etcd-cluster'])('is not measured if etcd is on the host: %s', async name => {
    const one = new FakeHost({ [`/etc/kubernetes/manifests/${name}.yaml`]: 'kind: Pod\n' });
    expect((await found(latency, one))[0]).toMatchObject({
      level: 'ok',
      message: expect.stringContaining('not measured') as string,
    });
    expect(one.calls.filter(({ kind }) => kind === 'query')).toEqual([]);
  });

  it('is fatal if the test write fails, times out or is incomplete', async () => {
    const readOnly = host({ code: 1, stderr: 'mktemp: failed to create file: Read-only file system\n' });
    expect((await found(latency, readOnly))[0]?.message).toContain('Read-only file system');
    expect(await levels(latency, host({ code: 124 }))).toEqual(['fatal']);
    expect(await levels(latency, host({ code: 0, stdout: el7('0.1') }))).toEqual(['fatal']);
  });

  it.each([
    // The number depends on this machine's disk.
    ['unlimited', /^(?:10 of 10|99 of 100) synced writes/],
    ['32', /^a synced write below \/var\/lib failed: dd: .*File too large$/],
  ])('runs its script, with a limit of %s blocks for the file', async (blocks, message) => {
    const one = host(async ({ args: [, script = '', , , writes = ''] }) => {
      const words = [
        '-c',
        `trap '' XFSZ; ulimit -f ${blocks}; ${script}`,
        'sh',
        temporaryDirectory(),
        writes,
      ];
      const { exitCode, stdout, stderr } = await execa('sh', words, { env: { LC_ALL: 'C' }, reject: false });
      return { code: exitCode, stdout, stderr };
    });
    expect((await found(latency, one))[0]?.message).toMatch(message);
  });
});

it('warns of a file system for logs that is nearly full', async () => {
  const host = new FakeHost({ '/var/log/messages': '' })
    .answer(/^(docker|systemctl|lvs) /, { code: 127 })
    .answer(
      /^df /,
      ({ args }) => `Size\n${64 * GIB} ${args.at(-1) === '/var/log' ? GIB / 4 : 32 * GIB} 0 0 /x\n`,
    );
  const problems = (await found(diskSpace('install', dockerRuntime), host)).filter(
    ({ level }) => level !== 'ok',
  );
  expect(problems.map(({ message }) => message)).toEqual([expect.stringContaining('for /var/log')]);
});
