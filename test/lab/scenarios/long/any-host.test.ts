import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Lab, until, type LabHost } from '../../lab';
import { administratorAccess } from '../../watch/api';
import { PodProber } from '../../watch/pod-prober';
import { Writer } from '../../watch/writer';
import { three } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { changesOf, complaint, eventsOf, freshHost, install, type InstallRun } from '../support';
import { killAfter } from '../under-way';

const FLAGS = `--ssh --ssh-key ${siteKey} --yes --output json`;

// Each test continues with the running cluster of the one before it. Only master1 ever gets the installer's archive.
describe('a single master, with blank hosts that it reaches over ssh', () => {
  let lab: Lab;
  let writer: Writer | undefined;
  let prober: PodProber | undefined;
  const host = (name: string) => lab.host(name);
  const first = () => host('master1');
  const kubectl = (words: string, from = first()) =>
    from.succeed(`kubectl --kubeconfig /etc/kubernetes/admin.conf ${words}`);

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
  });

  afterAll(() => Promise.all([writer?.stop(), prober?.stop()]));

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

  /** Starts the writer, and the prober in a pod on worker3, unless they run. */
  async function watch() {
    const access = () => administratorAccess(first(), lab.vip);
    const pods = { image: `${lab.registry.tls}/lab-probe:1`, master: 'master1', worker: host('worker3') };
    writer ??= await Writer.start(await access());
    prober ??= await PodProber.start({ ...pods, access: await access(), withinMs: 120_000 });
    return { writer, prober, since: Date.now() };
  }

  async function expectNothingLost(watched: Awaited<ReturnType<typeof watch>>, masters = three) {
    const { writer, prober, since } = watched;
    await Promise.all([writer.writesAfter(Date.now()), prober.answersAfter(Date.now(), 60_000)]);
    console.log('seconds without an answer in a pod:', prober.without(since));
    for (const name of masters) expect(await writer.lost({ address: host(name).address })).toEqual([]);
  }

  /** Kills a command after a step, and runs it again. */
  async function killedAndFinished(command: string, step: string): Promise<InstallRun> {
    await killAfter(first(), `${command} ${FLAGS}`, step);
    const run = await install(first(), `${command} ${FLAGS}`);
    expect(complaint(run)).toBe('');
    return run;
  }

  /** Ends the master's connection to a new worker while yum runs there, and runs the command again. */
  async function dropAndFinish(worker: LabHost): Promise<void> {
    const command = `nodes add ${worker.name} ${FLAGS}`;
    const dropped = install(first(), command);
    await until('yum to run', 120_000, () =>
      worker.succeed("test -e /var/lib/kube-el7-install && pgrep -f '[y]um.* install'"),
    );
    const sessions = `ss -Htnp sport = :22 dst ${first().address} | grep -o 'pid=[0-9]*' | cut -d = -f 2`;
    await worker.succeed(`kill -9 $(${sessions})`);
    expect(complaint(await dropped)).toMatch(/^exit code 1[^]*connection to \S+ \S+ was lost/);
    expect(complaint(await install(first(), command))).toBe('');
    expect(await kubectl(`get node ${worker.name} --no-headers`)).toContain(' Ready ');
  }

  test('is installed with a worker, in few sessions', async () => {
    await freshHost(lab, 'master1', { registry: 'tls', variables: { CERTIFICATE_RENEWAL: 'no' } });
    await first().succeed('mv /usr/bin/ssh /usr/bin/ssh.real');
    await first().write('/usr/bin/ssh', '#!/bin/sh\necho >>/root/ssh-calls\nexec ssh.real "$@"\n', 0o755);
    await meet(first(), await blank('worker3'));
    expect(complaint(await install(first(), `--vip ${lab.vip.name} --workers worker3 ${FLAGS}`))).toBe('');
    expect(await kubectl('get node worker3 --no-headers')).toContain(' Ready ');
    const calls = (await first().read('/root/ssh-calls')).length;
    console.log(`ssh was started ${calls} times`);
    expect(calls).toBeLessThanOrEqual(60);
  });

  test('gets two workers, but changes none while the key of one is unknown', async () => {
    const watched = await watch();
    const [one, other] = await blank('worker1', 'worker2');
    await meet(first(), [one]);
    const refused = await install(first(), `nodes add worker1 worker2 ${FLAGS}`);
    expect([refused.code, complaint(refused)]).toEqual([2, expect.stringMatching(/ssh-worker2: .*key/)]);
    expect((await one.run('test -e /var/lib/kube-el7-install')).code).toBe(1);

    await dropAndFinish(one);
    await meet(first(), [other]);
    await killedAndFinished('nodes add worker1 worker2', 'kubelet@worker2');
    expect((await kubectl('get nodes --no-headers')).match(/ Ready /g)).toHaveLength(4);
    const again = await install(first(), `nodes add worker1 worker2 ${FLAGS}`);
    expect([complaint(again), changesOf(again)]).toEqual(['', []]);
    await expectNothingLost(watched, ['master1']);
  });

  test('becomes three masters, each with the program', async () => {
    const watched = await watch();
    await meet(first(), await blank('master2', 'master3'));
    await killedAndFinished('masters add master2 master3', 'join@master2');
    await becomesWhole(first(), three.map(host), ['worker1', 'worker2', 'worker3'].map(host));
    for (const name of three) expect(await host(name).succeed('kube-el7-install nodes')).toContain('worker2');
    await expectNothingLost(watched);
  });

  test('loses a live and a dead worker', async () => {
    const watched = await watch();
    await host('worker2').powerCut();
    await killedAndFinished('nodes remove worker1 worker2', 'stop-kubelet@worker1');
    expect(await kubectl('get nodes -o name')).not.toMatch(/worker[12]/);
    const left = 'systemctl is-active kubelet; ls /etc/kubernetes/kubelet.conf; ip link show flannel.1; true';
    expect((await host('worker1').succeed(left)).trim()).toBe('inactive');
    await expectNothingLost(watched);
  });

  test('lets a prepared host repeat a join that was refused', async () => {
    const worker = host('worker1');
    const join = (await first().succeed('kube-el7-install join-command')).trim();
    const refused = await worker.run(`${join} --node-name worker3`);
    expect(refused.stderr).toContain('already exists in the cluster');
    await worker.succeed(`sleep 1; ${join}`, { timeoutMs: 300_000 });
    expect(complaint(await install(first(), `nodes remove worker1 ${FLAGS}`))).toBe('');
    await worker.powerCut();
  });

  test('is replaced by a host that boots seconds after its power cut', async () => {
    const survivor = host('master2');
    const watched = await watch();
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
    await becomesWhole(survivor, three.map(host), [host('worker3')]);
    expect(await fresh.succeed('kube-el7-install nodes')).toContain('worker3');
    await expectNothingLost(watched);
  });
});
