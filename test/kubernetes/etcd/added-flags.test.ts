import { expect, it } from 'vitest';
import { flagsIn, withAddedFlags, withFlag } from '../../../source/formats/static-pod';
import { etcdFlagsIn, unsharedIn } from '../../../source/kubernetes/etcd/added-flags';
import { etcdManifests, withEtcdSettings } from '../../../source/kubernetes/etcd/manifests';
import { MASTERS } from '../../fakes/etcd';
import { settings } from '../../inputs/load-settings';

const given = await settings({});
const generated = (index: number): string => etcdManifests(given, MASTERS, index).cluster;
const metrics = (address: string): string =>
  `http://127.0.0.1:2381,https://${address}:2381,http://${address}:2382`;
const added = (...flags: readonly string[]): string => withAddedFlags(generated(0), flags, 'after', 'name');

it("a new and a replaced member get an operator's flags, with their own address", () => {
  const changed = withFlag(added('--cipher-suites=a,b'), 'snapshot-count', '5000');
  const etcdFlags = etcdFlagsIn(withFlag(changed, 'listen-metrics-urls', metrics('10.0.0.1')));
  const { init = '', cluster } = etcdManifests({ ...given, etcdFlags }, MASTERS, 2);
  for (const manifest of [init, cluster]) {
    expect(Object.fromEntries(flagsIn(manifest))).toMatchObject({
      'cipher-suites': 'a,b',
      'snapshot-count': '5000',
      'listen-metrics-urls': metrics('10.0.0.3'),
      name: 'master3',
    });
  }
  for (const stored of [generated(2), cluster])
    expect(withEtcdSettings(stored, { ...given, etcdFlags })).toBe(cluster);
});

it('a stored manifest loses the flags that an operator has taken back', () => {
  const stored = withFlag(added('--debug=true'), 'snapshot-count', '5000');
  expect(withEtcdSettings(stored, given)).toBe(generated(0));
});

it.each([
  ['as generated', generated(0)],
  ['that once restored a quorum', added('--force-new-cluster')],
  [
    'without the port that the installer reads',
    withFlag(generated(0), 'listen-metrics-urls', 'http://0.0.0.0:2381'),
  ],
])('a manifest %s has no flags for other members', (_, manifest) => {
  expect([etcdFlagsIn(manifest), unsharedIn(manifest)]).toEqual([undefined, []]);
});

it('a path of this host and a variable cannot be shared', () => {
  const manifest = added('--wal-dir=/mnt/fast').replace(/name: no_proxy/i, 'name: ETCD_MAX_WALS');
  expect([etcdFlagsIn(manifest), unsharedIn(manifest)]).toEqual([undefined, ['--wal-dir', 'ETCD_MAX_WALS']]);
});
