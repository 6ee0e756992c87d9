import { describe, expect, it } from 'vitest';
import { packages } from '../../source/preflight/packages';
import { parseTransaction } from '../../source/packages/transaction';
import { DNF, WANTED, yumResolves, yumTable } from '../support/yum';
import { settingsWith } from '../steps/node/el7';
import { asking, found } from '../preflight/found';

/** EL7's own docker on 80 columns: its version leaves too little room for the word "Repository", so yum breaks the heading, too. */
const BROKEN = `Dependencies Resolved

================================================================================
 Package                Arch   Version                            Repository
                                                                           Size
================================================================================
Installing:
 docker                 x86_64 2:1.13.1-210.git7d71120.el7.centos extras   17 M
Installing for dependencies:
 container-storage-setup
                        noarch 0.11.0-2.git5eaf76c.el7            extras   35 k

Transaction Summary
================================================================================
`;

it("reads yum's table where its heading takes two lines", () => {
  expect(parseTransaction(BROKEN).packages?.map(({ full, along }) => [full, along])).toEqual([
    ['docker-1.13.1-210.git7d71120.el7.centos.x86_64', false],
    ['container-storage-setup-0.11.0-2.git5eaf76c.el7.noarch', true],
  ]);
});

it('refuses if another package owns the programs, which yum notices only after the download', async () => {
  const owned = 'file /usr/bin/kubelet is not owned by any package\nkubernetes-client\n';
  const host = asking({ first: {} }).answer(/^rpm -qf /, { code: 2, stdout: owned });
  const [finding] = await found(packages(await settingsWith()), host);
  expect(finding).toMatchObject({ level: 'fatal', fix: 'Remove it: `yum remove kubernetes-client`' });
});

it('refuses old CNI plugins if the kernel runs without IPv6', async () => {
  const host = asking({
    first: { code: 1, stdout: yumResolves(WANTED.map(name => name.replace('0.*', '0.6.0'))) },
  });
  const settings = await settingsWith();
  expect((await found(packages(settings), host)).map(({ level }) => level)).toEqual(['ok']);
  host.put('/sys/module/ipv6/parameters/disable', '1\n');
  const [, finding] = await found(packages(settings), host);
  expect(finding?.message).toContain('kubernetes-cni 0.6.0 then starts no pod');
});

it('warns about nightly yum-cron updates that would restart docker', async () => {
  const host = asking({ first: { code: 1, stdout: yumResolves(WANTED) } });
  host.answer(/--property=Requires,BindsTo/);
  host.put('/etc/yum/yum-cron.conf', 'update_cmd = default\napply_updates = yes\n');
  const levels = async () => (await found(packages(await settingsWith()), host)).map(({ level }) => level);
  expect(await levels()).toEqual(['ok']);
  host.unit('yum-cron.service', 'active', 'enabled');
  expect(await levels()).toEqual(['ok', 'warning']);
  for (const [path, text] of [
    ['/etc/yum.conf', '[main]\nexclude=kernel* docker*\n'],
    ['/etc/yum/yum-cron.conf', 'apply_updates = yes\n[base]\nexclude = docker*\n'],
    ['/etc/yum/pluginconf.d/versionlock.list', '2:docker-1.13.1-209.git7d71120.el7_9.*\n'],
  ] as const) {
    const before = (await host.read(path))?.toString() ?? '';
    host.put(path, text.replace(/^(?=.*docker)/m, '#'));
    expect(await levels()).toEqual(['ok', 'warning']);
    host.put(path, text);
    expect(await levels()).toEqual(['ok']);
    host.put(path, before);
  }
});

it('warns about hourly updates of containerd if docker stops with it', async () => {
  const host = asking({ first: { code: 1, stdout: yumResolves(WANTED) } })
    .put('/etc/yum/yum-cron-hourly.conf', 'apply_updates = yes\n')
    .put('/etc/yum.conf', '[main]\nexclude=docker*\n')
    .unit('yum-cron.service', 'active', 'enabled')
    .answer(/--property=Requires,BindsTo docker$/, 'BindsTo=containerd.service\n');
  const [, finding] = await found(packages(await settingsWith()), host);
  expect(finding?.fix).toContain('(exclude=docker* containerd*)');
});

it.each([
  ['1.23.17', undefined, ['ok', 'warning']],
  ['1.20.2', undefined, ['ok']],
  ['1.19.16', undefined, ['ok']],
  ['1.23.17', 'http://10.0.0.5/el7', ['ok', 'warning']],
])('warns if yum update would upgrade to kubelet %s; YUM_REPOSITORY is %s', async (...row) => {
  const [version, yumRepository, expected] = row;
  const list = `Available Packages\nkubelet.x86_64    1.20.2-0    site\nkubelet.x86_64    ${version}-0    site\n`;
  const host = asking({ first: { code: 1, stdout: yumResolves(WANTED) }, list });
  const findings = await found(
    packages(await settingsWith(yumRepository === undefined ? {} : { yumRepository, yumUnsigned: true })),
    host,
  );
  expect(findings.map(one => one.level)).toEqual(expected);
});

it('accepts a repository that excludes the Kubernetes packages', async () => {
  const first = { code: 1, stdout: yumResolves(WANTED) };
  const none = WANTED.slice(2).map(name => `No package ${name} available.\n`);
  const withExcludes = { code: 1, stdout: none.join('') + yumResolves(WANTED.slice(0, 2)) };
  const findings = await found(packages(await settingsWith()), asking({ first, withExcludes }));
  expect(findings.map(one => one.level)).toEqual(['ok']);
});

describe('parseTransaction', () => {
  it('parses wrapped rows, epochs and sizes without a unit', () => {
    const { packages: rows } = parseTransaction(
      yumTable({ 'Updating for dependencies': [['libnetfilter_cthelper-devel', '1.0.0', 'base']] }),
    );
    expect(rows).toEqual([
      {
        name: 'libnetfilter_cthelper-devel',
        version: '1.0.0',
        full: 'libnetfilter_cthelper-devel-1.0.0-0.el7.x86_64',
        repository: 'base',
        does: 'update',
        along: true,
      },
    ]);
    expect(parseTransaction(DNF.replace('5.5 k', '320  ')).packages).toHaveLength(7);
  });

  it('returns no packages if there is no transaction', () => {
    expect(parseTransaction('Nothing to do\n').packages).toBeUndefined();
  });
});
