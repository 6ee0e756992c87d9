import { beforeAll, describe, expect, it } from 'vitest';
import type { Step } from '../../../source/engine/step';
import { stages } from '../../../source/commands/install';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply, momentsOf, ordered, type Moment } from '../../support/apply';
import { ClusterHost, MASTER } from './cluster-host';
import { initObjects } from '../../fakes/kubeadm-objects';

const TEXT = 'DOCKER_REGISTRY=10.0.0.5:5000\nTILLER=yes\n';
const CANARY = 'abcdef.0123456789abcdef';

let settings: Settings;
let finished: ClusterHost;
/** The host before each change of a run, with what that change was. */
let moments: readonly Moment<ClusterHost>[];

beforeAll(async () => {
  settings = await settingsOf({ text: TEXT, token: CANARY });
  finished = new ClusterHost();
  moments = await momentsOf(
    () => finished.copy(),
    before => apply(ordered(stages(settings, MASTER)), finished, before),
  );
}, 60_000);

describe('an installation', () => {
  it('changes nothing when it is run a second time', async () => {
    const host = finished.copy();
    expect(await apply(ordered(stages(settings, MASTER)), host)).toEqual([]);
    expect(host.changes).toEqual([]);
  });

  it('makes files with secrets readable only by root', () => {
    for (const [path, mode] of finished.modes()) {
      const text = finished.text(path) ?? '';
      const secret = text.includes('PRIVATE KEY') || text.includes(CANARY) || /key-data|tls\.key/.test(text);
      if (secret) expect([path, mode]).toEqual([path, 0o600]);
    }
  });

  it('never names the token in an argument', () => {
    expect(finished.calls.filter(call => call.what.includes(CANARY))).toEqual([]);
    expect(finished.text('/var/lib/kube-el7-install/kubeadm-init.yaml')).toContain(CANARY);
    expect(finished.text('/var/lib/kube-el7-install/join-worker')).toMatch(
      new RegExp(
        `^kubeadm join 10\\.0\\.0\\.1:6443 --token ${CANARY} --discovery-token-ca-cert-hash sha256:[0-9a-f]{64}\\n$`,
      ),
    );
  });

  it("gives kubectl and patches a longer timeout than the apiserver's request timeout", () => {
    const runs = moments.flatMap(({ change }) =>
      change.kind === 'run' && change.command.file === 'kubectl' ? [change] : [],
    );
    const patches = moments.flatMap(({ change }) => (change.kind === 'merge' ? [change] : []));
    expect(runs.length).toBeGreaterThan(2);
    expect(patches.map(({ request }) => request.url).join()).toContain('/cluster-info');
    for (const { title, request } of patches) expect(request.timeoutMs, title).toBeGreaterThan(34_000);
    // --request-timeout of the apiserver.
    for (const { title, timeoutMs } of runs) expect(timeoutMs, title).toBeGreaterThan(60_000);
  });

  it('keeps a flannel network configuration that the site has changed', async () => {
    const host = finished.copy();
    const { objects } = host.state;
    const path = [...objects.keys()].find(one => one.endsWith('/kube-flannel-cfg')) ?? '';
    const found = objects.get(path) as { readonly data: object };
    const network = '{"Network": "10.244.0.0/16", "Backend": {"Type": "host-gw"}}';
    objects.set(path, { ...found, data: { ...found.data, 'net-conf.json': network } });
    const daemon = [...objects.keys()].find(one => one.endsWith('/kube-flannel-ds')) ?? '';
    objects.delete(daemon);
    await apply(ordered(stages(settings, MASTER)), host);
    expect(objects.has(daemon)).toBe(true);
    expect(objects.get(path)).toMatchObject({ data: { 'net-conf.json': network } });
  });

  it("keeps the clusters that somebody has added to root's kubeconfig", async () => {
    const host = finished.copy();
    host.put('/root/.kube/config', `${host.text('/root/.kube/config') ?? ''}x:\n  server: https://dev\n`);
    expect(await apply(ordered(stages(settings, MASTER)), host)).toEqual([]);
  });

  it('reaches the same state if it is killed before any change and run again', async () => {
    // One pull is like the other.
    const writes = moments.filter(
      ({ step }, at) => !step.startsWith('pull-') || moments[at - 1]?.step !== step,
    );
    expect(writes.length).toBeGreaterThan(35);
    for (const { host: before, change, step } of writes) {
      const host = before.copy();
      const where = `killed before ${change.kind} of ${step}`;
      await apply(ordered(stages(settings, MASTER)), host);
      expect([...host.state.objects.keys()].sort(), where).toEqual([...finished.state.objects.keys()].sort());
      expect(host.modes(), where).toEqual(finished.modes());
      expect(await apply(ordered(stages(settings, MASTER)), host), where).toEqual([]);
    }
  }, 120_000);
});

describe('kubeadm init', () => {
  it.each(initObjects.map((_, count) => count))(
    'is resumed after it was interrupted with %i objects created',
    async count => {
      const host = momentOf('kubeadm-init');
      host.initObjects = count;
      const steps = ordered(stages(settings, MASTER));
      await expect(apply(steps, host)).rejects.toThrow(/kubeadm init/);
      host.initObjects = Infinity;
      await apply(steps, host);
      expect(await apply(steps, host)).toEqual([]);
    },
  );

  it('is not run again for a finished control plane that does not answer', async () => {
    const host = finished.copy();
    host.state.apiserver = false;
    host.answer('systemctl start kubelet.service', () => {
      host.state.apiserver = true;
      return {};
    });
    await apply(ordered(stages(settings, MASTER)), host);
    expect(host.executed).toContain('systemctl start kubelet.service');
    expect(host.executed.filter(command => command.startsWith('kubeadm'))).toEqual([]);
  });

  it.each([
    ['/etc/kubernetes/pki/apiserver.key', 'a key cut short'],
    ['/etc/kubernetes/pki/apiserver.crt', 'a certificate cut short'],
    ['/etc/kubernetes/pki/ca.key', 'a CA cut short before anything ran with it'],
    ['/etc/kubernetes/pki/sa.key', 'the service accounts’ key cut short before anything ran with it'],
    ['/etc/kubernetes/pki/sa.pub', 'their public key cut short'],
    ['/etc/kubernetes/admin.conf', 'a kubeconfig cut short'],
  ])('recovers from a power cut that left %s empty: %s', async path => {
    const host = momentOf('kubeadm-init');
    host.put(path, '', 0o600);
    const steps = ordered(stages(settings, MASTER));
    await apply(steps, host);
    expect(host.text(path)).not.toBe('');
    expect(await apply(steps, host)).toEqual([]);
  });

  it.each(['/var/lib/kubelet/config.yaml', '/etc/kubernetes/manifests/kube-scheduler.yaml'])(
    'recovers from a power cut that left %s empty',
    async path => {
      const host = momentOf('kubeadm-init');
      const steps = ordered(stages(settings, MASTER));
      host.initObjects = 2;
      await expect(apply(steps, host)).rejects.toThrow();
      host.initObjects = Infinity;
      host.put(path, '');
      host.state.etcd = false;
      host.state.apiserver = false;
      await apply(steps, host);
      expect(host.text(path)).toContain('kind');
    },
  );
});

describe('a finished cluster', () => {
  it('is refused with other settings, and stays unchanged', async () => {
    const other = { ...settings, podSubnet: '10.99.0.0/16' };
    const host = finished.copy();
    await expect(apply(ordered(stages(other, MASTER)), host)).rejects.toMatchObject({
      report: { seen: ['POD_SUBNET: now 10.99.0.0/16, created with 10.244.0.0/16'] },
    });
    expect(host.changes).toEqual([]);
  });

  it('that an earlier version made with the same settings is accepted', async () => {
    const path = '/var/lib/kube-el7-install/kubeadm-init.yaml';
    const host = finished.copy();
    const own = host.text(path) ?? '';
    const earlier = own
      .replace('https://127.0.0.1:2379', 'https://10.0.0.1:2379')
      .replace('description: created by', 'description: made by')
      .replace(/^kubeAPI.*\n/gm, '');
    host.put(path, earlier, 0o600);
    await apply(ordered(stages(settings, MASTER)), host);
    expect(host.changes.map(({ what }) => what)).toEqual([path]);
    expect(host.text(path)).toBe(own);
  });

  it.each([{ leaseSeconds: 60 }, { controlPlaneSeconds: 600 }])(
    'is refused with other timings, and stays unchanged: %j',
    async other => {
      const slow = { ...settings, timings: { ...settings.timings, ...other } };
      const host = finished.copy();
      await expect(apply(ordered(stages(slow, MASTER)), host)).rejects.toThrow(/created with other settings/);
      expect(host.changes).toEqual([]);
    },
  );

  it('is refused if it was created with custom timings and none are given now', async () => {
    const path = '/var/lib/kube-el7-install/kubeadm-init.yaml';
    const host = finished.copy();
    const args = 'controllerManager:\n  extraArgs:\n    leader-elect-lease-duration: 60s\ndns:\n';
    host.put(path, (host.text(path) ?? '').replace(/^dns:\n/m, args), 0o600);
    await expect(apply(ordered(stages(settings, MASTER)), host)).rejects.toMatchObject({
      report: { seen: ['LEADER_ELECTION_LEASE: now not set, created with 60s'] },
    });
  });

  it("has a manual change to flannel's DaemonSet reverted", async () => {
    const host = finished.copy();
    const path = '/apis/apps/v1/namespaces/kube-system/daemonsets/kube-flannel-ds';
    const daemon = host.state.objects.get(path) as { spec: { template: { spec: object } } };
    host.state.objects.set(path, {
      ...daemon,
      spec: {
        ...daemon.spec,
        template: { ...daemon.spec.template, spec: { ...daemon.spec.template.spec, hostNetwork: false } },
      },
    });
    expect(await apply(ordered(stages(settings, MASTER)), host)).toEqual(['flannel']);
    expect(host.state.objects.get(path)).toEqual(daemon);
  });

  it.each([
    ['etcd', /etcd at 10\.0\.0\.1:2379 answers clients without a certificate/],
    ['tiller', /accepts clients without a certificate/],
  ])('fails verification if %s accepts clients without a certificate', async (open, message) => {
    const host = finished.copy();
    if (open === 'etcd') {
      host.respond(/:2379\/health$/, { status: 200, headers: {}, body: '{"health":"true"}', roundTripMs: 1 });
    } else host.answer(/^openssl s_client /, 'Verify return code: 0 (ok)');
    await expect(apply(ordered(stages(settings, MASTER)), host)).rejects.toThrow(message);
  });
});

describe('a master with a VIP', () => {
  const VIP_TEXT = `${TEXT}VRRP_VERSION=2\n`;
  const withVip = (given: Settings): readonly Step[] => ordered(stages(given, MASTER));

  it.each(['10.0.0.100', 'vip.lab'])('is reached at %s by everything but its own controllers', async vip => {
    const given = await settingsOf({ text: VIP_TEXT, vip, token: CANARY });
    const host = new ClusterHost();
    await apply(withVip(given), host);
    const server = (path: string): string => /server: (\S+)/.exec(host.text(path) ?? '')?.[1] ?? '';
    expect(['admin', 'kubelet'].map(name => server(`/etc/kubernetes/${name}.conf`))).toEqual([
      `https://${vip}:6443`,
      `https://${vip}:6443`,
    ]);
    expect(server('/root/.kube/config')).toBe(`https://${vip}:6443`);
    expect(server('/etc/kubernetes/scheduler.conf')).toBe('https://10.0.0.1:6443');
    expect(host.text('/var/lib/kube-el7-install/join-worker')).toContain(`kubeadm join ${vip}:6443 `);
    const changes = host.changes.length;
    expect(await apply(withVip(given), host)).toEqual([]);
    expect(host.changes.length).toBe(changes);
  });

  it('makes the VRRP password readable only by root, and restores its file if it is lost', async () => {
    const given = await settingsOf({ text: VIP_TEXT, vip: '10.0.0.100', token: CANARY });
    const host = new ClusterHost();
    await apply(withVip(given), host);
    const path = '/var/lib/kube-el7-install/keepalived-password';
    const password = host.text(path) ?? '';
    expect(password).toMatch(/^[A-Za-z0-9]{8}$/);
    for (const [file, mode] of host.modes()) {
      if (host.text(file)?.includes(password) === true) expect([file, mode]).toEqual([file, 0o600]);
    }
    expect(host.calls.filter(call => call.what.includes(password))).toEqual([]);
    host.drop(path);
    expect(await apply(withVip(given), host)).toEqual(['keepalived']);
    expect(host.text(path)).toBe(password);
  });

  it('recreates certificates if the VIP changes before kubeadm init has run', async () => {
    const host = new ClusterHost();
    const before = await settingsOf({ text: TEXT, vip: '10.0.0.100', token: CANARY });
    await expect(
      apply(withVip(before), host, (_, step) => {
        if (step.id === 'kubeadm-init') throw new Error('killed');
      }),
    ).rejects.toThrow('killed');
    const given = await settingsOf({ text: TEXT, vip: 'vip.lab', token: CANARY });
    const changed = await apply(withVip(given), host);
    expect(changed).toEqual(
      expect.arrayContaining(['kubeadm-config', 'cluster-certificates', 'kubeadm-init']),
    );
    expect(host.text('/etc/kubernetes/admin.conf')).toContain('https://vip.lab:6443');
  });
});

function momentOf(step: string): ClusterHost {
  const moment = moments.find(one => one.step === step);
  if (moment === undefined) throw new Error(`${step} changed nothing`);
  return moment.host.copy();
}
