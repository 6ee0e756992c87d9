import { beforeAll, describe, expect, test } from 'vitest';
import { Lab, until, type LabHost } from '../../lab';
import { alarms } from '../alarms';
import { expire } from '../expired';
import { three } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { changesOf, complaint, freshHost, install, kubectl } from '../support';
import { killAfter } from '../under-way';

const SSH = `--ssh --ssh-key ${siteKey}`;
const JSON_RUN = `${SSH} --yes --output json`;
const minute = 60_000;

// Only master1 gets the installer, and no timer renews anything. Each test continues with the cluster of the one before it.
describe('three masters and a worker whose certificates have all expired', () => {
  let lab: Lab;
  const host = (name: string) => lab.host(name);
  const first = () => host('master1');
  const masters = () => three.map(host);
  const all = () => [...masters(), host('worker1')];

  async function restart(hosts: readonly LabHost[]): Promise<void> {
    await Promise.all(hosts.map(one => one.sync()));
    await Promise.all(hosts.map(one => one.powerCut()));
    await Promise.all(hosts.map(one => one.boot()));
  }

  async function renews(): Promise<void> {
    const { code, stdout, stderr } = await install(first(), `certs renew ${SSH} --yes --output plain`);
    console.log(stdout, stderr);
    for (const one of code === 0 ? [] : all())
      console.log(one.name, (await one.run('journalctl -u kubelet -n 15 --no-pager | cut -c -300')).stdout);
    expect(code).toBe(0);
  }

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    for (const name of [...three, 'worker1']) await lab.original(name);
    await freshHost(lab, 'master1', { variables: { CERTIFICATE_RENEWAL: 'no' } });
    for (const other of all().slice(1)) {
      await other.reset();
      await other.boot();
      await authorize(first(), other);
      await know(first(), other);
    }
    const cluster = `--vip ${lab.vip.name} --masters ${three.join(',')}`;
    expect(complaint(await install(first(), `${cluster} ${JSON_RUN}`))).toBe('');
    expect(complaint(await install(first(), `nodes add worker1 ${JSON_RUN}`))).toBe('');
    await kubectl(first(), 'create configmap before --from-literal kept=yes');
  }, 20 * minute);

  test(
    'come back by one command, which is killed once',
    async () => {
      await Promise.all(all().map(one => expire(one, first())));
      await restart(all());
      const plan = await install(first(), `certs renew ${SSH} --plan`);
      expect([plan.code, plan.stdout], plan.stdout + plan.stderr).toEqual([
        0,
        expect.stringContaining('Renew master3'),
      ]);
      expect((await install(first(), 'certs')).stdout).toContain('EXPIRED');

      await killAfter(first(), `certs renew ${JSON_RUN}`, 'renew-own@master2');
      await renews();
      expect(await kubectl(first(), 'get configmap before -o jsonpath={.data.kept}')).toBe('yes');
      await becomesWhole(first(), masters(), [host('worker1')]);
      const listed = await install(first(), 'certs');
      expect(listed.code, listed.stdout).toBe(0);
      const withKeys = await host('worker1').run('find /etc/kubernetes /var/lib/kube* -name "ca.key"');
      expect(withKeys.stdout).toBe('');
      await until('doctor to find nothing', 3 * minute, async () => {
        expect(await alarms(first(), ['pod-restarts'])).toEqual([]);
      });
      const again = await install(first(), `certs renew ${JSON_RUN}`);
      expect([complaint(again), changesOf(again)]).toEqual(['', []]);
    },
    20 * minute,
  );

  test('get a worker back while a master is off, and name that master', async () => {
    await expire(host('worker1'), first());
    await Promise.all([restart([host('worker1')]), host('master3').powerCut()]);
    const run = await install(first(), `certs renew ${JSON_RUN}`);
    expect([run.code, complaint(run)]).toEqual([1, expect.stringMatching(/hosts-left-out[^]*master3/)]);
    await kubectl(host('worker1'), '--kubeconfig /etc/kubernetes/kubelet.conf get node worker1');
  });
});
