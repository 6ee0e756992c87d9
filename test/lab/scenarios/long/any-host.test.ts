import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Lab, until, type LabHost } from '../../lab';
import { administratorAccess } from '../../watch/api';
import { PodProber } from '../../watch/pod-prober';
import { Writer } from '../../watch/writer';
import { three } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { complaint, eventsOf, eventsOfType, freshHost, install, type InstallRun } from '../support';
import { killAfter } from '../under-way';

const FLAGS = `--ssh --ssh-key ${siteKey} --yes --output json`;

// Each test continues with the running cluster of the one before it, also in a later run. Only master1 ever gets the installer's archive.
describe('a single master, with blank hosts that it reaches over ssh', () => {
  let lab: Lab;
  let writer: Writer | undefined;
  const host = (name: string) => lab.host(name);
  const first = () => host('master1');
  const kubectl = (words: string, from = first()) =>
    from.succeed(`kubectl --kubeconfig /etc/kubernetes/admin.conf ${words}`);

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
  });

  afterAll(() => writer?.stop());

  async function blank(...names: readonly string[]): Promise<readonly LabHost[]> {
    for (const name of names) await lab.original(name);
    const made = names.map(async name => {
      await host(name).reset();
      await host(name).boot();
      return host(name);
    });
    return Promise.all(made);
  }

  async function meet(from: LabHost, hosts: readonly LabHost[]): Promise<void> {
    for (const one of hosts) {
      await authorize(from, one);
      await know(from, one);
    }
  }

  async function write(): Promise<Writer> {
    return (writer ??= await Writer.start(await administratorAccess(first(), lab.vip)));
  }

  async function expectNothingLost(): Promise<void> {
    const writes = await write();
    await writes.writesAfter(Date.now());
    for (const name of three) expect(await writes.lost({ address: host(name).address })).toEqual([]);
  }

  /** Kills a command after a step, and runs it again. */
  async function killedAndFinished(command: string, step: string): Promise<InstallRun> {
    await write();
    await killAfter(first(), `${command} ${FLAGS}`, step);
    const run = await install(first(), `${command} ${FLAGS}`);
    expect(complaint(run)).toBe('');
    return run;
  }

  test('is installed', async () => {
    await freshHost(lab, 'master1', { registry: 'tls' });
    expect(complaint(await install(first(), `--yes --output json --vip ${lab.vip.name}`))).toBe('');
  });

  test('gets two workers, but changes none while the key of one is unknown', async () => {
    const [one, other] = await blank('worker1', 'worker2');
    await meet(first(), [one]);
    const refused = await install(first(), `nodes add worker1 worker2 ${FLAGS}`);
    expect([refused.code, complaint(refused)]).toEqual([2, expect.stringMatching(/ssh-worker2: .*key/)]);
    expect((await one.run('test -e /var/lib/kube-el7-install')).code).toBe(1);

    await meet(first(), [other]);
    await killedAndFinished('nodes add worker1 worker2', 'kubelet@worker2');
    expect((await kubectl('get nodes --no-headers')).match(/ Ready /g)).toHaveLength(3);
    const again = await install(first(), `nodes add worker1 worker2 ${FLAGS}`);
    expect([complaint(again), eventsOfType(again.events, 'change-started')]).toEqual(['', []]);
  });

  test('becomes three masters, each with the program', async () => {
    const access = await administratorAccess(first(), lab.vip);
    const image = `${lab.registry.tls}/lab-probe:1`;
    const inPod = await PodProber.start({
      access,
      image,
      master: 'master1',
      worker: host('worker1'),
      withinMs: 120_000,
    });
    try {
      await meet(first(), await blank('master2', 'master3'));
      await killedAndFinished('masters add master2 master3', 'join@master2');
      await becomesWhole(first(), three.map(host), [host('worker1'), host('worker2')]);
      await inPod.answersAfter(Date.now(), 60_000);
    } finally {
      await inPod.stop();
    }
    for (const name of three) expect(await host(name).succeed('kube-el7-install nodes')).toContain('worker2');
    await expectNothingLost();
  });

  test('loses a live and a dead worker', async () => {
    await host('worker2').powerCut();
    await killedAndFinished('nodes remove worker1 worker2', 'stop-kubelet@worker1');
    expect(await kubectl('get nodes -o name')).not.toContain('worker');
    const left = 'systemctl is-active kubelet; ls /etc/kubernetes/kubelet.conf; ip link show flannel.1; true';
    expect((await host('worker1').succeed(left)).trim()).toBe('inactive');
    await host('worker1').powerCut();
    await expectNothingLost();
  });

  test('is replaced by a host that boots seconds after its power cut', async () => {
    const survivor = host('master2');
    await write();
    const fresh = await lab.replace('master1');
    await fresh.boot();
    await meet(survivor, [fresh]);
    const command = `kube-el7-install readd-member ${FLAGS}`;
    const killed = survivor.start(command, { timeoutMs: 15 * 60_000 });
    let ended = false;
    void killed.result.finally(() => (ended = true));
    await until('the new host to join', 10 * 60_000, () => {
      if (!ended) expect(killed.output()).toContain('"step-finished","step":"join@master1"');
    });
    expect(ended ? killed.output().slice(-4000) : '').toBe('');
    await survivor.succeed("pkill -9 -f '[s]tart.cjs engine'");
    await killed.result;
    const run = await survivor.run(command, { timeoutMs: 15 * 60_000 });
    expect(complaint({ ...run, events: eventsOf(run.stdout) })).toBe('');
    await becomesWhole(survivor, three.map(host));
    await expectNothingLost();
  });
});
