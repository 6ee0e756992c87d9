import { beforeAll, expect, it } from 'vitest';
import { nextToUndo, readUndoRuns } from '../../../source/changes/undo/read';
import { undoRecipe } from '../../../source/commands/undo/recipe';
import { attemptText } from '../../../source/snapshots/attempt';
import { revertFindings } from '../../../source/commands/undo/upgrade-check';
import { readKept } from '../../../source/steps/upgrade/backup';
import type { Step } from '../../../source/engine/step';
import {
  BEFORE_UPGRADE,
  BUNDLE_REGISTRY,
  KEPT,
  KEPT_KUBEADM_CONFIG,
  KUBELET_CONFIG,
  RESTORE,
  SNAPSHOTS,
  UNDO,
} from '../../../source/hosts/paths';
import { COREDNS, KUBEADM_CONFIG_MAP, PROXY } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { TAKEN_BACK_KEY } from '../../../source/kubernetes/masters/secret';
import { given } from '../../run/ports';
import { apply, momentsOf } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { revertWork } from './revert-work';
import { backSteps, steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

const specOf = (host: UpgradeHost, path: string): unknown => {
  const { data, spec } = host.objects.get(path) as { readonly data?: object; readonly spec?: object };
  return data ?? spec;
};

/** The state before each change of these steps. */
const during = (host: UpgradeHost, all: readonly Step[]) =>
  momentsOf(
    () => host.copy(),
    before => apply(all, host, before),
  );

function expectOld(host: UpgradeHost, at: string): void {
  for (const { hostname } of MASTERS) {
    expect(host.versions(hostname), `${hostname}, ${at}`).toEqual(['1.20.2']);
    // Without it, a lost manifest would not be restored there.
    expect(host.secrets.get(hostname)?.get(TAKEN_BACK_KEY), at).toMatch(/^1\.2[01]\.1[45]$/);
  }
  expect(host.packages.get('kubeadm'), at).toBe('1.20.2');
  const before = new UpgradeHost(installed);
  for (const path of [KUBEADM_CONFIG_MAP, COREDNS, PROXY])
    expect(specOf(host, path), `${path}, ${at}`).toEqual(specOf(before, path));
}

it('an upgrade can be reverted while the new apiserver runs, but fails its requests', async () => {
  const host = new UpgradeHost(installed);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-kubeadm') + 1), host);
  host.respond(/\/api\/v1\/nodes$/, { status: 500, headers: {}, body: '', roundTripMs: 1 });
  expect(await backSteps(host)).not.toEqual([]);
});

it.each(['1.20.15', '1.21.14'])(
  'an upgrade to %s can be reverted from any point until the cluster has recorded the new version',
  async version => {
    const whole = new UpgradeHost(installed);
    const moments = await during(whole, await steps(whole, version));
    const first = moments.findIndex(({ step }) => step === 'upgrade-kubeadm');
    const last = moments.findIndex(({ step }) => step === 'upgrade-master-master1');
    expect(last - first).toBeGreaterThan(15);
    for (const { host, step } of moments.slice(first, last + 1).filter((_, at) => at % 3 === 0)) {
      await apply(await backSteps(host), host);
      expectOld(host, `from ${step}`);
      expect(await apply(await backSteps(host), host)).toEqual([]);
    }
    const [finding] = await revertFindings(whole);
    expect(finding).toMatchObject({
      level: 'fatal',
      message: expect.stringContaining('the new version is recorded') as string,
    });
  },
  600_000,
);

it.each([0o600, 0o644])("undo keeps the mode of the kubelet's configuration: %i", async mode => {
  const host = new UpgradeHost(installed).put(KUBELET_CONFIG, 'before', mode);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  await apply(await backSteps(host), host.put(KUBELET_CONFIG, 'after', mode));
  expect([host.text(KUBELET_CONFIG), (await host.stat(KUBELET_CONFIG))?.mode]).toEqual(['before', mode]);
});

it('undo keeps a copy of the later edits that it replaces, also if it is killed', async () => {
  const host = new UpgradeHost(installed).put(KUBELET_CONFIG, 'before');
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  host.put(KUBELET_CONFIG, 'maxPods: 250');
  const map = host.objects.get(KUBEADM_CONFIG_MAP) as { readonly data: object };
  host.objects.set(KUBEADM_CONFIG_MAP, { ...map, data: { ...map.data, edited: 'later' } });
  const note = `${BEFORE_UPGRADE}/upgrade.json`;
  host.put(note, (host.text(note) ?? '').replace(/"since":"[^"]+/, '"since":"2020-01-02T03:04:05.000Z'));
  const copies = `${KEPT}/20200102T030405Z-reverted-upgrade`;
  expect((await revertWork(host)).notes?.join()).toContain(copies);
  const checked = host
    .copy()
    .answer(/^(?:rpm|yum|lsattr|ip) /, '')
    .respond(/:5000\//, { error: 'ECONNREFUSED' });
  expect((await revertFindings(checked)).find(({ level }) => level === 'warning')?.message).toContain(
    '2020-01-02',
  );
  checked.answer('ip -4 -o addr show', '2: eth0    inet 10.0.0.77/24 scope global\n');
  expect(JSON.stringify(await revertFindings(checked))).toContain('does not have its address');
  const moments = await during(host, await backSteps(host));
  for (const { host: killed, at } of moments.filter(({ step }) => step.startsWith('upgrade-restore'))) {
    await apply(await backSteps(killed), killed);
    expect(killed.text(`${copies}/config.yaml`), at).toBe('maxPods: 250');
    expect(killed.text(`${copies}/objects.json`), at).toContain('"edited":"later"');
  }
  expect(host.text(KUBELET_CONFIG)).toBe('before');
}, 600_000);

it('undo says that the other hosts need the earlier bundle, only if the images come from bundles', async () => {
  const host = new UpgradeHost(installed);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  const notes = async () => (await revertWork(host)).notes?.join('\n');
  expect(await notes()).not.toContain('bundle');
  const record = host.text(KEPT_KUBEADM_CONFIG) ?? '';
  host.put(KEPT_KUBEADM_CONFIG, record.replace(/^(imageRepository:) .*/m, `$1 ${BUNDLE_REGISTRY}`));
  expect(await notes()).toContain('unpack the earlier one on all other masters and workers');
});

it('undo names the snapshot from before the upgrade, not one from a later run', async () => {
  const host = new UpgradeHost(installed);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  const saved = (await host.list(SNAPSHOTS))?.find(name => name.endsWith('-before-upgrade-1.20.15.db'));
  for (const end of ['db', 'json'])
    host.put(`${SNAPSHOTS}/29990101T000000Z-before-upgrade-1.20.15.${end}`, '');
  const { notes } = await revertWork(host);
  expect(notes?.at(-1)).toContain(`kube-el7-install snapshot restore ${String(saved)} --roll-back-data`);
});

it("undo refuses to revert etcd's data without the snapshot from before the upgrade", async () => {
  const host = new UpgradeHost(installed);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  for (const name of (await host.list(SNAPSHOTS)) ?? []) host.drop(`${SNAPSHOTS}/${name}`);
  expect(await revertFindings(host, true)).toMatchObject([
    { level: 'fatal', message: expect.stringContaining('is not in') as string },
  ]);
  // The plan says the same.
  expect(await revertWork(host, true)).toMatchObject({
    stages: [],
    notes: [expect.stringMatching(/is not in .* Run undo without/)],
  });
});

it("undo does not start the control plane while etcd's data is being reverted", async () => {
  const host = new UpgradeHost(installed);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  const attempt = { id: '20261125T181553Z', source: '/a.db', revision: 1, known: 1, own: '' };
  host.put(RESTORE, attemptText({ ...attempt, rollsBack: 'undo' }));
  expect(await revertFindings(host)).toMatchObject([
    { level: 'fatal', fix: expect.stringContaining('undo --roll-back-data') as string },
  ]);
  expect((await revertWork(host)).stages).toEqual([]);
});

it('undo continues after it is killed, and the upgrade can start again', async () => {
  const host = new UpgradeHost(installed);
  const before = (await during(host, await steps(host))).find(
    ({ step }) => step === 'upgrade-master-master3',
  );
  if (before === undefined) throw new Error('master3 was not upgraded');
  const moments = await during(before.host, await backSteps(before.host));
  for (const { host: killed, step } of moments.filter((_, at) => at % 3 === 1)) {
    await apply(await backSteps(killed), killed);
    expectOld(killed, `killed in ${step}`);
  }
  await apply(await steps(before.host), before.host);
  for (const { hostname } of MASTERS) expect(before.host.versions(hostname)).toEqual(['1.20.15']);
});

it('the pre-upgrade state is saved again if an earlier attempt had a wrong clock', async () => {
  const host = new UpgradeHost(installed);
  const moments = await during(host, await steps(host));
  const started = moments.find(({ step }) => step === 'upgrade-kubeadm')?.host;
  const note = `${BEFORE_UPGRADE}/upgrade.json`;
  started?.put(note, (started.text(note) ?? '').replace(/"since":"\d{4}/, '"since":"2600'));
  expect(await apply(await steps(started ?? host), started ?? host)).toContain('upgrade-keep');
});

it.each([
  [
    'etcd has moved on',
    /^https:.*:2379\/version$/,
    '{"etcdserver":"3.5.6","etcdcluster":"3.5.0"}',
    /format of 3\.5/,
  ],
  [
    'a kubelet is of the next minor version',
    /\/api\/v1\/nodes$/,
    '{"items":[{"metadata":{"name":"worker1"},"status":{"nodeInfo":{"kubeletVersion":"v1.21.14"}}}]}',
    /^worker1: the kubelet is newer/,
  ],
])('undo of an upgrade is refused if %s', async (_, url, body, message) => {
  const host = new UpgradeHost(installed);
  const moments = await during(host, await steps(host, '1.21.14'));
  const half = moments.find(({ step }) => step === 'upgrade-master-master3')?.host;
  if (half === undefined) throw new Error('master3 was not upgraded');
  half.respond(url, { status: 200, headers: {}, body, roundTripMs: 1 });
  const [finding] = await revertFindings(half);
  expect(finding?.level).toBe('fatal');
  expect(finding?.message).toMatch(message);
  expect(finding?.fix).toContain('kube-el7-install upgrade 1.21.14');
});

it('undo marks the run that began the upgrade as reverted, and those that continued it, but no earlier upgrade', async () => {
  const host = new UpgradeHost(installed);
  const moments = await during(host, await steps(host));
  const half = moments.find(({ step }) => step === 'upgrade-master-master3')?.host;
  const began = Date.parse((half && (await readKept(half)))?.since ?? '');
  if (half === undefined) throw new Error('master3 was not upgraded');
  for (const [run, seconds, command = 'upgrade'] of [
    ['run1', -3600],
    ['run2', -5],
    ['run3', 60],
    // The automatic renewal of the following night.
    ['run4', 3600, 'certs renew'],
    ['run5', 7200, 'bundle unpack'],
  ] as const) {
    const time = new Date(began + seconds * 1000).toISOString();
    const header = { v: 1, run, command, time, others: [] };
    half.put(`${UNDO}/${run}.jsonl`, `${JSON.stringify(header)}\n`);
  }
  expect(nextToUndo(await readUndoRuns(half))?.runs.map(({ run }) => run)).toEqual(['run3']);
  const { stages } = await undoRecipe.work(installed.settings, half, given);
  const end = stages.flatMap(stage => stage.steps).find(({ id }) => id === 'undo-end');
  expect(await end?.probe(half)).toEqual({ open: ['run2', 'run3'] });
});

it('undo stores the last version tried if an upgrade continued to another patch release', async () => {
  const host = new UpgradeHost(installed);
  for (const version of ['1.21.13', '1.21.14']) {
    const all = await steps(host, version);
    await apply(
      all.slice(
        0,
        all.findIndex(({ id }) => id === 'upgrade-master-master3'),
      ),
      host,
    );
  }
  await apply(await backSteps(host), host);
  for (const { hostname } of MASTERS) {
    expect(host.secrets.get(hostname)?.get(TAKEN_BACK_KEY)).toBe('1.21.14');
    expect(host.kept(hostname, KEPT_KUBEADM_CONFIG)).toContain('kubernetesVersion: v1.20.2\n');
  }
});
