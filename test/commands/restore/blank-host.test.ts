import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { restore } from '../../../source/commands/restore';
import { restoreRecipe } from '../../../source/commands/restore/recipe';
import { makeCertificate } from '../../../source/pki/make';
import { withOverrides } from '../../../source/engine/host';
import type { Step } from '../../../source/engine/step';
import { without } from '../../../source/engine/view/run-types';
import { NO_INPUTS } from '../../../source/inputs/load';
import type { Arguments } from '../../../source/installer';
import { wrongHost } from '../../../source/run/roles';
import { neededPackages } from '../../../source/steps/node/packages';
import { controlPlanePod, KUBEADM_FILES, MANIFESTS, ourEtcd } from '../../cluster/record/kubeadm-host';
import { configurationOf } from '../../diagnosis/recorded';
import { image } from '../../registry/stored';
import { El7 } from '../../steps/node/el7';
import { apply, ordered, type Before } from '../../support/apply';
import { packed, snapshotBytes } from '../../support/backup';
import { answer, REFUSED } from '../../support/http-answer';
import { openedWith, stored } from './stored-secret';
import { AS_EL9 } from '../../fakes/systems';

const STATE = '/var/lib/kube-el7-install';
const UNITS = '/etc/systemd/system';
const APISERVER = `${MANIFESTS}/kube-apiserver.yaml`;
const KEPT = '/etc/kubernetes/kube-el7-install/kubeadm-init.yaml';
const CLIENT = '/var/lib/kubelet/pki/kubelet-client-current.pem';
const ca = await makeCertificate({
  ...{ certPath: '', keyPath: '', commonName: 'site', dnsNames: [], addresses: [], usage: 'ca', minutes: 60 },
});
const named = (...paths: string[]) => Object.fromEntries(paths.map(path => [path, `saved ${path.slice(1)}`]));
const apiserver = (...flags: string[]) =>
  controlPlanePod('kube-apiserver', '--advertise-address=10.0.0.1', ...flags);

const COMMON = {
  ...named(
    ...['admin.conf', 'kubelet.conf', 'controller-manager.conf', 'scheduler.conf'].map(
      name => `/etc/kubernetes/${name}`,
    ),
    ...[
      'ca.crt',
      'ca.key',
      'sa.key',
      'etcd/ca.crt',
      'etcd/server.crt',
      'etcd/server.key',
      'etcd/peer.crt',
      'etcd/peer.key',
    ].map(name => `/etc/kubernetes/pki/${name}`),
    ...[CLIENT, `${UNITS}/kube-el7-install-snapshot.timer`, `${UNITS}/kube-el7-install-snapshot.service`],
    ...[
      `${UNITS}/timers.target.wants/kube-el7-install-snapshot.timer`,
      `${UNITS}/kube-el7-install-doctor.timer`,
    ],
  ),
  [APISERVER]: apiserver(),
  [`${MANIFESTS}/kube-scheduler.yaml`]: controlPlanePod('kube-scheduler'),
  [`${MANIFESTS}/kube-controller-manager.yaml`]: controlPlanePod(
    'kube-controller-manager',
    '--cluster-cidr=10.250.0.0/16',
  ),
  '/etc/sysconfig/docker': "OPTIONS='--log-driver=journald'\n",
  '/var/lib/kubelet/config.yaml': 'maxPods: 250\n',
  '/var/lib/kubelet/kubeadm-flags.env':
    'KUBELET_KUBEADM_ARGS="--pod-infra-container-image=k8s.gcr.io/pause:3.1"\n',
};
const SINGLE = {
  ...COMMON,
  [`${MANIFESTS}/etcd-init.yaml`]: ourEtcd(),
  [`${STATE}/kubeadm-init.yaml`]: await configurationOf({}),
  [`${STATE}/join-worker`]: 'kubeadm join',
  '/etc/kube-el7-install/host-variables':
    'FORMAT=1\nDOCKER_REGISTRY=10.0.0.5:5000\nDOCKER_REGISTRY_CA=/root/ca.pem\nDOCKER_REGISTRY_PLAIN_HTTP=no\nNODE_SUBNET=10.0.0.0/24\n',
  '/root/ca.pem': ca.cert,
  '/var/lib/kubelet/config.json': JSON.stringify({
    auths: { '10.0.0.5:5000': { auth: btoa('puller:word') } },
  }),
};
const KUBEADMS = {
  ...KUBEADM_FILES,
  ...COMMON,
  '/etc/docker/daemon.json': '{ "insecure-registries": ["k8s.gcr.io"] }\n',
  [`${UNITS}/kubelet.service.d/20-site.conf`]: '[Service]\n',
  '/etc/yum.repos.d/site.repo': '[kubernetes]\nbaseurl=https://mirror.example/k8s\n',
};
const OF_THREE = {
  ...SINGLE,
  ...named(`${STATE}/sealing/key`, `${STATE}/sealing/host.key`),
  [KEPT]: await configurationOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' }),
};

const ARGS = {
  ...{ command: 'snapshot restore', snapshot: '/root/saved.db', fromBackup: true },
  ...{ yes: true, acceptDataLoss: true, external: false, answers: {}, output: 'json' },
} as Arguments;

/** A new EL7 host with a backup, whose registry has all images. */
function blank(archive: Buffer, snapshot = snapshotBytes()) {
  const { type, body } = image();
  const images = new Set<string>();
  const host = new El7().put('/root/saved.db', snapshot).put('/root/saved.tar', archive);
  host.unit('kube-el7-install-snapshot.timer', 'inactive', 'disabled');
  host.unit('kube-el7-install-renewal.timer', 'inactive', 'disabled');
  host.allowActions('stop');
  return host
    .answer(/^sh -c tail --bytes=32/, snapshot.subarray(-32).toString('hex'))
    .answer(/^sh -c head --bytes=-32/, createHash('sha256').update(snapshot.subarray(0, -32)).digest('hex'))
    .answer(/^sh -c # Finds renewals/, '')
    .answer(/^readlink -[a-z] /, { code: 1 })
    .answer(/^docker image inspect /, ({ args }) =>
      images.has(args.at(-1) ?? '') ? 'sha256:1' : { code: 1 },
    )
    .answer(/^docker version /, 'go1.10.3\n')
    .answer(/^docker pull /, ({ args }) => (images.add(args[1] ?? ''), {}))
    .answer(/^sh -c [^]*\/var\/lib\/kube-el7-install\/program$/)
    .respond(() => true, REFUSED)
    .respond(/\/v2\//, { status: 200, headers: { 'content-type': type }, body, roundTripMs: 1 });
}

async function settingsOn(host: El7, args = ARGS, inputs = NO_INPUTS) {
  const loaded = await restoreRecipe.settings?.(host, args, inputs);
  if (loaded === undefined || 'problems' in loaded) throw new Error(JSON.stringify(loaded));
  return loaded.settings;
}

/** The fatal findings of these checks, each as "CHECK: MESSAGE". */
async function lacks(host: El7, ids = ['backup', 'lost-master', 'lost-cluster', 'images']) {
  const checks = await restoreRecipe.checks(await settingsOn(host), new Map(), ARGS, {});
  const found = [];
  for (const { id, run } of checks.filter(one => ids.includes(one.id)))
    for (const { level, message } of await run(host)) if (level === 'fatal') found.push(`${id}: ${message}`);
  return found;
}

/** Performs the stages before the restore of etcd, and returns all. */
async function rebuilt(host: El7, before?: Before) {
  const { stages, refused } = await restoreRecipe.work(await settingsOn(host), host, ARGS);
  expect(refused).toBeUndefined();
  const first = stages.filter(({ id }) => ['prepare', 'lost-master', 'timers'].includes(id));
  await apply(ordered(first.map(stage => ({ ...stage, id: 'any' }))), host, before);
  return stages;
}

function started(host: El7, file: string) {
  const context = { root: true, workingDirectory: '/root' };
  const table = { start: (args: unknown) => args };
  return restore(
    { command: 'snapshot restore', words: [file] } as never,
    context as never,
    table as never,
    host,
  );
}

const [single, kubeadms, ofThree] = [packed(SINGLE), packed(KUBEADMS), packed(OF_THREE)] as const;

describe('the backup of a single master, on a blank host', () => {
  it.each(['saved.db', 'saved.tar'])('is found by the name %s', async name => {
    expect(await started(blank(single), name)).toMatchObject({
      snapshot: '/root/saved.db',
      fromBackup: true,
    });
  });

  it('gives the version, the runtime and the registry, whatever a variables file nearby says', async () => {
    const file = { label: 'variables', text: 'KUBE_VERSION=1.28.9\nDOCKER_REGISTRY=other.example\n' };
    expect(await settingsOn(blank(single), ARGS, { ...NO_INPUTS, file })).toMatchObject({
      ...{ kubeVersion: '1.20.2', runtime: 'docker', nodeSubnet: '10.0.0.0/24' },
      registry: { address: '10.0.0.5:5000', caFile: '/root/ca.pem', login: { username: 'puller' } },
    });
  });

  it('takes the packages from a variables file that is named', async () => {
    const file = { label: 'v', text: 'YUM_REPOSITORY=https://new.example/el7\n' };
    const settings = await settingsOn(blank(single), { ...ARGS, variablesFile: 'v' }, { ...NO_INPUTS, file });
    expect(settings.yumRepository).toBe('https://new.example/el7');
  });

  it("does without the lost master's repository if the packages are public", async () => {
    const file = { label: 'v', text: 'PACKAGE_SOURCES=public\n' };
    const given = [
      { ...ARGS, variablesFile: 'v' },
      { ...NO_INPUTS, file },
    ] as const;
    expect((await settingsOn(blank(kubeadms))).yumRepository).toBe('https://mirror.example/k8s');
    expect((await settingsOn(blank(kubeadms), ...given)).yumRepository).toBeUndefined();
  });

  const OTHER_DOCKER = without(KUBEADMS, '/etc/sysconfig/docker');

  it("of a master with docker-ce installs that version, and not EL7's docker", async () => {
    const rpm = 'PACKAGE=docker-ce-19.03.15\nPACKAGE=docker-ce-cli-20.10.24';
    const host = blank(packed(OTHER_DOCKER, { rpm }));
    expect(await lacks(host, ['lost-master'])).toEqual([]);
    const wanted = await neededPackages(host, await settingsOn(host));
    expect(wanted.filter(name => name.startsWith('docker'))).toEqual([
      'docker-ce-19.03.15',
      'docker-ce-cli-20.10.24',
    ]);
  });

  it("of a master with an unknown docker needs that docker, and does not get EL7's", async () => {
    const host = blank(packed(OTHER_DOCKER));
    expect(await lacks(host, ['lost-master'])).toEqual([expect.stringContaining('another docker')]);
    host.unit('docker.service', 'inactive', 'disabled');
    expect(await lacks(host, ['lost-master'])).toEqual([]);
  });

  it("verifies the registry with the backup's CA, which is not on the disk yet", async () => {
    const host = blank(single).respond(
      ({ url, trust }) =>
        url.includes('10.0.0.5') && !(typeof trust === 'object' && trust.pem?.includes('BEGIN')),
      { error: 'unable to verify the first certificate' },
    );
    expect(await lacks(host)).toEqual([]);
  });

  it('prepares the host, and gives it the keys, the link of the kubelet, the enabled timers and the program', async () => {
    const host = blank(single);
    const stages = await rebuilt(host);
    expect(stages.map(({ id }) => id).slice(3)).toEqual([
      'restore-keep',
      'restore-data',
      'restore-cluster',
      'rebuild-end',
    ]);
    expect(host.modes()).toContainEqual(['/etc/kubernetes/pki/ca.key', 0o600]);
    expect(host.text('/etc/docker/certs.d/10.0.0.5:5000/ca.crt')).toBe(ca.cert);
    expect((await host.stat(CLIENT))?.kind).toBe('link');
    expect(host.isActive('docker.service') && host.isActive('kube-el7-install-snapshot.timer')).toBe(true);
    expect(host.text(`${UNITS}/kube-el7-install-doctor.timer`)).toBeUndefined();
    expect(host.text('/usr/bin/kube-el7-install')).toContain('#!/bin/sh');
  });

  it.each([
    ['gets the daily schedule if it had none yet', {}, true],
    ['gets no schedule if that was turned off', { [`${STATE}/snapshot-schedule-off`]: 'off' }, false],
  ])('%s', async (_, more, isActive) => {
    const files = Object.entries(SINGLE).filter(([path]) => !path.includes('-snapshot.'));
    const host = blank(packed({ ...Object.fromEntries(files), ...more }));
    await rebuilt(host);
    expect(host.isActive('kube-el7-install-snapshot.timer')).toBe(isActive);
  });

  it('lists all that the host lacks at once, and changes nothing', async () => {
    const host = blank(single)
      .answer('hostname', 'other\n')
      .answer(/^ip -4 -o addr show/, '2: eth0    inet 10.0.0.9/24 brd 10.0.0.255 scope global eth0\n')
      .put('/etc/kubernetes/admin.conf', 'of another cluster')
      .put('/var/lib/etcd/member/snap/db', 'data')
      .respond(/kube-apiserver\/manifests/, answer('', 404));
    expect(await lacks(host)).toEqual([
      expect.stringContaining('is called other, and the backup restores only master1'),
      expect.stringContaining('does not have the address 10.0.0.1'),
      expect.stringContaining('other files than the backup: /etc/kubernetes/admin.conf'),
      expect.stringContaining('/var/lib/etcd/member has data'),
      expect.stringMatching(/^images: .*kube-apiserver/),
    ]);
    const settings = await settingsOn(host);
    const ids = (await restoreRecipe.checks(settings, new Map(), ARGS)).map(({ id }) => id);
    expect(ids).toEqual(expect.arrayContaining(['packages', 'kernel', 'ports', 'leftovers']));
    expect(await restoreRecipe.work(settings, host, ARGS)).toMatchObject({
      refused: { code: 'recovery-refused' },
    });
    expect(host.changes).toEqual([]);
  });

  it('is refused if the snapshot is damaged, or the archive lacks a key', async () => {
    const damaged = Buffer.concat([Buffer.from('X'), snapshotBytes().subarray(1)]);
    expect(await lacks(blank(packed({ ...SINGLE, '/etc/kubernetes/pki/sa.key': '' }), damaged))).toEqual([
      'backup: /root/saved.db is damaged: its checksum does not match',
      'backup: /root/saved.tar lacks /etc/kubernetes/pki/sa.key',
    ]);
  });

  it('is refused with the archive of another snapshot', async () => {
    await expect(settingsOn(blank(single, snapshotBytes('another')))).rejects.toThrow(
      'saved with another snapshot',
    );
  });

  it('never replaces a file of the host that only a manifest or a setting names', async () => {
    const host = blank(packed({ ...SINGLE, '/etc/cni/net.d/site': 'saved' })).put(
      '/etc/cni/net.d/site',
      'own',
    );
    await rebuilt(host);
    expect(host.text('/etc/cni/net.d/site')).toBe('own');
  });
});

describe("the backup of kubeadm's master", () => {
  it("gives the registry and the repository from the host's own files", async () => {
    expect(await settingsOn(blank(kubeadms))).toMatchObject({
      ...{ managedBy: 'kubeadm', podSubnet: '10.250.0.0/16', yumRepository: 'https://mirror.example/k8s' },
      ...{ registry: { address: 'k8s.gcr.io', plainHttp: true }, images: { pause: 'k8s.gcr.io/pause:3.1' } },
    });
  });

  it("brings back the kubelet's files, adds no settings, and starts no etcd without data", async () => {
    const { '/etc/yum.repos.d/site.repo': repository, ...files } = KUBEADMS;
    const host = blank(packed(files)).put('/etc/yum.repos.d/site.repo', repository);
    await rebuilt(host);
    for (const path of ['/var/lib/kubelet/config.yaml', '/etc/docker/daemon.json'] as const)
      expect(host.text(path)).toBe(KUBEADMS[path]);
    expect(await host.list(`${UNITS}/kubelet.service.d`)).toEqual(['20-site.conf']);
    expect((await host.list(MANIFESTS))?.filter(name => !name.startsWith('.'))).toEqual([]);
  });
});

describe('the backup of one of three masters', () => {
  const asMaster2 = (archive: Buffer) =>
    blank(archive)
      .answer('hostname', 'master2\n')
      .answer(/^ip -4 -o addr show/, '2: eth0    inet 10.0.0.2/24 brd 10.0.0.255 scope global eth0\n');

  it('restores another master with its files from the snapshot', async () => {
    const secret = stored({
      ...{ address: '10.0.0.2', apiserver: 'of master2', 'etcd-cluster.yaml': ourEtcd() },
      files: `b 600 apiserver ${APISERVER}\n`,
    });
    const values = { '/registry/secrets/kube-system/kube-el7-install-master-master2': secret };
    const host = asMaster2(ofThree).answer(/^sh -c [^]*\/registry\/secrets\//, openedWith(values));
    await rebuilt(host);
    expect(host.text(APISERVER)).toBe('of master2');
    expect(await host.list(`${STATE}/sealing`)).toEqual(['host.key', 'key']);
    expect(host.text(`${STATE}/sealing/host.key`)).toMatch(/^-----BEGIN RSA PRIVATE KEY/);
    expect(host.text(KEPT)).toBe(OF_THREE[KEPT]);
    for (const path of [
      '/etc/kubernetes/kubelet.conf',
      CLIENT,
      `${MANIFESTS}/etcd-init.yaml`,
      `${STATE}/join-worker`,
    ])
      expect(await host.stat(path), path).toBeUndefined();
  });

  it('restores only the master that saved it if Secrets are encrypted', async () => {
    const keys = '/etc/kubernetes/pki/encryption.yaml';
    const files = {
      ...OF_THREE,
      [APISERVER]: apiserver(`--encryption-provider-config=${keys}`),
      [keys]: 'keys',
    };
    expect((await lacks(asMaster2(packed(files))))[0]).toContain('restores only master1');
  });

  it('is refused while another master runs', async () => {
    const host = blank(ofThree).respond(/10\.0\.0\.3:2379/, {
      error: 'self signed certificate in certificate chain',
    });
    expect(await lacks(host)).toEqual([
      'lost-cluster: master3 is not lost: an etcd answers there on port 2379',
    ]);
  });
});

describe.each([
  ['ours', single],
  ["kubeadm's", packed({ ...KUBEADMS, '/etc/yum.repos.d/site.repo': '' })],
])('a restore of a cluster that is %s', (_name, archive) => {
  it('continues with the same command, wherever it is interrupted', async () => {
    const whole = blank(archive);
    let changes = 0;
    const isOwn = ({ id }: Step) => /^(?:rebuild|saved)-|-timer$/.test(id);
    await rebuilt(whole, (_, step) => (changes += Number(isOwn(step))));
    expect(changes).toBeGreaterThan(20);
    const filesOf = (host: El7) => host.modes().filter(([path]) => !path.includes('unsynced'));
    for (let at = 0; at < changes; at += 1) {
      const host = blank(archive);
      let left = at;
      const interrupt: Before = (_, step) => {
        if (isOwn(step) && (left -= 1) < 0) throw new Error('killed');
      };
      await expect(rebuilt(host, interrupt)).rejects.toThrow('killed');
      expect(await started(host, 'saved.db'), `change ${at}`).toMatchObject({ fromBackup: true });
      expect(await wrongHost(host, restoreRecipe), `change ${at}`).toBeUndefined();
      await rebuilt(host);
      expect(new Map(filesOf(host)), `change ${at}`).toEqual(new Map(filesOf(whole)));
    }
  });
});

it.each([
  ['a single master', single],
  ['one of three', ofThree],
  ["kubeadm's master", kubeadms],
])('the whole plan for %s is made before the host has any of its files or programs', async (_, archive) => {
  const el7 = blank(archive);
  const notInstalled = { code: 127, stdout: '', stderr: '' };
  const host = withOverrides(el7, { query: command => el7.query(command).catch(() => notInstalled) });
  const { stages } = await restoreRecipe.work(await settingsOn(el7), host, ARGS);
  const changed = [];
  for (const step of stages.flatMap(({ steps }) => steps))
    if (step.plan(await step.probe(host)).length > 0) changed.push(step.id);
  expect(changed).toEqual(
    expect.arrayContaining(['packages', 'saved-master', 'restore-swap', 'restore-control-plane']),
  );
  expect(el7.changes).toEqual([]);
});

describe('a backup of a master with docker, on EL9', () => {
  async function restored(files: object, ...ids: string[]) {
    const flags = 'KUBELET_KUBEADM_ARGS="--network-plugin=cni --cgroup-driver=cgroupfs --v=2"\n';
    const host = blank(packed({ ...files, '/var/lib/kubelet/kubeadm-flags.env': flags }));
    host.answer(/^containerd |^systemctl cat containerd/, { code: 127 });
    for (const [path, text] of Object.entries(AS_EL9)) host.put(path, text);
    const { stages } = await restoreRecipe.work(await settingsOn(host), host, ARGS);
    const steps = stages.flatMap(one => one.steps);
    await apply(
      steps.filter(({ id }) => ['rebuild-begin', 'saved-settings', 'saved-master', ...ids].includes(id)),
      host,
    );
    return { host, ids: steps.map(({ id }) => id) };
  }

  it.each([
    ['ours', SINGLE, '10.0.0.5:5000/ca.crt'],
    ["kubeadm's", KUBEADMS, 'k8s.gcr.io/hosts.toml'],
  ])('gets containerd in a cluster that is %s', async (_, files, ofRegistry) => {
    const { host, ids } = await restored(files, 'containerd-configuration');
    expect(host.text('/var/lib/kubelet/kubeadm-flags.env')).toBe(
      'KUBELET_KUBEADM_ARGS="--container-runtime=remote --container-runtime-endpoint=unix:///run/containerd/containerd.sock --cgroup-driver=systemd --v=2"\n',
    );
    expect(host.text('/etc/containerd/config.toml')).toContain('SystemdCgroup = true');
    expect(host.text(`/etc/containerd/certs.d/${ofRegistry}`)).toBeDefined();
    expect(host.text('/etc/docker/daemon.json')).toBeUndefined();
    expect(ids).toEqual(expect.arrayContaining(['containerd', 'rebuild-runtime']));
  });

  it("names containerd's socket in the file from which kubeadm takes it", async () => {
    const path = '/var/lib/kubelet/instance-config.yaml';
    const { host } = await restored({
      ...KUBEADMS,
      [path]: 'containerRuntimeEndpoint: "unix:///run/cri-dockerd.sock"\n',
    });
    expect(host.text(path)).toBe('containerRuntimeEndpoint: "unix:///run/containerd/containerd.sock"\n');
  });
});
