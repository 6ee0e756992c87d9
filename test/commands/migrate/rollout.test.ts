import { beforeAll, describe, expect, it } from 'vitest';
import { parseArguments } from '../../../source/commands/parse';
import { Failure } from '../../../source/engine/failure';
import type { Step } from '../../../source/engine/step';
import { CLUSTER_CA, ETCD_CA, RUNTIME_MIGRATION } from '../../../source/hosts/paths';
import { configurationOf } from '../../diagnosis/recorded';
import { momentsOf } from '../../support/apply';
import { REFUSED } from '../../support/http-answer';
import { threeMasters } from '../masters/grow-host';
import { installed } from '../readd/installed';
import { MigratingCluster } from './migrating-cluster';

const CLAIM = 'kube-el7-install/runtime-migration';
let ca = '';
let otherCa = '';

beforeAll(async () => {
  const master = threeMasters(await installed());
  [ca, otherCa] = [CLUSTER_CA, ETCD_CA].map(({ certPath }) => master.text(certPath) ?? '');
});

async function clusterOf(count: number, ...workers: readonly string[]): Promise<MigratingCluster> {
  const masters = ['master1', 'master2', 'master3'].slice(0, count);
  const record = await configurationOf({ vip: '10.0.0.100', ...(count > 1 && { masters: masters.join() }) });
  return new MigratingCluster({ masters, workers, record, ca });
}

/** The nodes that steps were for, each again whenever it follows another one. */
function order(steps: readonly Step[]): readonly string[] {
  return steps.map(({ id }) => id.split('@')[1] ?? 'master1').filter((name, at, all) => name !== all[at - 1]);
}

/** Runs the command, and kills it before the first change of a step. */
async function killAt(cluster: MigratingCluster, id: string, ...words: readonly string[]): Promise<void> {
  const run = cluster.run(words, (_, step) => {
    if (step.id === id) throw new Error('killed');
  });
  await expect(run).rejects.toThrow('killed');
}

describe('the command line', () => {
  const problems = (line: string) => {
    const parsed = parseArguments(`runtime migrate ${line} --yes`.split(' '), { terminal: false });
    return parsed.kind === 'problems' ? parsed.problems.map(({ wrong, right }) => `${wrong}: ${right}`) : [];
  };

  it.each(['docker', '--ssh --all', 'docker --ssh --all', 'a b --ssh', 'docker a,b --ssh'])(
    'may be %s',
    line => {
      expect(problems(line)).toEqual([]);
    },
  );

  it.each([
    ['containerd worker1', /^is more than runtime migrate accepts: .*--ssh/],
    ['--all', /^requires --ssh/],
    ['worker1 --ssh --all', /^cannot be combined with --all/],
    ['--ssh', /`kube-el7-install runtime migrate containerd --ssh --all`/],
    ['docker --ssh', /`kube-el7-install runtime migrate docker --ssh --all`/],
  ])('may not be %s', (line, text) => {
    expect(problems(line)).toEqual([expect.stringMatching(text)]);
  });
});

describe('runtime migrate --ssh', () => {
  it('moves workers, the other masters and this one, each alone; a second run changes nothing', async () => {
    const cluster = await clusterOf(3, 'worker1', 'worker2');
    const steps = await cluster.run([], () => expect(cluster.down.length).toBeLessThan(2));
    expect(order(steps)).toEqual(['worker1', 'worker2', 'master2', 'master3', 'master1']);
    expect([cluster.moved.length, cluster.down]).toEqual([5, []]);
    for (const { name, seen } of cluster.hosts)
      expect(seen).toEqual([`web.${name} evicted`, expect.stringMatching(/^docker stopped: [^,]*$/)]);
    expect(await cluster.run()).toEqual([]);
  });

  it('touches only the named nodes, and takes them back with the command that it records', async () => {
    const cluster = await clusterOf(3, 'worker1', 'worker2');
    const { revertedBy } = await (await cluster.command('master2,worker2')).work();
    expect(revertedBy).toBe('kube-el7-install runtime migrate docker master2 worker2 --ssh');
    expect(order(await cluster.run(['master2,worker2']))).toEqual(['worker2', 'master2']);
    expect([cluster.host('worker1').calls, cluster.host('master3').calls]).toEqual([[], []]);
    await cluster.run(['docker', 'master2', 'worker2']);
    expect([cluster.moved, cluster.down]).toEqual([[], []]);
  });

  it("gives each node its own registry's CA, not this master's", async () => {
    const cluster = await clusterOf(1, 'worker1');
    cluster.host('master1').put('/etc/docker/certs.d/10.0.0.5:5000/ca.crt', ca);
    cluster.host('worker1').put('/etc/docker/certs.d/10.0.0.5:5000/ca.crt', otherCa);
    // Over ssh, this path would be read from the master.
    expect((await cluster.command()).settings.registry.caFile).toBeUndefined();
    await cluster.run();
    const copies = cluster.hosts.map(host => host.text('/etc/containerd/certs.d/10.0.0.5:5000/ca.crt'));
    expect(copies).toEqual([ca, otherCa]);
  });

  it.each([1, 3])('with %i masters is finished by a second run, wherever it was killed', async count => {
    const whole = await clusterOf(count, 'worker1');
    const moments = await momentsOf(
      () => whole.copy(),
      before => whole.run([], before),
    );
    const sample = moments.filter((_, index) => index % (4 * count - 1) === 0);
    expect(sample.length).toBeGreaterThan(8);
    for (const { host: cluster, at } of sample) {
      await cluster.run([], () => expect(cluster.down.length, at).toBeLessThan(2));
      expect([at, cluster.moved.length, cluster.down]).toEqual([at, count + 1, []]);
    }
  });

  it('first finishes the node that a killed run has left, and refuses to move others without it', async () => {
    const cluster = await clusterOf(3, 'worker1');
    await killAt(cluster, 'migrate-start@master3', 'master3');
    expect(await (await cluster.command('worker1')).found('neighbours')).toMatchObject([
      { level: 'fatal', fix: expect.stringContaining('`master3 --ssh`') as string },
      { level: 'warning' },
    ]);
    expect(await (await cluster.command()).found('neighbours')).toMatchObject([{ level: 'ok' }]);
    expect(order(await cluster.run())).toEqual(['master3', 'worker1', 'master2', 'master1']);
  });

  it('first finishes a node that only has the claim', async () => {
    const cluster = await clusterOf(1, 'worker1', 'worker2');
    cluster.host('worker2').annotations.set(CLAIM, 'drained');
    expect(order(await cluster.run())).toEqual(['worker2', 'worker1', 'master1']);
  });

  it('brings one of two masters back without the API, and does not succeed while the other is left', async () => {
    const cluster = await clusterOf(2, 'worker1');
    await killAt(cluster, 'migrate-start@master2');
    const { stages } = await (await cluster.command()).work();
    expect(new Set(stages[0].steps.map(({ lease }) => lease))).toEqual(new Set(['unawaited']));
    await expect(cluster.run()).rejects.toMatchObject({ report: { code: 'migration-incomplete' } });
    expect([cluster.moved, cluster.down]).toEqual([['master2', 'worker1'], []]);
    expect(order(await cluster.run())).toEqual(['master1']);
  });

  it('stops at a node that fails, and says how to go on or back', async () => {
    const cluster = await clusterOf(1, 'worker1', 'worker2');
    cluster.host('worker1').answer(/^docker stop /, { code: 1, stderr: 'it hangs' });
    await expect(cluster.run()).rejects.toThrow(/Stop 1 containers/);
    expect([cluster.down, cluster.host('worker2').changes]).toEqual([['worker1'], []]);
    const [{ steps }] = (await (await cluster.command()).work()).stages;
    const report = await steps[0].diagnose?.(cluster.host('worker1'), {
      code: 'a',
      message: 'b',
      hint: 'Look.',
    });
    expect(report?.hint).toMatch(
      /^Look\. .*at worker1, before worker2 and master1.*`kube-el7-install runtime migrate docker worker1 --ssh`/,
    );
  });

  it('names the pods of all nodes that lose data', async () => {
    const cluster = await clusterOf(1, 'worker1', 'worker2');
    const [found] = (await (await cluster.command('worker1', 'worker2')).found('losses')) ?? [];
    expect(found.message).toMatch(/web\.worker1 .*web\.worker2 /);
  });
});

describe('runtime migrate --ssh refuses', () => {
  it('all unknown names at once', async () => {
    const cluster = await clusterOf(1, 'worker1');
    await expect(cluster.command('crio', 'worker1', 'worker9')).rejects.toThrow(/"crio".*"worker9"/);
  });

  it('a host that is not reached, of another cluster, or not upgraded, each in its check', async () => {
    const cluster = await clusterOf(3, 'worker1', 'worker2');
    const fail = () => Promise.reject(new Failure({ code: 'ssh-unreachable', message: 'ssh fails.' }));
    Object.assign(cluster.host('worker1'), { read: fail, query: fail });
    cluster.host('worker2').put(CLUSTER_CA.certPath, otherCa);
    cluster.host('master3').packages.set('kubelet', '1.19.16');
    const { work, found } = await cluster.command();
    const codes = { worker1: 'ssh-unreachable', worker2: 'other-cluster', master3: 'migration-refused' };
    for (const [name, code] of Object.entries(codes))
      await expect(found(`ssh-${name}`)).rejects.toMatchObject({ report: { code } });
    expect(await work()).toMatchObject({ stages: [], refused: {} });
  });

  it.each([
    ['worker1', 'ssh-worker1'],
    ['master1', 'this-master'],
  ])('%s if one of its own checks fails, unless it is moved', async (name, id) => {
    const cluster = await clusterOf(1, 'worker1');
    const host = cluster.host(name);
    const flags = host.text('/etc/sysconfig/kubelet') ?? '';
    host.put('/etc/sysconfig/kubelet', flags.replace('="', '="--container-runtime=docker '));
    const message = expect.stringMatching(new RegExp(`^${name}: .*--container-runtime`)) as string;
    expect(await (await cluster.command()).found(id)).toContainEqual(
      expect.objectContaining({ level: 'fatal', message }),
    );
    host.put('/etc/sysconfig/kubelet', flags);
    await cluster.run([name]);
    expect(await (await cluster.command()).found(id)).toMatchObject([{ level: 'ok' }]);
  });

  it('an unhealthy master before the first worker, but only if a master is to move', async () => {
    const cluster = await clusterOf(3, 'worker1');
    for (const host of cluster.hosts) host.respond(/^https:\/\/10\.0\.0\.3:2381/, REFUSED);
    expect(await (await cluster.command('worker1', 'master2')).found('neighbours')).toMatchObject([
      { level: 'fatal', message: expect.stringMatching(/^master3 is not healthy/) as string },
    ]);
    expect(await (await cluster.command('worker1')).found('neighbours')).toMatchObject([{ level: 'ok' }]);
  });

  it('to start without the API, unless it continues a master', async () => {
    const cluster = await clusterOf(1, 'worker1');
    cluster.host('master1').running.docker = [];
    const { work, found } = await cluster.command();
    expect(await found('neighbours')).toMatchObject([{ level: 'fatal', code: 'cluster-silent' }]);
    expect(await work()).toMatchObject({ stages: [], refused: { code: 'cluster-silent' } });
    cluster.host('master1').put(RUNTIME_MIGRATION, 'containerd\n');
    expect((await work()).stages.map(({ id }) => id)).toEqual(['node-master1', 'rest']);
  });
});
