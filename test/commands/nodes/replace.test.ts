import { beforeAll, describe, expect, it } from 'vitest';
import { membershipCluster } from '../../../source/cluster/record/membership-cluster';
import { examineInPlaceAddition, planInPlaceAddition } from '../../../source/commands/masters/add-in-place';
import { examineInPlaceRemoval, planInPlaceRemoval } from '../../../source/commands/masters/remove-in-place';
import { TAKEN_OUT } from '../../../source/commands/nodes/replace/old-host';
import { inheritance } from '../../../source/commands/nodes/replace/successor';
import { Schedule } from '../../../source/engine/schedule';
import { Secret } from '../../../source/engine/secret';
import { fromYaml } from '../../../source/formats/yaml';
import { KUBELET_CONF, OWN_SSH_KEY } from '../../../source/hosts/paths';
import { joinConfiguration } from '../../../source/kubernetes/kubeadm/kubeadm-join';
import { stages as installation } from '../../../source/commands/install';
import { node } from '../../fakes/api';
import { lookedUpHost, settings as settingsOf } from '../../inputs/load-settings';
import { ClusterHost, MASTER } from '../install/cluster-host';
import { apply, ordered } from '../../support/apply';
import { answer } from '../../support/http-answer';
import { Killed, ROLE } from '../masters/kubeadm-world';
import { installed } from '../readd/installed';
import { KubeadmSite, OurSite, recipe, SingleSite } from './replacing';

const LABELS = { slot: 'worker1', 'node-role.kubernetes.io/ingress': '' };
const TAINT = { key: 'dedicated', value: '', effect: 'NoSchedule' };
const MASTERS_TAINT = { ...TAINT, key: ROLE };
let made;

beforeAll(async () => {
  made = await installed();
});

function marked(site, name, ...taints) {
  const cordon = { key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' };
  const labels = { ...LABELS, 'kubernetes.io/hostname': name };
  Object.assign(site.marksOf(name), { labels, taints: [TAINT, cordon, ...taints], unschedulable: true });
  return site;
}

const ours = (name = 'worker1', ...taints) => marked(new OurSite(made), name, ...taints);

async function kubeadms() {
  const site = new KubeadmSite();
  const { world } = site;
  const found = await membershipCluster(world.here);
  const others = [2, 3].map(at => ({ hostname: `master${at}`, address: `10.0.0.${at}` }));
  const asked = { settings: { ...found.settings, others }, request: { masters: ['master2', 'master3'] } };
  await world.run(
    planInPlaceAddition(await examineInPlaceAddition(world.here, found, { ...asked, others: site.others })),
  );
  return marked(site, 'master3');
}

function expectReplaced(site, old, successor, ...taints) {
  expect(site.marksOf(successor)).toEqual({
    labels: LABELS,
    taints: [TAINT, ...taints],
    annotations: { 'kube-el7-install/replaces': old },
  });
  expect(site.records.size).toBe(0);
  if (old === successor) return;
  expect([site.hosts.get(old).text(KUBELET_CONF), site.hosts.get(old).text(TAKEN_OUT)]).toEqual([
    undefined,
    undefined,
  ]);
}

function expectOrder({ steps }, ...ids) {
  expect([...new Set(steps.filter(id => ids.includes(id)))]).toEqual(ids);
}

/** Kills the run before every `every`th change, and lets a second run finish it. A third one changes nothing. */
async function killedEverywhere(prepare, words, check, every = 1) {
  for (let at = 0; ; at += every) {
    const site = await prepare();
    const isKilled = await site.run(words, at).then(
      () => false,
      error => (error instanceof Killed ? true : Promise.reject(error)),
    );
    if (isKilled) await site.run(words);
    expect((await site.work(words)).stages).toEqual([]);
    await check(site);
    if (!isKilled) return expect(at).toBeGreaterThan(3);
  }
}

function pod(nodeName, { kind = 'ReplicaSet', volumes = [], isReady = true } = {}) {
  return {
    metadata: { name: 'one', namespace: 'shop', ownerReferences: [{ kind, name: 'one', controller: true }] },
    spec: { nodeName, volumes, containers: [] },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: isReady ? 'True' : 'False' }] },
  };
}

describe('nodes replace, for a worker', { timeout: 600_000 }, () => {
  it('joins the new host first, wherever it is killed', () =>
    killedEverywhere(ours, 'worker1 worker3', site => {
      expectReplaced(site, 'worker1', 'worker3');
      expect([...site.workers]).toEqual(['worker2', 'worker3']);
      expectOrder(
        site,
        'join@worker3',
        'replace-inherit',
        'replace-ready',
        'drain-worker1',
        'node-files@worker1',
      );
    }));

  it('lets the kubelet register with the taints, and the labels that it may set', async () => {
    const { settings } = (await ours().load('worker1 worker3')).settings.progress.join;
    const command = { endpoint: 'https://k8s:6443', token: new Secret('a.b'), caHash: 'sha256:0' };
    const [{ nodeRegistration }] = fromYaml(
      joinConfiguration(settings, settings.workers[0], command).reveal(),
    );
    expect(nodeRegistration.kubeletExtraArgs).toMatchObject({
      'node-labels': 'slot=worker1',
      'register-with-taints': 'dedicated=:NoSchedule',
    });
  });

  it('passes on nothing that describes the host or its condition', () => {
    const zone = { 'topology.kubernetes.io/zone': 'a' };
    const labels = {
      ...{ ...zone, 'beta.kubernetes.io/arch': 'amd64', 'openebs.io/nodename': 'worker1', [ROLE]: '' },
      ...{ 'feature.node.kubernetes.io/kernel-version.major': '3', 'topology.csi.vmware.com/k8s-zone': 'a' },
    };
    const keys = ['node.kubernetes.io/disk-pressure', 'node.cloudprovider.kubernetes.io/shutdown'];
    const taints = [...keys, 'ToBeDeletedByClusterAutoscaler'].map(key => ({ ...TAINT, key }));
    const from = spec => inheritance({ metadata: { name: 'worker1', labels }, spec }, 'worker3');
    expect(from({ taints })).toEqual({ labels: zone, taints: [] });
    expect(from({ providerID: 'aws:///a/i-1' }).labels).toEqual({});
  });

  it('leaves the old one alone while the pod network does not run on the new one', async () => {
    const site = ours();
    const volumes = [{ name: 'cni', hostPath: { path: '/etc/cni/net.d' } }];
    site.pods.push(pod('worker3', { kind: 'DaemonSet', volumes, isReady: false }));
    await expect(site.run('worker1 worker3')).rejects.toThrow('never: the pod network runs on worker3');
    expect(site.steps).not.toContain('drain-worker1');
  });

  it('checks both hosts, and the losses of the drain, before the first change', async () => {
    const site = ours();
    site.pods.push(pod('worker1', { volumes: [{ name: 'cache', emptyDir: {} }] }));
    const checks = await site.checks('worker1 worker3');
    expect(Object.keys(checks)).toEqual(
      expect.arrayContaining(['ssh-worker3', 'node-names', 'leaving-nodes']),
    );
    expect(await checks.losses()).toMatchObject([{ level: 'fatal', code: 'data-loss' }]);
    expect(await site.work('worker1 worker3')).toMatchObject({ stages: [], refused: { code: 'data-loss' } });
    expect((await site.work('worker1 worker3', { acceptDataLoss: true })).refused).toBeUndefined();
  });

  it('resets the old host also if somebody has deleted its Node meanwhile', async () => {
    const site = ours();
    await expect(site.run('worker1 worker3', 1)).rejects.toThrow(Killed);
    site.workers.delete('worker1');
    await site.run('worker1 worker3');
    expectReplaced(site, 'worker1', 'worker3');
  });

  it('takes its key from a host whose removal was killed after the deletion of its Node', async () => {
    const site = ours();
    await site.run('worker1 worker3', Infinity, true);
    site.workers.delete('worker1');
    site.boot('worker1');
    expect(ordered((await site.work('worker1 worker3')).stages).map(({ id }) => id)).toContain(
      'withdraw-key@worker1',
    );
    site.off.add('worker1');
    expect((await site.work('worker1 worker3')).notes).toContainEqual(
      expect.stringContaining('must not run with its old disk'),
    );
  });

  it('keeps the labels and taints of a Node that has registered again without them', async () => {
    const site = ours();
    await expect(site.run('worker1 worker1', 1)).rejects.toThrow(Killed);
    site.marks.delete('worker1');
    await site.run('worker1 worker1');
    site.boot('worker1');
    await site.run('worker1 worker1');
    expectReplaced(site, 'worker1', 'worker1');
  });

  it("replaces one of kubeadm's cluster, wherever it is killed", () =>
    killedEverywhere(
      () => {
        const site = new KubeadmSite();
        site.join('worker1');
        return marked(site, 'worker1');
      },
      'worker1 worker3',
      site => {
        expectReplaced(site, 'worker1', 'worker3');
        expect([...site.world.nodes.keys()]).toEqual(['master1', 'worker3']);
        expectOrder(site, 'join@worker3', 'replace-ready', 'drain-worker1', 'node-files@worker1');
      },
    ));

  it('takes a host out, waits for its reinstallation, and brings it back', () =>
    killedEverywhere(ours, 'worker1 worker1', async site => {
      expect([...site.workers]).toEqual(['worker2']);
      expect((await site.work('worker1 worker1')).notes).toEqual([expect.stringContaining('reinstall it')]);
      site.boot('worker1');
      await site.run('worker1 worker1');
      expectReplaced(site, 'worker1', 'worker1');
      expect((await site.work('worker1 worker1')).stages).toEqual([]);
    }));

  it('brings a host that was reinstalled before back in one run', async () => {
    const site = ours();
    await expect(site.run('worker1 worker1', 1)).rejects.toThrow(Killed);
    site.boot('worker1');
    await site.run('worker1 worker1');
    expectReplaced(site, 'worker1', 'worker1');
  });

  it('does not judge a host that is yet to be reinstalled', async () => {
    expect(await (await ours().checks('worker1 worker1'))['ssh-worker1']()).toEqual([]);
  });

  it.each([
    ['worker9 worker3', 'is not a node of this cluster'],
    ['10.0.0.21 worker3', 'is not the name of a node'],
    ['worker1 worker2', 'is a node of this cluster already'],
    ['master3 master2', 'is a node of this cluster already'],
    ['master1 master4', 'is this host, which cannot remove itself'],
    ['worker1', 'is not two names'],
  ])('refuses %s', async (words, wrong) => {
    expect((await ours().load(words)).problems).toMatchObject([{ wrong }]);
  });

  it('takes another successor only when the first one is gone', async () => {
    const site = ours();
    await expect(site.run('worker1 worker3', 1)).rejects.toThrow(Killed);
    site.workers.delete('worker2');
    expect((await site.load('worker1 worker2')).problems).toMatchObject([
      { wrong: 'is being replaced by worker3' },
    ]);
    site.workers.delete('worker3');
    await site.run('worker1 worker2');
    expectReplaced(site, 'worker1', 'worker2');
  });

  it('refuses if another run has continued since its settings were read', async () => {
    const site = ours();
    const { settings, args } = await site.load('worker1 worker3');
    await expect(site.run('worker1 worker3', 1)).rejects.toThrow(Killed);
    expect((await recipe.work(settings, site.here, args, {}, site.others)).refused.code).toBe(
      'values-changed',
    );
  });

  it.each([
    ['{"v":2}', 'later-format'],
    ['{"v":1', 'replacement-stopped'],
  ])('does not take the record %s for none', async (replacement, code) => {
    const site = ours();
    site.records.set('kube-el7-install-replace-worker1', { replacement });
    await expect(site.load('worker1 worker3')).rejects.toMatchObject({ report: { code } });
  });

  it('says what pods notice on the new system', async () => {
    const site = ours();
    const system = version => `ID=centos\nVERSION_ID=${version}\nPRETTY_NAME="EL${version}"\n`;
    site.hosts.get('worker1').put('/etc/os-release', system(7));
    site.hosts
      .get('worker3')
      .put('/etc/os-release', system(9))
      .put('/sys/fs/cgroup/cgroup.controllers', 'cpu');
    expect((await site.work('worker1 worker3')).notes).toContainEqual(
      expect.stringContaining('EL9 has cgroup v2'),
    );
  });
});

describe("nodes replace, for a master of this installer's cluster", { timeout: 600_000 }, () => {
  const master = () => ours('master3', MASTERS_TAINT);

  it('adds the new member before it drains, removes and resets the old one, wherever it is killed', () =>
    killedEverywhere(
      master,
      'master3 master4',
      site => {
        expectReplaced(site, 'master3', 'master4', MASTERS_TAINT);
        expect(site.members).toEqual(['master1', 'master2', 'master4']);
        expectOrder(
          site,
          'master-master4',
          'replace-ready',
          'drain-master3',
          'masters-leave-master3',
          'clear-state@master3',
        );
      },
      23,
    ));

  it.each([
    ["this installer's", master],
    ["kubeadm's", kubeadms],
  ])("deletes the old master's own ssh key, which other hosts accept: %s", async (_, cluster) => {
    const site = await cluster();
    const old = site.hosts.get('master3').put(OWN_SSH_KEY, 'private');
    await site.run('master3 master4');
    expect(old.text(OWN_SSH_KEY)).toBeUndefined();
  });

  it('runs the checks of both halves, without those that the other half outdates', async () => {
    const checks = await master().checks('master3 master4');
    expect(Object.keys(checks)).toEqual(expect.arrayContaining(['ssh-master4', 'quorum', 'vip-successor']));
    expect(checks.workloads).toBeUndefined();
    expect(await checks['second-half']()).toMatchObject([{ level: 'ok' }]);
  });

  it('does not advise the reset that it does itself', async () => {
    const site = master();
    const { notes } = await (await site.run('master3 master4')).work.summarize(site.here);
    expect(notes[0]).toBe('master4 has replaced master3.');
    expect(notes.join()).not.toContain('install reset');
  });

  it('refuses a running master that ssh does not reach', async () => {
    const site = master();
    site.hosts.set('master3', site.hosts.get('worker3'));
    expect((await site.work('master3 master4')).refused.message).toContain('runs, but cannot be reset');
  });

  it('removes a lost master first', async () => {
    const site = master();
    site.off.add('master3');
    site.here.broken.add('master3');
    expect(await (await site.checks('master3 master4'))['second-half']()).toMatchObject([{ level: 'ok' }]);
    await site.run('master3 master4');
    expectOrder(site, 'masters-leave-master3', 'join@master4');
    expect(site.members).toEqual(['master1', 'master2', 'master4']);
  });

  it('adds the successor first if the lost master has come back', async () => {
    const site = master();
    site.off.add('master3');
    site.here.broken.add('master3');
    await expect(site.run('master3 master4', 1)).rejects.toThrow(Killed);
    site.off.clear();
    site.here.broken.clear();
    site.steps.length = 0;
    await site.run('master3 master4');
    expectOrder(site, 'join@master4', 'masters-leave-master3');
  });

  it('ends a removal that was killed after the master had left the record', async () => {
    const site = master();
    await site.run('master3 master4', Infinity, true);
    const records = new Map(site.records);
    await site.run('master3 master4');
    site.records = records;
    expect(ordered((await site.work('master3 master4')).stages).map(({ id }) => id)).toContain(
      'masters-tiller',
    );
  });

  it('names the one moment in which etcd tolerates less', async () => {
    expect((await master().work('master3 master4')).notes).toContainEqual(
      expect.stringMatching(/one fewer while the member of master4 restarts once, into its final pod\.$/),
    );
  });

  it('gives a single master its first VIP before the successor joins', async () => {
    const here = new ClusterHost();
    await apply(
      ordered(installation(await settingsOf({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\n' }), MASTER)),
      here,
    );
    const names = lookedUpHost();
    const own = node('master1', '10.0.0.1');
    here
      .answer('hostname', 'master1\n')
      .answer(/^getent |^ip -4 -o addr show scope global/, command => names.query(command))
      .respond(/^https:\/\/10\.0\.0\.2:/, { error: 'connect ECONNREFUSED' })
      .respond(/\/nodes$/, answer({ items: [own] }))
      .respond(/\/nodes\/master1$/, answer(own));
    const site = marked(new SingleSite(here), 'master1');
    expect((await site.load('master1 master2')).problems).toMatchObject([{ field: '--vip' }]);
    const flags = { answers: { vip: '10.0.0.100' } };
    expect(Object.keys(await site.checks('master1 master2', flags))).toContain('vip');
    const work = await site.work('master1 master2', flags);
    expect(work.refused).toBeUndefined();
    new Schedule(work.stages);
    const steps = ordered(work.stages).map(({ id }) => id);
    expectOrder(
      { steps },
      'replace-begin',
      'vip-record',
      'join@master2',
      'etcd-add-master2',
      'replace-half-done',
    );
    expect([work.next, steps.includes('drain-master1')]).toEqual([undefined, false]);
    expect(work.notes.at(-1)).toContain('`kube-el7-install nodes replace master1 master2` on master2');
  });

  it('says that etcd tolerates less during a reinstallation, and brings the master back', async () => {
    const site = master();
    const { work } = await site.run('master3 master3');
    expect(work.notes).toContainEqual(expect.stringContaining('0 of its other 2 members may fail'));
    expect(site.members).toEqual(['master1', 'master2']);
    site.boot('master3');
    await site.run('master3 master3');
    expect(site.members).toEqual(['master1', 'master2', 'master3']);
    expectReplaced(site, 'master3', 'master3', MASTERS_TAINT);
  });

  it('keeps the old member if the new one has failed since its addition', async () => {
    const site = master();
    await site.run('master3 master4', Infinity, true);
    site.here.broken.add('master4');
    expect((await site.work('master3 master4')).refused).toMatchObject({
      code: 'quorum-at-risk',
      message: expect.stringContaining('another master is unhealthy: master4'),
    });
  });
});

describe("nodes replace, for a master of kubeadm's cluster", { timeout: 600_000 }, () => {
  it('keeps the quorum, and leaves the new master as untainted as the old one, wherever it is killed', () =>
    killedEverywhere(
      kubeadms,
      'master3 master4',
      site => {
        expectReplaced(site, 'master3', 'master4');
        expect(site.members).toEqual(['master1', 'master2', 'master4']);
        expectOrder(site, 'etcd-add-master4', 'replace-unmark', 'drain-master3', 'masters-leave-master3');
      },
      7,
    ));

  describe("with a VIP of the site's", () => {
    const CONF = '/etc/keepalived/keepalived.conf';
    const MANIFEST = '/etc/kubernetes/manifests/keepalived.yaml';
    const conf = address => `# 10.0.0.100\nvrrp_instance a {\n virtual_ipaddress {\n ${address}/24\n }\n}\n`;
    const manifest = `apiVersion: v1
kind: Pod
metadata: { name: keepalived }
spec:
  containers: [{ name: keepalived, image: osixia/keepalived, volumeMounts: [{ name: a, mountPath: /a }] }]
  volumes: [{ name: a, hostPath: { path: ${CONF} } }]
`;
    const runs = (site, name, isReady = true) =>
      site.pods.push({
        ...pod(name, { isReady }),
        metadata: { name: `keepalived-${name}`, ownerReferences: [{ kind: 'Node' }] },
      });

    async function withVip(on, port = 6443) {
      const site = await kubeadms();
      const kubeconfig = `clusters:\n- cluster:\n    server: https://10.0.0.100:${port}\n`;
      site.here.respond(/configmaps\/cluster-info$/, answer({ data: { kubeconfig } }));
      for (const name of on) {
        site.hosts.get(name).put(CONF, conf('10.0.0.100')).put(MANIFEST, manifest);
        runs(site, name);
      }
      return site;
    }
    const refusal = async site => (await site.work('master3 master4')).refused;
    const removal = async site =>
      (await examineInPlaceRemoval(site.here, await membershipCluster(site.here), ['master3'], site.others))
        .refusal;

    it('refuses before the first change, until the new host has the files', async () => {
      const site = await withVip(['master1', 'master2', 'master3']);
      site.hosts.get('master4').put(CONF, conf('10.0.0.10'));
      expect(await refusal(site)).toMatchObject({
        code: 'endpoint-at-risk',
        hint: expect.stringContaining(`on master4 as on master3 (${MANIFEST} and ${CONF})`),
      });
      site.hosts.get('master4').put(CONF, conf('10.0.0.100')).put(MANIFEST, manifest);
      runs(site, 'master4');
      await site.run('master3 master4');
      expectOrder(site, 'stop-sites-vip@master3', 'stop-kube-apiserver@master3');
    });

    it('keeps the last holder until a pod that was set up after the join runs', async () => {
      const site = await withVip(['master3']);
      const fresh = site.hosts.get('master4').put(MANIFEST.replace('/keep', '/.keep'), manifest);
      expect(await (await site.checks('master3 master4'))['second-half']()).toMatchObject([{ level: 'ok' }]);
      await expect(site.run('master3 master4')).rejects.toThrow('master4 runs no keepalived');
      fresh.put(CONF, conf('10.0.0.100')).put(MANIFEST, manifest);
      runs(site, 'master4', false);
      expect((await refusal(site)).code).toBe('endpoint-at-risk');
      expect(site.steps).not.toContain('drain-master3');
      runs(site, 'master4');
      await site.run('master3 master4');
      expect(site.members).toEqual(['master1', 'master2', 'master4']);
    });

    it('asks a reinstalled master for it, too', async () => {
      const site = await withVip(['master1', 'master3']);
      await site.run('master3 master3');
      site.boot('master3');
      expect((await site.work('master3 master3')).refused.hint).toContain('on master3 as on master1');
    });

    it('removes a master only if one that stays can serve it, also at the port of haproxy', async () => {
      expect((await removal(await withVip(['master3']))).message).toContain('no master that stays can');
      const site = await withVip(['master2', 'master3'], 8443);
      expect(await removal(site)).toBeUndefined();
      site.hosts.get('master3').answer('ss -ltn', 'LISTEN 0 128 *:8443 *:*\n');
      expect((await removal(site)).message).toContain('nothing listens on port 8443 of master2');
    });

    it('keeps a master that holds it by unknown means, and stops a keepalived of systemd', async () => {
      const site = await withVip([]);
      const old = site.hosts.get('master3');
      expect(await removal(site)).toBeUndefined();
      old.answer(/^ip -4 -o addr show/, '2: eth0    inet 10.0.0.100/32 scope global eth0\n');
      expect((await removal(site)).hint).toContain('Move the address');
      for (const host of [old, site.hosts.get('master2')])
        host
          .put(CONF, conf('10.0.0.100'))
          .answer(/^systemctl show .* keepalived/, 'ActiveState=active\nUnitFileState=enabled\n');
      const state = await examineInPlaceRemoval(
        site.here,
        await membershipCluster(site.here),
        ['master3'],
        site.others,
      );
      const stop = ordered(planInPlaceRemoval(state).stages).find(
        ({ id }) => id === 'stop-sites-vip@master3',
      );
      expect(stop.plan(await stop.probe(old))).toMatchObject([{ action: 'disable' }, { action: 'stop' }]);
    });
  });

  it('adds the successor of a single master, and names the command to run there', async () => {
    const site = marked(new KubeadmSite(), 'master1');
    const there = expect.stringContaining('run `kube-el7-install nodes replace master1 master2` on master2');
    expect((await site.run('master1 master2')).work.notes).toContainEqual(there);
    expect(site.members).toEqual(['master1', 'master2']);
    expect(await site.work('master1 master2')).toMatchObject({ stages: [], notes: [there] });
    site.here = site.serve(site.hosts.get('master2'));
    site.here.answer(/^ip -4 -o addr show/, '2: eth0    inet 10.0.0.2/24 scope global eth0\n');
    await site.run('master1 master2');
    expect(site.members).toEqual(['master2']);
    expectReplaced(site, 'master1', 'master2');
  });

  it('does not take the only master out', async () => {
    expect((await new KubeadmSite().load('master1 master1')).problems).toMatchObject([
      { wrong: 'is the only master, so it cannot be taken out' },
    ]);
  });
});
