import { afterEach, expect, it, vi } from 'vitest';
import { parseArguments } from '../../source/commands/parse';
import { readSchedule } from '../../source/snapshots/schedule';
import { placeProblems } from '../../source/commands/snapshot/options';
import { scheduleFiles } from '../../source/steps/etcd/schedule';
import { settings } from '../inputs/load-settings';
import { FakeHost } from '../support/fake-host';

afterEach(() => vi.unstubAllEnvs());

it.each([
  [['Plan', '--OUTPUT', 'JSON', '–platform', 'AWS'], { command: 'plan', output: 'json', platform: 'aws' }],
  [['--yes=True', '--kube_version', 'v1.21.14'], { yes: true, answers: { KUBE_VERSION: '1.21.14' } }],
  [['--yes=false'], { yes: false, output: 'screens' }],
  [['upgrade', '1.21.14-0'], { words: ['1.21.14'] }],
  [['upgrade', 'Kubernetes', 'v1.21.14'], { words: ['1.21.14'] }],
  [
    ['rpms', 'build', 'a', '~/b c', '--kube-version=v1.21.14'],
    { words: ['a', '/home/op/b c'], answers: { KUBE_VERSION: '1.21.14' } },
  ],
  [
    ['masters', 'add', 'a,B;', 'c[1-2]', '--vip', 'https://vip:6443'],
    { words: ['a', 'b', 'c1', 'c2'], answers: { vip: 'vip' } },
  ],
  [['readd-member', ','], { words: [','] }],
  [['runtime', 'migrate', 'Containerd'], { words: ['containerd'] }],
  [['certs', 'renew', 'a,', 'b'], { words: ['a', 'b'] }],
  [
    ['images', 'mirror', '--from', 'HTTP://a.example/v2/', '--to', 'b.example/'],
    { from: 'http://a.example', to: 'b.example' },
  ],
  [
    ['snapshot', 'schedule', '--every', 'Daily', '--keep', ' 7', '--keep-days', '2w'],
    { every: '24h', keep: '7', keepDays: '14' },
  ],
  [
    ['snapshot', 'schedule', '--every', '360 min', '--copy-to', 'ssh://root@nas/etcd'],
    { every: '6h', copyTo: 'root@nas:/etcd' },
  ],
  [['replay', 'f', '--speed', '0,5x'], { speed: 0.5 }],
  [['doctor', '--metrics=~/node exporter/k.prom'], { metrics: '/home/op/node exporter/k.prom' }],
  [['--masters', 'a', 'b', 'c', 'plan'], { command: 'plan', answers: { masters: 'a b c' } }],
  [['images', 'save', '--masters', 'a', 'b'], { words: ['b'], answers: { masters: 'a' } }],
])('%j is read as it is meant', (argv, meant) => {
  vi.stubEnv('HOME', '/home/op');
  expect(parseArguments(argv, { terminal: true })).toMatchObject({ arguments: meant });
});

it('a directory with a blank is one value in the unit of the schedule, and is read back', async () => {
  const schedule = { hours: 24, keep: 7, copyTo: '/mnt/etcd backups' };
  const here = { hostname: 'master1', address: '10.0.0.1' };
  const files = scheduleFiles({ here, masters: [here], settings: await settings({}) }, schedule);
  const host = new FakeHost(Object.fromEntries(files.map(({ path, content }) => [path, content])));
  expect(placeProblems(schedule)).toEqual([]);
  expect(files.map(({ content }) => content).join()).toContain('\nEnvironment="COPY_TO=/mnt/etcd backups"\n');
  expect(await readSchedule(host)).toEqual(schedule);
});

it.each(['"', '%', '\n', '\\'])(
  'a directory with %j, which systemd would change, is refused for that',
  sign => {
    expect(placeProblems({ copyTo: `/a${sign}b` })[0]?.wrong).toContain(`has the character ${sign},`);
  },
);
