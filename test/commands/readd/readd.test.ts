import { beforeAll, describe, expect, it } from 'vitest';
import type { Step } from '../../../source/engine/step';
import { examine } from '../../../source/diagnosis/examine';
import { apply, momentsOf, type Before } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import { installed, type Installed } from './installed';
import { ReaddHost } from './readd-host';
import { recoveryWork } from './recovery';

const GIVEN = { command: 'readd-member' } as never;
const [, SECOND] = MASTERS;

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** The steps that the command plans now, without etcdctl and the cluster verification. */
async function steps(host: ReaddHost): Promise<readonly Step[]> {
  const { stages } = await recoveryWork(host, GIVEN);
  return stages.flatMap(stage => stage.steps).filter(({ id }) => id !== 'etcdctl' && id !== 'verify-cluster');
}

async function mend(host: ReaddHost, before?: Before): Promise<readonly string[]> {
  return apply(await steps(host), host, before);
}

/** How a master is lost, and n: the run is killed before every nth change, as certificates are slow. */
const cases: readonly (readonly [string, () => ReaddHost, number])[] = [
  ['one with an empty disk', () => new ReaddHost(made).empty('master3'), 1],
  ['one with another address', () => new ReaddHost(made).replace('master3', '10.0.0.13'), 7],
  [
    'the first one, with another address',
    () => new ReaddHost(made, SECOND).replace('master1', '10.0.0.11'),
    13,
  ],
  ['the first one, with an empty disk', () => new ReaddHost(made, SECOND).empty('master1'), 2],
];

describe('re-adding masters', () => {
  it.each(cases)('%s: etcd is healthy again, and a second run changes nothing', async (_, begin) => {
    const host = begin();
    expect((await examine(host))?.verdict).toBe('readd');
    await mend(host);
    expect([...host.who].sort()).toEqual(['master1', 'master2', 'master3']);
    expect([...host.pods.values()]).toEqual(['etcd-cluster', 'etcd-cluster', 'etcd-cluster']);
    expect([...host.turns.values()]).toEqual(['cluster', 'cluster', 'cluster']);
    expect(await examine(host)).toMatchObject({ verdict: 'whole' });
    const again = await steps(host);
    expect(
      again.map(({ id }) => id.replace(/-master\d$/, '')).filter((id, i, ids) => ids.indexOf(id) === i),
    ).toEqual([
      ...['etcd-swap', 'etcd-swaps-end', 'own-etcd', 'master', 'verify-etcd', 'dns-apart'],
      'seal-prepare',
      'seal-keys',
    ]);
    expect(await apply(again, host)).toEqual([]);
  });

  it("admits no host that has taken a lost master's name at an address that the name does not have", async () => {
    const host = new ReaddHost(made).replace('master3', '10.0.0.66');
    host.answer('getent ahostsv4 master3', '10.0.0.3 STREAM master3\n');
    expect(await recoveryWork(host, GIVEN)).toMatchObject({
      stages: [],
      refused: { code: 'master-other-address' },
    });
  });

  it('removes no old member while another member is unhealthy', async () => {
    const host = new ReaddHost(made).empty('master3');
    const mending = mend(host, (_, { id }) => {
      if (id === 'masters-remove-master3') host.broken.add('master2');
    });
    await expect(mending).rejects.toThrow('Timed out');
    expect(host.executed.filter(command => command.includes(' member remove '))).toEqual([]);
  });

  it('saves and removes nothing if all are healthy, and says so in the summary', async () => {
    const host = new ReaddHost(made);
    host.answer(/^ip /);
    const { stages, summarize } = await recoveryWork(host, GIVEN);
    expect(stages.map(({ id }) => id)).toEqual(['swap', 'tell', 'verify']);
    expect((await summarize?.(host))?.notes).toEqual([
      'All 3 etcd members are healthy: quorum 2 of 3, may lose 1.',
    ]);
  });

  it('names in the summary a master whose replacement it cannot finish yet', async () => {
    const host = new ReaddHost(made).empty('master3');
    host.answer(/^ip /);
    host.turns.set('master2', 'vote 1');
    host.booting.add('master2');
    const { summarize } = await recoveryWork(host, { command: 'readd-member', planOnly: true } as never);
    expect((await summarize?.(host))?.notes.slice(0, 3)).toEqual([
      'master3 is back: etcd has 3 voters, quorum 2 of 3, may lose 1.',
      'master2 is left unchanged: it can vote, but accepts no clients yet: its addition was interrupted.',
      'Run `kube-el7-install readd-member` again when all nodes are Ready.',
    ]);
  });

  it('removes a Job left by an interrupted run, even if the API times out at first', async () => {
    const host = new ReaddHost(made);
    host.jobs.set('master3', 'Complete');
    // Once during the diagnosis, and once in the step's probe.
    host.silentJobs = 2;
    expect(await mend(host)).toEqual(['etcd-swaps-end']);
    expect([host.silentJobs, ...host.jobs]).toEqual([0]);
  });

  it.each(cases)(
    '%s: has the same result if the run is killed and repeated',
    async (_, begin, each) => {
      const whole = begin();
      const moments = await momentsOf(
        () => whole.copy(),
        before => mend(whole, before),
      );
      expect(moments.length).toBeGreaterThan(20);
      for (const { host, at } of moments.filter((_, index) => index % each === 0)) {
        await mend(host).catch((error: unknown) => expect.fail(`after ${at}: ${String(error)}`));
        for (const { hostname } of MASTERS)
          expect(host.text(`/var/lib/kube-el7-install/manifests/readd-${hostname}.yaml`), at).toBeUndefined();
        expect(await examine(host), at).toMatchObject({ verdict: 'whole' });
        expect([...host.who].sort(), at).toEqual([...whole.who].sort());
        for (const { hostname } of MASTERS) {
          const kept = (from: ReaddHost) => ({ ...Object.fromEntries(from.secrets.get(hostname) ?? []) });
          for (const key of ['address', 'etcd-cluster.yaml', 'manifests.kube-apiserver.yaml'])
            expect(kept(host)[key], `${key} of ${hostname} after ${at}`).toBe(kept(whole)[key]);
        }
      }
    },
    240_000,
  );
});
