import { beforeAll, describe, expect, it } from 'vitest';
import { memberAdditionSteps } from '../../../source/steps/etcd/add';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply, momentsOf } from '../../support/apply';
import { everything, failing, memberAdditions, of } from './apply';
import { EtcdHost, MASTERS } from '../../commands/install/etcd-host';

const [MASTER, SECOND, THIRD] = MASTERS;
const TOLD = { vip: '10.0.0.100', masters: 'master1,master2,master3' };
const OLD = { ...TOLD, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nETCD_IMAGE=10.0.0.5:5000/etcd:3.3.15-0\n' };

let settings: Settings;
let old: Settings;

beforeAll(async () => {
  settings = await settingsOf(TOLD);
  old = await settingsOf(OLD);
});

describe('etcd', () => {
  it.each([
    ['with learners', () => settings],
    ['without learners', () => old],
  ])(
    'grows from one member to three %s, and a second time there is nothing to do',
    async (_, loadSettings) => {
      const host = new EtcdHost();
      host.behind = 2;
      host.settling = 2;
      await apply(everything(loadSettings()), host);
      expect(host.who).toEqual(['master1', 'master2', 'master3']);
      expect([...host.pods.values()]).toEqual(['etcd-cluster', 'etcd-cluster', 'etcd-cluster']);
      expect([...host.turns.values()]).toEqual(['cluster', 'cluster', 'cluster']);
      expect(host.jobs.size).toBe(0);
      const calls = host.changes.length;
      expect(await apply(everything(loadSettings()), host)).toEqual([]);
      expect(host.changes.length).toBe(calls);
    },
  );

  it.each([
    ['with learners', 38, () => settings],
    ['without learners', 38, () => old],
  ])(
    'reaches the same state %s if it is killed before any of its %d changes and run again',
    async (_, count, loadSettings) => {
      const whole = new EtcdHost();
      const moments = await momentsOf(
        () => whole.copy(),
        before => apply(everything(loadSettings()), whole, before),
      );
      expect(moments.length).toBe(count);
      for (const { host, at } of moments) {
        await apply(everything(loadSettings()), host);
        expect(host.who, at).toEqual(whole.who);
        expect([...host.pods].sort(), at).toEqual([...whole.pods].sort());
        const adds = host.executed.filter(command => / member add /.test(command));
        expect(adds.length, at).toBeLessThanOrEqual(2);
      }
    },
  );

  it('grows with learners without starting kubectl', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    expect(host.executed.filter(line => line.startsWith('kubectl'))).toEqual([]);
  });

  it('never has a voter that has not started', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host, () => {
      for (const member of host.members) expect(member.name !== '' || member.learner).toBe(true);
    });
  });

  it.each([
    ['with learners', () => settings],
    ['without learners', () => old],
  ])(
    'lets a control plane start %s once its member runs and has its vote, and not before',
    async (_, loadSettings) => {
      const host = new EtcdHost();
      const voted: string[] = [];
      await apply(memberAdditions(loadSettings()), host, change => {
        const name =
          change.kind === 'merge' ? /^Allow the control plane on (\S+) to start/.exec(change.title)?.[1] : '';
        if (!name) return;
        expect(host.who).toContain(name);
        expect(host.runs(name)).toBe(true);
        voted.push(name);
      });
      expect(voted).toEqual(['master2', 'master3']);
      const attempts = [...host.turns].map(([name, turn]) => [name, turn.replace(/^vote \w+$/, 'vote')]);
      expect(attempts).toEqual([
        ['master2', 'vote'],
        ['master3', 'vote'],
      ]);
    },
  );

  it.each([
    ['was told to start, as where a run was cut off after the promotion', 'start a', 'vote a'],
    ['has what is left of a turn that was lost', '', 'cluster'],
    ['is past it', 'cluster', 'cluster'],
    ['has it', 'vote a', 'vote a'],
  ])('updates a voter that %s: turn %j -> %j', async (_, before, after) => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings).slice(0, 4), host);
    host.turns.set('master2', before);
    await apply([of(memberAdditions(settings), 'etcd-promote-master2')], host);
    expect(host.turns.get('master2')).toBe(after);
    expect(host.who).toEqual(['master1', 'master2']);
  });

  it('keeps the attempt id when a member is promoted, so that it is not started again', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    const attempt = (turn = ''): string => turn.replace(/^\w+ /, '');
    const started = host.givenTurns.flatMap(turn => /^start (\w+)/.exec(turn)?.[1] ?? []);
    expect(started).toEqual(['master2', 'master3'].map(name => attempt(host.turns.get(name))));
  });

  it('shows the quorum in the step titles', () => {
    expect(memberAdditions(settings).map(({ title }) => title)).toEqual([
      'Save a snapshot of etcd before master2 is added',
      'Add master2 to etcd as a learner (quorum 1 of 1 stays)',
      'Start etcd on master2 (quorum 1 of 1 stays)',
      'Make master2 a voter in etcd (quorum 2 of 2, may lose 0)',
      'Save a snapshot of etcd before master3 is added',
      'Add master3 to etcd as a learner (quorum 2 of 2 stays)',
      'Start etcd on master3 (quorum 2 of 2 stays)',
      'Make master3 a voter in etcd (quorum 2 of 3, may lose 1)',
    ]);
    expect(of(memberAdditions(old), 'etcd-add-master2').title).toBe(
      'Add master2 to etcd (quorum 1 of 1 becomes 2 of 2; writes stop for a second or two)',
    );
  });

  it('can be planned before it exists, without changing anything', async () => {
    const host = new EtcdHost();
    host.pods.clear();
    host.drop('/etc/kubernetes/manifests/etcd-init.yaml');
    for (const step of everything(settings)) {
      if (step.id === 'etcd-swaps-end') continue;
      expect(step.plan(await step.probe(host)).length, step.id).toBeGreaterThan(0);
    }
    expect(host.changes).toEqual([]);
  });

  it('is only waited for if it was started and does not answer', async () => {
    const host = new EtcdHost();
    host.broken.add('master1');
    for (const id of [
      'etcd-add-master2',
      'etcd-start-master2',
      'etcd-promote-master2',
      'etcd-swap-master1',
    ]) {
      const step = of(everything(settings), id);
      expect(
        step.plan(await step.probe(host)).map(({ kind }) => kind),
        id,
      ).toEqual(['await']);
    }
  });
});

describe('a member that does not start', () => {
  it('is removed, and the next try has a new attempt id', async () => {
    const host = new EtcdHost();
    host.broken.add('master2');
    const [snapshot, add, start] = memberAdditionSteps(settings, MASTER, SECOND);
    if (!snapshot || !add || !start) throw new Error('no steps');
    await apply([snapshot, add], host);
    await failing(start, host);
    expect(host.who).toEqual(['master1']);
    expect(host.turns.get('master2')).toBe('wait');
    host.broken.clear();
    await apply(memberAdditionSteps(settings, MASTER, SECOND), host);
    const attempts = host.givenTurns.filter(turn => turn.startsWith('start '));
    expect(new Set(attempts).size).toBe(2);
  });

  it('is reported with the end of its log and the effect on the other members', async () => {
    const host = new EtcdHost();
    host.broken.add('master2');
    const [, add, start] = memberAdditionSteps(settings, MASTER, SECOND);
    if (!add || !start) throw new Error('no steps');
    await apply([add], host);
    await expect(apply([start], host)).rejects.toThrow();
    const report = await start.diagnose?.(host, { code: 'timed-out', message: 'Waited 180 s.' });
    expect(report).toMatchObject({ code: 'etcd-member-not-started' });
    expect(report?.message).toMatch(/The other members are unchanged/);
    expect(report?.seen?.join('\n')).toContain('the last words of etcd-init-master2');
  });

  it('is reported with the state of its node if there is no container yet', async () => {
    const conditions = [
      { type: 'Ready', status: 'Unknown', message: 'Kubelet stopped posting node status.' },
    ];
    const node = { metadata: { name: 'master2' }, status: { conditions } };
    const host = new EtcdHost()
      .answer(/^kubectl .* logs /, {
        code: 1,
        stderr: 'Error from server (NotFound): pods "etcd-init-master2" not found\n',
      })
      .answer(/^kubectl .* get pods /, '')
      .respond(/\/nodes\/master2$/, { status: 200, headers: {}, body: JSON.stringify(node), roundTripMs: 1 });
    const [, , start] = memberAdditionSteps(settings, MASTER, SECOND);
    const report = await start?.diagnose?.(host, { code: 'timed-out', message: 'Waited 20 min.' });
    expect(report?.seen?.[0]).toBe('master2 is not Ready: Kubelet stopped posting node status.');
  });

  it('stays if it is a voter needed for quorum, and the report says that writes stop', async () => {
    const host = new EtcdHost();
    host.broken.add('master2');
    const [, add, start] = memberAdditionSteps(old, MASTER, SECOND);
    if (!add || !start) throw new Error('no steps');
    await apply([add], host);
    await failing(start, host);
    expect(host.who).toEqual(['master1', 'unstarted']);
    expect(host.turns.get('master2')).toMatch(/^start /);
    const report = await start.diagnose?.(host, { code: 'timed-out', message: 'Waited 180 s.' });
    expect(report?.message).toMatch(/accepts no writes until it runs/);
    host.broken.clear();
    host.members.forEach(member => (member.name = member.url.replace(/^.*\.(\d):2380$/, 'master$1')));
    await apply(memberAdditions(old), host);
    expect(host.who).toEqual(['master1', 'master2', 'master3']);
  });

  it('is also removed without learners if the other members have quorum', async () => {
    const host = new EtcdHost();
    await apply(memberAdditionSteps(old, MASTER, SECOND), host);
    host.broken.add('master3');
    const [, add, start] = memberAdditionSteps(old, MASTER, THIRD);
    if (!add || !start) throw new Error('no steps');
    await apply([add], host);
    await failing(start, host);
    expect(host.who).toEqual(['master1', 'master2']);
    expect(host.turns.get('master3')).toBe('wait');
  });

  it('is not restarted or rolled back if it has been a voter, so that it keeps its data', async () => {
    const host = new EtcdHost();
    await apply(memberAdditions(settings), host);
    host.turns.delete('master2');
    host.broken.add('master2');
    const start = of(memberAdditions(settings), 'etcd-start-master2');
    expect(start.plan(await start.probe(host))).toEqual([]);
    expect(start.rollback?.(await start.probe(host))).toEqual([]);
  });
});

describe('adding a member', () => {
  it('waits for the existing members, and names an unhealthy one and the effect on quorum', async () => {
    const host = new EtcdHost();
    await apply(memberAdditionSteps(settings, MASTER, SECOND), host);
    host.broken.add('master2');
    const add = of(memberAdditions(settings), 'etcd-add-master3');
    const failure = { code: 'timed-out', message: '' };
    await expect(apply([add], host)).rejects.toThrow();
    expect(host.who).toEqual(['master1', 'master2']);
    expect(await add.diagnose?.(host, failure)).toMatchObject({
      code: 'etcd-not-healthy',
      message:
        'etcd on master2 is not healthy: 1 of 2 voters are left, and the quorum is 2, so etcd accepts no writes until one more answers.',
    });
  });

  it('is refused while etcd has a member that is not one of the masters', async () => {
    const host = new EtcdHost();
    host.members.push({ id: '255', url: 'https://10.0.0.9:2380', name: '', learner: true });
    const add = of(memberAdditions(settings), 'etcd-add-master2');
    await expect(apply([add], host)).rejects.toThrow(
      /has never run at https:\/\/10\.0\.0\.9:2380, which is not one of/,
    );
    expect(host.changes).toEqual([]);
  });

  it('is refused, with a hint to use readd-member, if a later master is already a member', async () => {
    const host = new EtcdHost();
    host.members.push({ id: '255', url: 'https://10.0.0.3:2380', name: 'master3', learner: false });
    const add = of(memberAdditions(settings), 'etcd-add-master2');
    await expect(apply([add], host)).rejects.toMatchObject({
      report: {
        code: 'etcd-out-of-order',
        hint: 'To replace a former member, run: `kube-el7-install readd-member master2`',
      },
    });
    expect(host.changes).toEqual([]);
  });

  it('resets the turn to "wait" if it fails without learners', async () => {
    const host = new EtcdHost();
    host.answer(/etcdctl .* member add /, { code: 1, stderr: 'Error: context deadline exceeded\n' });
    await failing(of(memberAdditions(old), 'etcd-add-master2'), host);
    expect(host.turns.get('master2')).toBe('wait');
  });
});
