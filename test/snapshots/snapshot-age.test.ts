import { beforeAll, expect, it } from 'vitest';
import type { Cluster } from '../../source/cluster/cluster';
import { recordOf } from '../../source/cluster/record/record';
import { ageFindings } from '../../source/commands/readd/check';
import { restoreSecrets } from '../../source/steps/restore/secrets';
import { ageNotes } from '../../source/snapshots/snapshot-age';
import { APISERVER_MANIFEST, CLUSTER_CA, RESTORE } from '../../source/hosts/paths';
import { keyOf } from '../../source/kubernetes/masters/files';
import { perform } from '../support/apply';
import { planOf } from '../steps/node/el7';
import type { Installed } from '../commands/readd/installed';
import { openedWith, stored } from '../commands/restore/stored-secret';
import { certified } from '../commands/certs/certified';
import { RenewHost } from '../commands/certs/renew-host';
import { restoreWork } from '../commands/readd/recovery';
import { podText } from '../support/pod-text';

let present: Installed;
let earlier: Installed;

beforeAll(async () => {
  present = await certified({ age: 10 });
  earlier = await certified({ age: 20 });
}, 600_000);

function running(files: Installed): RenewHost {
  return new RenewHost(files).put(APISERVER_MANIFEST, podText({ image: 'r:5000/kube-apiserver:v1.20.2' }));
}

/** A host whose snapshot has that version and the CA of `saved`. */
function withSnapshot(version: string, saved = present, files = present): RenewHost {
  const ca = Buffer.from(saved.secrets.get('master1')?.get(keyOf(CLUSTER_CA.certPath)) ?? '');
  const maps = openedWith({
    '/registry/configmaps/kube-system/kubeadm-config': stored({
      ClusterConfiguration: `kind: ClusterConfiguration\nkubernetesVersion: v${version}\n`,
    }),
    '/registry/configmaps/kube-public/cluster-info': stored({
      kubeconfig: `clusters:\n- cluster:\n    certificate-authority-data: ${ca.toString('base64')}\n    server: a\n`,
    }),
  });
  return running(files).answer(/^sh -c [^]*# Starts etcd with a copy/, ({ args }) =>
    args.some(word => word.startsWith('/registry/configmaps/')) ? maps : openedWith({}),
  );
}

async function workOn(host: RenewHost, record?: Cluster) {
  const sources = [{ id: '/a.db', revision: 1, time: '', bytes: 1, loss: '' }];
  return restoreWork(host, record ?? (await recordOf(host)), sources, '/a.db');
}

async function notesFor(...snapshot: Parameters<typeof withSnapshot>): Promise<string> {
  const { notes = [] } = await workOn(withSnapshot(...snapshot));
  return notes.join('\n');
}

it.each([
  ['1.19.4', /^The snapshot is from Kubernetes 1\.19\.4.*`kube-el7-install upgrade 1\.20\.2`/],
  ['1.18.9', /^The snapshot is from Kubernetes 1\.18\.9.*cannot bring them to 1\.20\.2/],
  ['1.21.5', /^The snapshot is from Kubernetes 1\.21\.5, but this host's files start 1\.20\.2/],
])('the plan of a restore on 1.20.2 begins with a warning about a snapshot of %s', async (version, note) => {
  expect(await notesFor(version)).toMatch(note);
});

it('the plan says whether the snapshot or the files of this host have a replaced CA', async () => {
  expect(await notesFor('1.20.2', earlier)).toMatch(/^The snapshot has an earlier CA.*restart all pods/);
  expect(await notesFor('1.20.2', present, earlier)).toMatch(/^This host's files have an earlier CA/);
});

it('the checks have the same warning, to be confirmed, unless the run is unattended', async () => {
  const sources = [{ id: '/a.db', revision: 1, time: '', loss: '' }];
  const found = (version: string, yes = false) =>
    ageFindings(withSnapshot(version), { sources }, { acceptDataLoss: true, yes });
  expect(await found('1.19.4')).toMatchObject([
    { confirm: true, message: expect.stringContaining('from Kubernetes 1.19.4') as unknown },
  ]);
  expect([await found('1.20.2'), await found('1.19.4', true)]).toEqual([[], []]);
});

it('the plan has no such warning if the version and the CA are the same', async () => {
  expect(await notesFor('1.20.2')).not.toMatch(/is from Kubernetes|earlier CA/);
});

it.each([
  ['1.20.2', true],
  ['1.21.0', false],
])('a master on 1.20.2 forgets that the upgrade to %s was reverted: %s', async (version, forgets) => {
  const host = running(present);
  host.secrets.get('master1')?.set('taken-back', version);
  const attempt = { id: '20261125T181553Z', source: '/a.db', revision: 1, known: 1, own: '' };
  const changes = JSON.stringify(await planOf(restoreSecrets(await recordOf(host), attempt), host));
  expect(changes.includes('taken-back')).toBe(forgets);
});

it('a single master is only told to run the upgrade again', async () => {
  const host = withSnapshot('1.19.4');
  const record = await recordOf(host);
  const [single] = await ageNotes(host, { ...record, masters: [record.here] }, '/a.db');
  expect(single).toMatch(/upgrade 1\.20\.2`\.$/);
});

it('a continued restore still has the instructions for the version, the CA and removed masters', async () => {
  const removed = { '/registry/secrets/kube-system/kube-el7-install-master-master4': stored({}) };
  const host = withSnapshot('1.19.4', earlier)
    .answer(/^sh -c [^]* \/registry\/secrets\/kube-system\//, openedWith(removed))
    .answer(/^docker ps /, '')
    .respond(/:238[01]\//, { error: 'connect ECONNREFUSED' });
  const begin = async () => {
    const step = (await workOn(host)).stages
      .flatMap(({ steps }) => steps)
      .find(({ id }) => id === 'restore-begin');
    return step?.plan(await step.probe(host)) ?? [];
  };
  for (const change of await begin()) if (change.kind === 'write') await perform(change, host);
  expect([host.text(RESTORE), await begin()]).toEqual([expect.stringContaining('/a.db'), []]);
  const summary = await (await workOn(host)).summarize?.(host);
  expect(summary?.notes.join(' ')).toMatch(/upgrade 1\.20\.2.*restart all pods.*masters remove master4/);
});

it("a vendor's suffix in the tag of the apiserver is not another version", async () => {
  const host = withSnapshot('1.20.2-x').put(
    APISERVER_MANIFEST,
    podText({ image: 'r:5000/kube-apiserver:v1.20.2-x' }),
  );
  expect(await ageNotes(host, await recordOf(host), '/a.db')).toEqual([]);
});

it.each([
  ['load-balancer', 1, true],
  ['load-balancer', 0, false],
  ['keepalived', 1, false],
] as const)('with %s and %i lost masters, a note is about its targets: %s', async (mode, lost, says) => {
  const host = withSnapshot('1.20.2');
  const record = await recordOf(host);
  const vip = { endpoint: 'api.lab', addresses: [], mode, routerId: 1, vrrpVersion: 3 } as const;
  const settings = { ...record.settings, vip, others: record.settings.others.slice(0, lost) };
  const work = await workOn(host, { ...record, settings });
  const all = [work.notes, (await work.summarize?.(host))?.notes];
  const note = /load balancer's targets now/;
  expect(all.map(notes => note.test(String(notes)))).toEqual([says, says]);
});
