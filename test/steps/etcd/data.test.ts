import { beforeAll, describe, expect, it } from 'vitest';
import { etcd as check } from '../../../source/preflight/etcd';
import { etcd } from '../../../source/steps/etcd/first-member';
import { etcdCreate } from '../../../source/steps/etcd/create';
import { verifyEtcd } from '../../../source/steps/verify/verify-etcd';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { EtcdHost, MASTERS } from '../../commands/install/etcd-host';

const [MASTER] = MASTERS;
const MEMBER = '/var/lib/etcd/member';
const INIT = '/etc/kubernetes/manifests/etcd-init.yaml';
const APISERVER = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const RECORD = '/var/lib/kube-el7-install/etcd-cluster-id';
const JOIN = '/var/lib/kube-el7-install/join-worker';

let settings: Settings;

beforeAll(async () => {
  settings = await settingsOf({});
});

interface Contents {
  /** The objects that are in etcd, by the beginnings of their keys; nothing answers where absent. */
  readonly objects?: readonly string[];
  readonly id?: string;
  readonly recorded?: string;
  /** An empty directory that is there although nothing answers, as the mount point of a missing disk. */
  readonly mountPoint?: string;
}

/** A single master whose installation has come to its end, as it is after a boot. */
async function finished({ objects, id = 'c1', recorded, mountPoint }: Contents): Promise<EtcdHost> {
  const host = new EtcdHost();
  host
    .answer(/^docker info /, '{"CgroupDriver":"systemd"}')
    .answer(/^systemctl /)
    .answer('hostname', 'master1\n');
  host.answer(/^ip /, '2: eth0    inet 10.0.0.1/24 brd 10.0.0.255\n').answer(/^getent /, { code: 2 });
  host.put('/var/lib/kubelet/config.yaml', 'kind: KubeletConfiguration\n').put(JOIN, 'kubeadm join\n');
  if (recorded !== undefined) host.put(RECORD, `${recorded}\n`);
  await host.makeDirectory('/var/lib/etcd', 0o700);
  if (mountPoint !== undefined) await host.makeDirectory(mountPoint, 0o700);
  if (objects === undefined) host.pods.delete('master1');
  else await host.makeDirectory(MEMBER, 0o700);
  host.heads.set('master1', { 'x-etcd-cluster-id': id });
  return host.respond(/\/v3\/kv\/range$/, ({ body = '' }) => {
    const { key } = JSON.parse(body) as { readonly key: string };
    const asked = Buffer.from(key, 'base64').toString();
    const count = (objects ?? []).filter(one => one.startsWith(asked)).length;
    return {
      status: 200,
      headers: {},
      roundTripMs: 1,
      body: `{"header":{}${count > 0 ? `,"count":"${count}"` : ''}}`,
    };
  });
}

const OBJECTS = [
  '/registry/configmaps/kube-system/kubeadm-config',
  '/registry/clusterrolebindings/kubeadm:node-proxier',
  '/registry/daemonsets/kube-system/kube-proxy',
];

async function planned(host: EtcdHost): Promise<readonly string[]> {
  const step = etcd(settings, MASTER);
  return step
    .plan(await step.probe(host))
    .map(change => ('path' in change ? `${change.kind} ${change.path}` : change.kind));
}

describe('an installed master', () => {
  it.each<readonly [string, Contents, string, RegExp]>([
    ['whose disk did not come up', {}, 'etcd-data-missing', /is the disk of .* mounted.*reset/s],
    ['whose disk belongs on member', { mountPoint: MEMBER }, 'etcd-data-missing', /mounted/],
    ['whose log has its own disk', { mountPoint: `${MEMBER}/wal` }, 'etcd-data-missing', /mounted/],
    [
      'whose etcd was started empty',
      { objects: [] },
      'etcd-empty',
      /systemctl stop kubelet.*--snapshot FILE/s,
    ],
    [
      'that has the disk of another cluster',
      { objects: OBJECTS, id: 'ff', recorded: 'c1' },
      'etcd-other-data',
      /restored etcd/,
    ],
    [
      'whose etcd was started empty after it was recorded',
      { objects: [], id: 'ff', recorded: 'c1' },
      'etcd-other-data',
      /mounted/,
    ],
  ])('%s: etcd is not started, and a fix is suggested', async (_, contents, code, hint) => {
    const host = await finished(contents);
    await expect(planned(host)).rejects.toMatchObject({
      report: { code, hint: expect.stringMatching(hint) as string },
    });
    const findings = await check(settings).run(host);
    expect(findings).toMatchObject([{ level: 'fatal', fix: expect.stringMatching(hint) as string }]);
    expect(host.changes.filter(({ what }) => !what.startsWith('/var/lib/etcd'))).toEqual([]);
  });

  it('whose /var is not mounted is refused too, although it has no records', async () => {
    const host = await finished({});
    host.drop(JOIN).put(APISERVER, 'kind: Pod\n');
    await expect(planned(host)).rejects.toMatchObject({ report: { code: 'etcd-data-missing' } });
  });

  it('keeps its etcd data directory even if objects were deleted from it', async () => {
    const host = await finished({ objects: OBJECTS.slice(1) });
    expect((await planned(host)).filter(one => one.startsWith('directory'))).toEqual([]);
  });

  it('gets no new data directory if the disk disappears while etcd runs', async () => {
    const host = await finished({ objects: OBJECTS });
    host.drop(MEMBER);
    expect(await planned(host)).not.toContain(`directory ${MEMBER}`);
  });

  it('is accepted if the id of its etcd cluster is the recorded one', async () => {
    const host = await finished({ objects: OBJECTS, recorded: 'c1' });
    await expect(planned(host)).resolves.toBeDefined();
  });
});

it("etcd's data is created only on a host without traces of an installation", async () => {
  const create = etcdCreate(settings, MASTER);
  const begins = async (host: FakeHost): Promise<boolean> =>
    create.plan(await create.probe(host)).some(({ kind }) => kind === 'run');
  const host = new FakeHost();
  expect(await begins(host)).toBe(true);
  for (const path of [`${MEMBER}/wal/0.wal`, INIT, APISERVER, JOIN]) {
    host.put(path, 'kind: Pod');
    expect([path, await begins(host)]).toEqual([path, false]);
    host.drop(path);
  }
});

it("etcd's cluster id is recorded once etcd is verified", async () => {
  const host = await finished({ objects: OBJECTS });
  const verify = verifyEtcd(settings, MASTER, []);
  await apply([verify], host);
  expect(host.text(RECORD)).toBe('c1\n');
  expect(await apply([verify], host)).toEqual([]);
});
