import { beforeAll, describe, expect, it } from 'vitest';
import { examine } from '../../../source/diagnosis/examine';
import { APISERVER_MANIFEST } from '../../../source/hosts/paths';
import { found } from '../../preflight/found';
import { apply } from '../../support/apply';
import { AlarmedHost } from './alarmed-host';
import { installed, type Installed } from './installed';
import { ReaddHost } from './readd-host';
import { verdictCheck, recoveryWork } from './recovery';
import { podText } from '../../support/pod-text';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** One version is stored for master3, and another one may run. */
function running(host: ReaddHost, stored: string, runs: string): ReaddHost {
  host.secrets
    .get('master3')
    ?.set('manifests.kube-apiserver.yaml', podText({ image: `r:5000/kube-apiserver:v${stored}` }));
  host.respond(/:6443\/version$/, {
    ...{ status: 200, headers: {}, roundTripMs: 1 },
    body: JSON.stringify({ gitVersion: `v${runs}` }),
  });
  return host;
}

const refusals = async (host: ReaddHost) =>
  (await found(verdictCheck({}), host)).filter(({ level }) => level === 'fatal');

/** master3 has lost its disk; one version is stored for it, and another may run. */
async function putBack(stored: string, runs: string): Promise<ReaddHost> {
  const host = running(new ReaddHost(made).empty('master3'), stored, runs);
  expect(await refusals(host)).toHaveLength(stored === runs ? 0 : 1);
  const { stages } = await recoveryWork(host, { command: 'readd-member' } as never);
  const steps = stages
    .flatMap(stage => stage.steps)
    .filter(({ id }) => !['etcdctl', 'verify-cluster'].includes(id));
  const run = apply(steps, host);
  if (stored === runs) await run;
  else
    await expect(run).rejects.toThrow(
      /older than the running control plane, v1\.21\.0 \(the apiserver on master1\)/,
    );
  return host;
}

describe('the stored control plane version of a master', () => {
  it('is refused, with nothing changed, if kubeadm has upgraded the cluster since', async () => {
    const host = await putBack('1.20.2', '1.21.0');
    expect(host.changes).toEqual([]);
    expect([...host.who].sort()).toEqual(['master1', 'master2', 'master3']);
  });

  it('may be outdated if all masters are healthy', async () => {
    expect(await refusals(running(new ReaddHost(made), '1.20.2', '1.21.0'))).toEqual([]);
  });

  it('does not block clearing an alarm, during which an upgrade could not store it', async () => {
    const host = new AlarmedHost(made).fill('master1').raise('NOSPACE', 'master1');
    expect(await refusals(running(host, '1.20.2', '1.21.0'))).toEqual([]);
    const { stages } = await recoveryWork(host, { command: 'readd-member' } as never);
    const ids = stages.flatMap(({ steps }) => steps.map(({ id }) => id));
    expect(ids).toContain('etcd-make-room');
    expect(ids).not.toContain('masters-version');
  });

  it.each([
    ['NOSPACE', ['master1', 'master2', 'master3']],
    ['CORRUPT', ['master1', 'master2']],
  ])('does not block clearing %s if a master is to be replaced too, which then waits', async (kind, left) => {
    const host = new AlarmedHost(made);
    running(host, '1.20.2', '1.21.0');
    if (kind === 'NOSPACE') host.fill('master1').raise(kind, 'master1').empty('master3');
    else host.raise(kind, 'master3').hashes.set('master3', 78);
    expect(await refusals(host)).toEqual([]);
    const { stages, notes } = await recoveryWork(host, { command: 'readd-member' } as never);
    expect(notes?.join(' ')).toContain('kube-el7-install upgrade 1.21.0');
    await apply(
      stages.flatMap(({ steps }) => steps).filter(({ id }) => id !== 'etcdctl'),
      host,
    );
    expect(host.alarms).toEqual([]);
    expect([...host.who].sort()).toEqual(left);
    const after = await verdictCheck({}).run(host);
    expect(after.find(({ level }) => level === 'fatal')?.fix).toContain('upgrade 1.21.0');
  });

  it.each([
    ['NOSPACE', 'now 2 of 3 voters, quorum 2', false],
    ['CORRUPT', 'now 3 of 3 voters, quorum 2; after remove 2 of 2, quorum 2', true],
  ])('shows what clearing %s does to the members and the quorum', async (kind, quorum, removes) => {
    const host = new AlarmedHost(made);
    running(host, '1.20.2', '1.21.0');
    if (kind === 'NOSPACE') host.fill('master1').raise(kind, 'master1').empty('master3');
    else host.raise(kind, 'master3').hashes.set('master3', 78);
    const diagnosis = await examine(host);
    expect.soft(diagnosis?.quorum.join('; ')).toBe(quorum);
    expect.soft(diagnosis?.willDo.at(-1)).toContain(`clear the alarm ${kind}`);
    expect.soft(diagnosis?.willDo.join().includes('remove master3')).toBe(removes);
    const { notes, summarize } = await recoveryWork(host, { command: 'readd-member' } as never);
    for (const shown of [notes, (await summarize?.(host))?.notes, await verdictCheck({}).run(host)]) {
      expect.soft(JSON.stringify(shown)).toContain(`Quorum: ${quorum}.`);
      expect.soft(JSON.stringify(shown).includes('removes master3 from etcd')).toBe(removes);
    }
  });

  it('is accepted if it matches the running version', async () => {
    const host = await putBack('1.20.2', '1.20.2');
    expect(host.changes.length).toBeGreaterThan(0);
  });
});

it('a flag that a replaced master would lack is a loss', async () => {
  const host = running(new ReaddHost(made).empty('master3'), '1.20.2', '1.20.2');
  const image = 'r:5000/kube-apiserver:v1.20.2';
  host.put(APISERVER_MANIFEST, podText({ image, flags: ['--audit-log-path=/var/log/audit'] }));
  expect(await found(verdictCheck({}), host)).toContainEqual(
    expect.objectContaining({ code: 'data-loss', message: expect.stringContaining('--audit-log-path') }),
  );
});
