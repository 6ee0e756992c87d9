import { describe, expect, it } from 'vitest';
import { stages } from '../../../source/commands/install';
import { restore } from '../../../source/commands/restore';
import { withBareSnapshots } from '../../../source/commands/restore/bare/recipe';
import { restoreRecipe } from '../../../source/commands/restore/recipe';
import { Schedule } from '../../../source/engine/schedule';
import { CLUSTER_CA, ETCD_MEMBER, KUBEADM_CONFIG } from '../../../source/hosts/paths';
import { NO_INPUTS } from '../../../source/inputs/load';
import { keyOf } from '../../../source/kubernetes/masters/files';
import { RESTORED_MARKER } from '../../../source/snapshots/attempt';
import { BARE_RESTORE, bareRestoreText } from '../../../source/snapshots/bare';
import { answer } from '../../support/http-answer';
import {
  BARE,
  blankHost,
  kubeadmMap,
  OURS,
  REGISTRY,
  savedNode,
  savedPod,
  snapshotOf,
  USUAL,
} from './bare-snapshot';
import { stored } from './stored-secret';
import { SUMS } from './three';

const recipe = withBareSnapshots(restoreRecipe, stages);
const ARGS = { command: 'snapshot restore', snapshot: BARE, bareSnapshot: true, yes: true };
const ID = '20261125T181553Z';

const loaded = (host, text = '') =>
  recipe.settings(host, ARGS, { ...NO_INPUTS, file: { label: 'variables', text } });

async function settingsOf(host, text = '') {
  const { settings, problems } = await loaded(host, text);
  expect(problems).toBeUndefined();
  return settings;
}

async function workOn(host, flags = { acceptDataLoss: true }) {
  return recipe.work(await settingsOf(host), host, { ...ARGS, ...flags });
}

/** A host on which the restore of that snapshot has put etcd's data in place. */
const interrupted = (source: string) =>
  blankHost(USUAL)
    .put(BARE_RESTORE, bareRestoreText({ id: ID, source }))
    .put(KUBEADM_CONFIG, '')
    .put(`${ETCD_MEMBER}/${RESTORED_MARKER}`, ID);

describe('`snapshot restore` decides on new CAs', () => {
  const started = host =>
    restore({ words: [BARE] }, { root: true, workingDirectory: '/' }, { start: args => args }, host);
  const storing = (key: string) => ({
    '/registry/secrets/kube-system/kube-el7-install-master-master1': stored({
      [keyOf(CLUSTER_CA.keyPath)]: key,
    }),
  });
  const CLEAR = storing('-----BEGIN RSA PRIVATE KEY-----');

  it.each([
    ['without stored files', () => blankHost(USUAL), true],
    ['whose keys were sealed later', () => blankHost(USUAL, CLEAR, storing('Salted__')), true],
    ['to continue its restore', () => interrupted(BARE), true],
    ['with keys in the clear', () => blankHost(USUAL, CLEAR), undefined],
    ['with a .tar file', () => blankHost(USUAL).put('/root/etcd.tar', ''), undefined],
  ])('for a snapshot %s', async (_, host, isBare) => {
    expect((await started(host())).bareSnapshot).toBe(isBare);
  });

  it('and refuses a file that is no database', async () => {
    await expect(started(blankHost().put(BARE, Buffer.alloc(9000, 7)))).rejects.toThrow(/cannot be used/);
  });
});

describe('the settings', () => {
  it("are the snapshot's, without a variables file", async () => {
    const settings = await settingsOf(blankHost(USUAL));
    expect(settings).toMatchObject({
      ...{ kubeVersion: '1.20.2', clusterDomain: 'site.local', clusterDns: '10.112.0.10', tiller: false },
      ...{ podSubnet: '10.250.0.0/16', serviceSubnet: '10.112.0.0/16', registry: { address: REGISTRY } },
      images: { etcd: `${REGISTRY}/etcd:3.4.13-0` },
    });
    expect(settings.values).toContainEqual({ name: 'KUBE_VERSION', value: '1.20.2', source: 'the snapshot' });
  });

  it('take another registry from the operator, but not another version or network', async () => {
    const text = 'KUBE_VERSION=1.31.14\nPOD_SUBNET=10.244.0.0/16\nDOCKER_REGISTRY=10.0.0.6:5000\n';
    expect(await settingsOf(blankHost(USUAL), text)).toMatchObject({
      ...{ kubeVersion: '1.20.2', podSubnet: '10.250.0.0/16' },
      images: { etcd: expect.stringContaining('10.0.0.6:5000/etcd') },
    });
  });

  it.each([
    ['keepalived', OURS, savedPod('keepalived-master1', 'keepalived', 'keepalived:2.2.7')],
    ['load-balancer', OURS, {}],
    [undefined, '', {}],
  ])('keep the endpoint with %s', async (mode, maker, pods) => {
    const host = blankHost(USUAL, kubeadmMap(`${maker}\ncontrolPlaneEndpoint: 10.0.0.100:6443`), pods);
    const { vip } = await settingsOf(host);
    expect([vip?.mode, vip?.endpoint]).toEqual([mode, mode && '10.0.0.100']);
  });

  it('keep the extra flags and names, also from the list of v1beta4, unless the operator gives others', async () => {
    const map = OURS.replace(
      /\]\}$/,
      ', localhost, 127.0.0.1, k8s.example], extraArgs: [{name: v, value: "2"}]}',
    );
    const host = blankHost(USUAL, kubeadmMap(map));
    expect((await settingsOf(host)).extras).toMatchObject({
      apiServer: { args: [{ name: 'v', value: '2' }] },
      certSans: ['k8s.example'],
    });
    expect((await settingsOf(host, 'APISERVER_EXTRA_ARGS=none')).extras.apiServer).toEqual({ args: [] });
  });

  it("are refused if kubeadm's ConfigMap was deleted", async () => {
    const host = blankHost(USUAL, { '/registry/configmaps/kube-system/kubeadm-config': undefined });
    expect((await loaded(host)).problems).toMatchObject([
      { wrong: expect.stringContaining('kubeadm-config') },
    ]);
  });
});

describe('the plan', () => {
  it('needs consent to new CAs, and to the loss of each encrypted Secret', async () => {
    const host = blankHost(USUAL, { '/registry/secrets/shop/db': Buffer.from('k8s:enc:aescbc:v1:key1:x') });
    expect((await workOn(host, {})).refused).toMatchObject({
      code: 'data-loss',
      message: expect.stringMatching(/NEW CAs.*\/root\/etcd\.tar.*are deleted: secrets\/shop\/db/),
    });
  });

  it('restores and cleans etcd before the apiserver starts, and renews tokens before the add-ons are awaited', async () => {
    const schedule = new Schedule((await workOn(blankHost(USUAL))).stages);
    const order = [];
    while (!schedule.complete) {
      // The last one that may start: only dependencies give the order.
      order.push(schedule.ready.at(-1).id);
      schedule.finish(order.at(-1));
    }
    const expected = [
      ...['restore-begin', 'etcdctl', 'restore-data', 'restore-revision', 'restore-swap', 'etcd'],
      ...['restore-forget', 'kubeadm-init', 'restore-tokens', 'restore-pods', 'flannel', 'restore-finish'],
    ];
    expect(order.filter(id => expected.includes(id))).toEqual(expected);
    expect(order.filter(id => ['etcd-create', 'restore-taint'].includes(id))).toEqual([]);
  });

  it("keeps another pod network, and a master's lack of a taint", async () => {
    const host = blankHost(USUAL, {
      ...savedNode('master1', '10.0.0.1', { master: true, tainted: false }),
      '/registry/daemonsets/kube-system/kube-flannel-ds': undefined,
    });
    const titles = (await workOn(host)).stages.flatMap(({ steps }) => steps.map(({ title }) => title));
    expect(titles.filter(title => /Deploy flannel|Remove the master's taint/.test(title))).toEqual([
      expect.stringContaining('taint'),
    ]);
  });

  it("leaves an operator's network alone, even if that is a flannel", async () => {
    const host = blankHost(USUAL, {
      '/registry/configmaps/kube-system/kube-el7-install-pod-network': Buffer.alloc(1),
    });
    const ids = (await workOn(host)).stages.flatMap(({ steps }) => steps.map(({ id }) => id));
    expect(ids.filter(id => /flannel|pod-network/.test(id))).toEqual(['pod-network']);
  });

  it('says what must join again', async () => {
    const { notes } = await workOn(blankHost(USUAL, savedNode('master2', '10.0.0.2', { master: true })));
    expect(notes.join('\n')).toMatch(
      /worker1 must join again.*nodes add worker1`.*\n.*masters add master2 --ssh --vip/,
    );
  });

  it('is refused with all causes: damage, other data, and a master that still runs', async () => {
    const file = snapshotOf(USUAL, savedNode('master2', '10.0.0.2', { master: true }));
    const host = blankHost()
      .put(BARE, Buffer.concat([file, Buffer.alloc(32)]))
      .answer(SUMS, `${'c'.repeat(64)}\n${'d'.repeat(64)}`)
      .put(`${ETCD_MEMBER}/snap/db`, 'data')
      .respond('https://10.0.0.2:6443/healthz', answer('ok'));
    expect((await workOn(host)).refused.message).toMatch(/damaged.*has data of an etcd.*master2 is not lost/);
  });

  it('continues with the restored data, but not with another snapshot', async () => {
    const host = interrupted(BARE);
    const data = (await workOn(host)).stages
      .flatMap(({ steps }) => steps)
      .find(({ id }) => id === 'restore-data');
    expect(data.plan(await data.probe(host))).toEqual([]);
    expect((await workOn(interrupted('/root/other.db'))).refused.hint).toContain('restore /root/other.db');
  });
});
