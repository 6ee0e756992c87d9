import { describe, expect, it } from 'vitest';
import { defragCheck } from '../../../source/steps/etcd/maintenance';
import { apply } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import { AlarmedHost } from './alarmed-host';
import { installed } from './installed';
import { recoveryWork } from './recovery';
import { podText } from '../../support/pod-text';

const made = installed();

/** A full etcd of that version. All masters but master3 have the file of an interrupted defragmentation. */
async function full(etcd: string) {
  const host = new AlarmedHost(await made, MASTERS[0], etcd < '3.4' ? '3.3.15' : '3.4.13');
  const noted = (deed: string): string => String(host.deeds.push(deed));
  host
    .put('/etc/kubernetes/manifests/etcd-cluster.yaml', podText({ image: `site/etcd:${etcd}` }))
    .fill('master1')
    .raise('NOSPACE', 'master1')
    .answer(/test -e \S+db\.tmp$/, ({ args }) => ({ code: args.includes('master3') ? 1 : 0 }))
    .answer(/etcdctl .* get health/, ({ args }) =>
      noted(`read ${/10[.\d]+/.exec(args.join(' '))?.[0] ?? ''}`),
    )
    .answer(/rm -f \S+db\.tmp$/, ({ file, args }) =>
      noted(`remove ${file === 'rm' ? 'here' : (args[4] ?? '')}`),
    );
  const { stages } = await recoveryWork(host, { command: 'readd-member' } as never);
  const steps = stages.flatMap(stage => stage.steps).filter(({ id }) => id === 'etcd-make-room');
  return { host, makeRoom: () => apply(steps, host) };
}

describe('the file of an interrupted defragmentation', { timeout: 60_000 }, () => {
  it.each(['3.3.10', '3.4.3-0'])('is removed with etcd %s, once that member answers reads', async etcd => {
    const { host, makeRoom } = await full(etcd);
    await makeRoom();
    expect(host.deeds.slice(1, 8)).toEqual([
      ...['read 10.0.0.2', 'remove master2', 'defrag master2'],
      'defrag master3',
      ...['read 10.0.0.1', 'remove here', 'defrag master1'],
    ]);
  });

  it.each([
    ['3.4.3', 1, /^kubectl exec does not work on master3,/],
    ['3.4.3', 0, /will be removed/],
    ['3.4.4', 1, /no known risk/],
  ])('is reported for etcd %s if kubectl exec exits with %i', async (etcd, code, message) => {
    const { host } = await full(etcd);
    host.answer(/ on master2 true$/, '').answer(/ on master3 true$/, { code });
    expect((await defragCheck(false).run(host))[0]?.message).toMatch(message);
  });

  it('needs a confirmation if it cannot be removed, which --yes does not give', async () => {
    const { host } = await full('3.4.3');
    host.answer(/ on master\d true$/, { code: 1 });
    expect(await defragCheck(false).run(host)).toMatchObject([{ level: 'warning', confirm: true }]);
    expect(await defragCheck(true).run(host)).toMatchObject([{ level: 'fatal' }]);
  });

  it.each([
    ['3.3.18', false],
    ['3.3.19', true],
    ['3.4.4', true],
  ])('may be left by a crash, so etcd %s is defragmented again without a check: %s', async (etcd, again) => {
    const { host, makeRoom } = await full(etcd);
    host.answer(/etcdctl .* defrag/, { code: 1, stderr: 'Error: context deadline exceeded' });
    await expect(makeRoom()).rejects.toThrow();
    expect(host.executed.filter(line => /etcdctl .* defrag/.test(line)).length > 1).toBe(again);
  });
});
