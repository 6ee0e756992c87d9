import { describe, expect, test } from 'vitest';
import { until } from '../lab';
import type { LabHost } from '../lab';
import { AddressWatch } from '../watch/address';
import { expectReportedLoss, loseOthers } from './lost-quorum';
import { installedCluster } from './replaced';
import { complaint, eventsOfType, install, kubectl } from './support';
import { Terminal, wrapped } from './terminal';
import { InstallUnderWay } from './under-way';

const ADMIN = '--kubeconfig /etc/kubernetes/admin.conf';

/** A policy for `kubectl exec` whose webhook does not answer, as if it had run on a lost host. */
const NO_EXEC = {
  apiVersion: 'admissionregistration.k8s.io/v1',
  kind: 'ValidatingWebhookConfiguration',
  metadata: { name: 'no-exec' },
  webhooks: [
    {
      name: 'exec.example.org',
      clientConfig: { url: 'https://127.0.0.1:9/' },
      rules: [{ apiGroups: [''], apiVersions: ['v1'], operations: ['CONNECT'], resources: ['pods/exec'] }],
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
    },
  ],
};

/** One cluster goes through all failures in turn. `long` tests each cause separately and in more variants. */
describe('three masters', () => {
  const cluster = installedCluster();

  test('replace the first master at another address, even if the installer is killed with -9 midway', async () => {
    const since = Date.now();
    const old = cluster().lab.host('master1');
    await cluster().lose({ master1: 'replaced' });
    await cluster().join('master1');
    const before = await keepalivedOn(cluster().lab.host('master3'));
    const installer = InstallUnderWay.start(cluster().survivor('master1'), cluster().putBackCommand);
    await installer.reaches(
      'the member to be added, and not yet promoted',
      event => event.type === 'step-finished' && event.step === `etcd-add-${old.name}`,
    );
    await installer.kill();
    const run = await cluster().putBack('master1');
    expect(complaint(run)).toBe('');
    expect(eventsOfType(run.events, 'run-started')[0]?.resumed).toBe(true);
    await cluster().expectWhole('master1, another address, killed on the way', since);
    const after = await keepalivedOn(cluster().lab.host('master3'));
    expect(after.container).toBe(before.container);
    expect([before.peers.includes(old.address), after.peers.includes(old.address)]).toEqual([true, false]);
    expect(after.peers).toContain(cluster().lab.host('master1').address);

    const vip = new AddressWatch(cluster().lab.vip.address, [old]);
    await old.boot();
    await etcdHasEnded(old);
    expect(vip.seen.flatMap(({ owners }) => owners)).toEqual([]);
    vip.stop();
    await old.powerCut();
    await cluster().expectWhole('the old master1, back from the dead and off again', since);
  });

  test('need no further repair', async () => {
    const run = await cluster().putBack();
    expect(complaint(run)).toBe('');
    // Waits change nothing, and the first run on a host records etcd's cluster ID there.
    const changes = eventsOfType(run.events, 'change-started').map(({ change }) => change);
    const noted = '/var/lib/kube-el7-install/etcd-cluster-id';
    expect(changes.filter(({ kind, title }) => kind !== 'await' && title !== noted)).toEqual([]);
    expect(eventsOfType(run.events, 'step-finished').map(({ step }) => step)).toContain('verify-cluster');
  });

  test('are not restored by --yes alone after two are lost', async () => {
    const survivor = cluster().lab.host('master2');
    lostAt = await loseOthers(cluster(), survivor);
    const run = await install(survivor, 'readd-member --yes --output json');
    expect(run.code).toBe(2);
    expect(run.stdout).toContain('--accept-data-loss');
  });

  test("are restored from the survivor's own data, with the loss that was reported", async () => {
    const survivor = cluster().lab.host('master2');
    const run = await install(survivor, 'readd-member --yes --accept-data-loss --output json');
    expect(complaint(run)).toBe('');
    await expectReportedLoss(cluster(), survivor, lostAt);
  });

  test('regain two masters at once through the screens, one at its old address, although kubectl exec is denied', async () => {
    const survivor = cluster().lab.host('master2');
    const since = Date.now();
    await cluster().writeAnew();
    await cluster().lose({ master1: 'replaced', master3: 'wiped' });
    for (const name of ['master1', 'master3']) await cluster().join(name, survivor);
    await survivor.write('/root/no-exec.json', JSON.stringify(NO_EXEC), 0o600);
    await kubectl(survivor, `${ADMIN} create --filename /root/no-exec.json`);
    await expect(keepalivedOn(survivor)).rejects.toThrow('failed calling webhook');
    const terminal = await Terminal.openInstaller(survivor, 'readd-member');
    try {
      const [one, other] = ['master1', 'master3'].map(role => cluster().lab.host(role).name);
      await terminal.shows(wrapped(`${one} and ${other} can be replaced now`), 180_000);
      await terminal.press('y');
      await terminal.shows(wrapped(`${one}, ${other} are back: etcd has 3 voters`), 600_000);
    } finally {
      await terminal.close();
    }
    await kubectl(survivor, `${ADMIN} delete --filename /root/no-exec.json`);
    await cluster().expectWhole('grown again from master2, by screen', since, { withoutRedundancy: true });
    expect((await keepalivedOn(survivor)).peers).toContain(cluster().lab.host('master1').address);
  });

  let lostAt = 0;
});

/** The container of keepalived on a master, and the peers in the configuration that it has loaded. */
async function keepalivedOn(host: LabHost) {
  const pod = `${ADMIN} --namespace kube-system keepalived-${host.name}`;
  const container = await kubectl(host, `get pod ${pod} -o jsonpath={..containerID}`);
  const text = await kubectl(host, `exec ${pod} -- cat /run/kube-el7-install/keepalived.conf`);
  return { container, peers: /unicast_peer \{([^}]*)\}/.exec(text)?.[1]?.trim().split(/\s+/) ?? [] };
}

/** Waits until etcd on a replaced host that was booted again learns that it is no longer a member. */
async function etcdHasEnded(host: LabHost): Promise<void> {
  const asked =
    "if rpm --quiet -q docker; then docker ps --all --filter name=k8s_etcd --format '{{.Status}}'; else crictl ps --all | grep ' etcd '; fi";
  await until(`etcd on the old ${host.name} to end`, 180_000, async () => {
    const output = await host.succeed(asked);
    if (!/exited/i.test(output)) throw new Error(output || 'it has not been started');
  });
}
