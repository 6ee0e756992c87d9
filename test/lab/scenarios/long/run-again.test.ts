import { describe, expect, test } from 'vitest';
import { until, type LabHost } from '../../lab';
import { namesOf } from '../masters';
import { becomesWhole } from '../masters-state';
import { installedCluster } from '../replaced';
import { changesOf, complaint, home, install, kubectl } from '../support';
import { InstallUnderWay } from '../under-way';

const MANIFESTS = '/etc/kubernetes/manifests';

/** The ID of the running container of a static pod. */
function container(host: LabHost, name: string): Promise<string> {
  return host.succeed(`docker ps --quiet --filter name=k8s_${name}_`);
}

/** Stands in for a later release. A run from a host without it would restart keepalived with the earlier script. */
function getNewerKeepalived(host: LabHost): Promise<string> {
  return host.succeed(`echo '# newer' >>${home}/templates/keepalived-check.sh`);
}

// Each test continues with the cluster of the one before it.
describe('three masters whose commands are run again, abandoned, or run on another host', () => {
  const cluster = installedCluster({});
  const first = () => cluster().lab.host('master1');

  test('restart one at a time for a newer keepalived and a changed apiserver, and keep their record', async () => {
    const { lab, masters } = cluster();
    const old = await container(first(), 'kube-apiserver');
    // The kubelet would read the temporary file of `sed -i` as a second manifest.
    await first().succeed(
      `sed 's/^\\( *- \\)kube-apiserver$/&\\n\\1--v=1/' ${MANIFESTS}/kube-apiserver.yaml >${MANIFESTS}/.new && mv ${MANIFESTS}/.new ${MANIFESTS}/kube-apiserver.yaml`,
    );
    await until('the apiserver to restart', 120_000, async () => {
      // The old container may still be ending beside the new one.
      const now = await container(first(), 'kube-apiserver');
      expect([now === '', now.includes(old)]).toEqual([false, false]);
    });
    await cluster().expectWhole('an apiserver changed by hand', Date.now(), { withoutRedundancy: true });
    await Promise.all(masters.map(getNewerKeepalived));
    const running = () =>
      Promise.all(
        masters.flatMap(host => ['keepalived', 'kube-apiserver'].map(name => container(host, name))),
      );
    const before = await running();

    const since = Date.now();
    const run = await install(
      first(),
      `--yes --output json --vip ${lab.vip.name} --masters ${namesOf(masters)}`,
    );
    expect(complaint(run)).toBe('');
    expect((await running()).map((id, at) => id !== before[at])).toEqual([
      true,
      false,
      true,
      true,
      true,
      true,
    ]);
    await cluster().expectWhole('run again', since);
    for (const host of masters)
      expect(await host.read('/etc/kubernetes/kube-el7-install/written')).toContain('/kubeadm-init.yaml');
  });

  test('print a join command on another master, whose variables name another version', async () => {
    const second = cluster().lab.host('master2');
    const printed = await second.succeed(
      `cd ${home} && ./kube-el7-install join-command --kube-version 1.17.17`,
    );
    expect(printed).toMatch(/^kubeadm join /);
  });

  test('give up an addition that waits for its host', async () => {
    const adding = InstallUnderWay.start(first(), 'masters add master4 --yes --output json');
    await adding.reaches(
      'the wait for master4',
      event => event.type === 'step-started' && event.step === 'join-master4',
    );
    await adding.kill();
    await adding.ended();
    expect(await kubectl(first(), 'get secrets --namespace kube-system')).toContain('master-master4');
    expect(complaint(await install(first(), 'masters remove master4 --yes --output json'))).toBe('');
    expect(await kubectl(first(), 'get secrets,daemonsets --namespace kube-system -o name')).not.toContain(
      'master4',
    );
  });

  test('keep a new master when the host that it has replaced is reset', async () => {
    const old = cluster().lab.host('master3');
    await cluster().lose({ master3: 'replaced' });
    await cluster().join('master3');
    expect(complaint(await cluster().putBack('master3'))).toBe('');
    const uid = () => kubectl(first(), `get node ${old.name} -o jsonpath={.metadata.uid}`);
    const [before, since] = [await uid(), Date.now()];
    await old.boot();
    const announces = (host: LabHost) =>
      until(`flannel to announce ${host.address}`, 180_000, async () => {
        expect(await kubectl(first(), `get node ${old.name} -o yaml`)).toContain(
          `/public-ip: ${host.address}\n`,
        );
      });
    await announces(old);
    const reset = await install(old, 'reset --yes --accept-data-loss --output json');
    expect([complaint(reset), reset.stdout]).toEqual(['', expect.stringContaining('reboot that machine')]);
    await old.powerCut();
    expect(await uid()).toBe(before);
    await cluster().expectWhole('the old master3 was reset', since);

    const replacement = cluster().lab.host('master3');
    await replacement.shutdown();
    await replacement.boot();
    await announces(replacement);
    await becomesWhole(first(), cluster().masters);
  });

  /** Runs the installation twice: the first run restores an object and restarts nothing, the second changes nothing. */
  async function expectRunsOn(host: LabHost, masters: readonly LabHost[]): Promise<void> {
    const running = () =>
      Promise.all(
        masters.map(one =>
          one.succeed(
            "docker ps --format '{{.Names}}' | grep -E '^k8s_(etcd|keepalived|kube-apiserver)' | sort",
          ),
        ),
      );
    const binding = 'clusterrolebinding kubeadm:kubelet-bootstrap';
    await kubectl(host, `--kubeconfig /etc/kubernetes/admin.conf delete ${binding}`);
    const before = await running();
    const command = `--yes --output json --vip ${cluster().lab.vip.name} --masters ${namesOf(masters)}`;
    expect(complaint(await install(host, command))).toBe('');
    await kubectl(host, `get ${binding}`);
    expect(await running()).toEqual(before);
    await cluster().writer.writesAfter(Date.now());
    const again = await install(host, command);
    expect(complaint(again)).toBe('');
    expect(changesOf(again)).toEqual([]);
  }

  test('run the installation on the host that has replaced the first one', async () => {
    await cluster().lose({ master1: 'replaced' });
    await cluster().join('master1');
    expect(complaint(await cluster().putBack('master1'))).toBe('');
    await getNewerKeepalived(first());
    const since = Date.now();
    await expectRunsOn(first(), cluster().masters);
    await cluster().expectWhole('run on the replaced first master', since);
  });

  test('run the installation on the next master once the first one is removed', async () => {
    const [removed, next, last] = cluster().masters as [LabHost, LabHost, LabHost];
    await removed.powerCut();
    expect(complaint(await install(next, `masters remove ${removed.name} --yes --output json`))).toBe('');
    await expectRunsOn(next, [next, last]);
    await becomesWhole(next, [next, last]);
    expect(await cluster().writer.lost({ address: next.address })).toEqual([]);
  });
});
