import { beforeAll, describe, expect, it } from 'vitest';
import { examine } from '../../../source/diagnosis/examine';
import { restoreStages } from '../../../source/steps/restore/stages';
import { attemptFor, progressOf } from '../../../source/snapshots/attempt';
import { findSources } from '../../../source/snapshots/sources';
import { restoreStop } from '../../../source/steps/restore/stop';
import type { Arguments } from '../../../source/installer';
import { toYaml } from '../../../source/formats/yaml';
import { answer } from '../../support/http-answer';
import { configurationOf, recorded, recordOf } from '../../diagnosis/recorded';
import { apply, APISERVER, CLUSTER, RestoreHost } from './restore-host';
import { verdictCheck, recoveryWork } from '../../commands/readd/recovery';

const NOW = new Date('2026-11-25T18:15:53Z');
const RESTORE = '/var/lib/kube-el7-install/restore.json';
const HIDDEN = '/etc/kubernetes/manifests/.etcd-init.yaml';
const MEMBER = '/var/lib/etcd/member';
const ASIDE = `${MEMBER}.before-restore-20261125T181553Z`;
const OTHERS = ['10.0.0.2', '10.0.0.3'];

let configuration: string;

beforeAll(async () => {
  await recorded();
  configuration = await configurationOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
});

const given = (more: Partial<Arguments> = {}): Arguments =>
  ({ command: 'readd-member', planOnly: true, ...more }) as Arguments;

/** One of three masters, with the files that identify it as a master. */
function master(): RestoreHost {
  const host = new RestoreHost(recordOf(3));
  host.put('/etc/kubernetes/kube-el7-install/kubeadm-init.yaml', configuration);
  host.put(APISERVER, toYaml({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'kube-apiserver' } }));
  return host
    .answer('hostname', 'master1\n')
    .respond(/maintenance\/alarm$|\.[23]:6443\//, { error: 'connect ECONNREFUSED' });
}

/** Interrupts a restore of the host's own data before the first change of that step. */
async function cutOff(host: RestoreHost, before: string): Promise<RestoreHost> {
  const { sources, known } = await findSources(host, host.record);
  const [source] = sources;
  if (source === undefined) throw new Error('no source');
  const stages = restoreStages(host.record, source, { attempt: await attemptFor(host, source, known, NOW) });
  const cut = apply(stages, host, (_, { id }) => {
    if (id === before) throw new Error('killed');
  });
  await expect(cut).rejects.toThrow('killed');
  return host;
}

/** The other masters are back, and are healthy if they have a quorum together with this etcd. */
function others(host: RestoreHost, ...addresses: readonly string[]): RestoreHost {
  for (const address of addresses) host.others.add(address);
  const quorate = () => addresses.length + (host.etcd === undefined ? 0 : 1) >= 2;
  host.respond(/:2381\/health$/, ({ url }) => {
    const { hostname } = new URL(url);
    const runs = hostname === '10.0.0.1' ? host.etcd !== undefined : host.others.has(hostname);
    if (!runs) return { error: 'connect ECONNREFUSED' };
    return quorate() ? answer('{"health":"true"}') : answer('{"health":"false"}', 503);
  });
  return host.respond(/10\.0\.0\.1:6443\/healthz$/, () =>
    host.runs(APISERVER) && host.etcd !== undefined ? answer('ok') : { error: 'connect ECONNREFUSED' },
  );
}

const files = (host: RestoreHost) =>
  host
    .modes()
    .filter(([path]) => !path.includes('/snapshots'))
    .map(([path]) => [path, host.text(path)]);

describe('an unfinished restore, when the other masters come back,', () => {
  it.each(['restore-safety', 'restore-stop', 'restore-copy', 'restore-extract', 'restore-swap'])(
    'is aborted by readd-member without flags if it stopped before %s, and all files are as before',
    async step => {
      const before = files(master());
      const host = others(await cutOff(master(), step), ...OTHERS);
      const found = await examine(host);
      expect(found).toMatchObject({ verdict: 'give-up', readd: [], mayGiveUp: true });
      expect(found?.summary).toMatch(/has replaced nothing, and /);
      expect((await verdictCheck(given()).run(host)).at(-1)?.level).toBe('warning');
      const { stages } = await recoveryWork(host, given());
      expect(await apply(stages, host)).toEqual(['restore-give-up']);
      expect(files(host).filter(([path]) => !path?.includes('.kube-el7-install'))).toEqual(before);
      expect([host.runs(CLUSTER), host.runs(APISERVER)]).toEqual([true, true]);
      expect(await examine(host)).not.toHaveProperty('mayGiveUp');
    },
  );

  it('is aborted without leaving the container that had opened the copy', async () => {
    const host = others(await cutOff(master(), 'restore-extract'), ...OTHERS);
    host.container = true;
    await apply((await recoveryWork(host, given())).stages, host);
    expect(host.container).toBe(false);
  });

  it('is aborted without waiting for a quorum if another master was restored meanwhile', async () => {
    const host = others(await cutOff(master(), 'restore-copy'), ...OTHERS);
    host.put('/var/lib/kube-el7-install/etcd-cluster-id', 'c1\n').respond(/10\.0\.0\.[23]:2380\/members$/, {
      ...{ status: 200, headers: { 'x-etcd-cluster-id': 'ff' }, body: '[]', roundTripMs: 1 },
    });
    expect((await examine(host))?.summary).toContain('with another cluster on master2 and master3');
    const { stages } = await recoveryWork(host, given());
    const [step] = stages.flatMap(stage => stage.steps);
    const kinds = step?.plan(await step.probe(host)).map(({ kind }) => kind);
    expect(kinds).not.toContain('await');
  });

  it('is aborted by a second run if the abort is interrupted', async () => {
    for (let cut = 0; cut < 6; cut += 1) {
      const host = others(await cutOff(master(), 'restore-copy'), ...OTHERS);
      let made = 0;
      const { stages } = await recoveryWork(host, given());
      const killed = apply(stages, host, () => {
        if (made >= cut) throw new Error('killed');
        made += 1;
      });
      await expect(killed).rejects.toThrow('killed');
      expect((await examine(host))?.verdict).toBe('give-up');
      await apply((await recoveryWork(host, given())).stages, host);
      expect([host.runs(CLUSTER), host.text(RESTORE), host.text(HIDDEN)]).toEqual([
        true,
        undefined,
        undefined,
      ]);
    }
  });

  it('has its data moved back if it stopped between the two renames', async () => {
    const host = others(await cutOff(master(), 'restore-swap'), ...OTHERS);
    for (const [path, mode] of host.modes()) {
      if (!path.startsWith(`${MEMBER}/`)) continue;
      host.put(`${ASIDE}${path.slice(MEMBER.length)}`, (await host.read(path)) ?? '', mode).drop(path);
    }
    const { stages } = await recoveryWork(host, given());
    await apply(stages, host);
    expect(host.text(`${MEMBER}/snap/db`)).toBe('of the old cluster, revision 900');
    expect(host.runs(CLUSTER)).toBe(true);
  });

  it('is not continued even with --accept-data-loss, and the hint says how to abort it', async () => {
    const host = others(await cutOff(master(), 'restore-copy'), '10.0.0.2');
    const args = given({ acceptDataLoss: true });
    const [finding] = (await verdictCheck(args).run(host)).slice(-1);
    expect(finding).toMatchObject({ level: 'fatal' });
    expect(finding?.fix).toContain('without --accept-data-loss: it aborts the restore');
    expect((await recoveryWork(host, args)).stages).toEqual([]);
    const { sources, known } = await findSources(host, host.record);
    const [source] = sources;
    if (source === undefined) throw new Error('no source');
    const stages = restoreStages(host.record, source, {
      attempt: await attemptFor(host, source, known, NOW),
    });
    await expect(apply(stages, host)).rejects.toMatchObject({
      report: {
        code: 'quorum-not-lost',
        hint: expect.stringMatching(/^Nothing has been replaced yet: abort the restore/) as string,
      },
    });
  });
});

describe('an unfinished restore, while the other masters are down,', () => {
  it('is aborted only with --give-up-restore', async () => {
    const host = await cutOff(master(), 'restore-copy');
    const found = await examine(host);
    expect(found).toMatchObject({ verdict: 'quorum-lost', mayGiveUp: true });
    expect(found?.hint).toContain('--give-up-restore');
    expect((await verdictCheck(given()).run(host)).at(-1)?.level).toBe('fatal');
    const args = given({ giveUpRestore: true });
    expect((await verdictCheck(args).run(host)).at(-1)?.level).toBe('warning');
    await apply((await recoveryWork(host, args)).stages, host);
    expect([host.runs(CLUSTER), host.runs(APISERVER), host.text(RESTORE)]).toEqual([true, true, undefined]);
  });
});

describe('a restore that has replaced the data', () => {
  it('cannot be aborted, even with --give-up-restore and the other masters back', async () => {
    const host = others(await cutOff(master(), 'restore-start'), ...OTHERS);
    expect(await examine(host)).toMatchObject({ verdict: 'quorum-lost' });
    expect(await examine(host)).not.toHaveProperty('mayGiveUp');
    const args = given({ giveUpRestore: true });
    expect((await verdictCheck(args).run(host)).at(-1)).toMatchObject({ level: 'fatal' });
    expect((await recoveryWork(host, args)).stages).toEqual([]);
    expect(host.text(`${ASIDE}/snap/db`)).toBe('of the old cluster, revision 900');
  });

  it('cannot be aborted if the host had no data before, so that none was moved aside', async () => {
    const host = master();
    for (const [path] of host.modes()) if (path.startsWith(`${MEMBER}/`)) host.drop(path);
    const snapshot = '/var/lib/kube-el7-install/snapshots/20261125T175223Z-before-master2.db';
    host.put(snapshot, 'revision 500').put(snapshot.replace('.db', '.json'), '{"hash":7,"revision":500}');
    await cutOff(host, 'restore-start');
    expect(host.text(`${MEMBER}/snap/db`)).toContain('of a new cluster');
    expect(await examine(others(host, ...OTHERS))).not.toHaveProperty('mayGiveUp');
  });

  it('is recognized by a later attempt, which finds the data that was moved aside', async () => {
    const attempt = { id: '20261125T181553Z', source: 'member', revision: 1, known: 1 };
    const host = new RestoreHost(recordOf(3));
    expect(await progressOf(host, { ...attempt, own: MEMBER })).toBe('untouched');
    expect(await progressOf(host, { ...attempt, own: `${MEMBER}.before-restore-x` })).toBe('replaced');
  });
});

it.each([
  [true, 0],
  [false, 1],
])('with rereadsManifests %s, the kubelet is made to reread a manifest %i times', async (rereads, times) => {
  const host = master();
  const { sources, known } = await findSources(host, host.record);
  const [source] = sources;
  if (source === undefined) throw new Error('no source');
  const { settings } = host.record;
  const record = {
    ...host.record,
    settings: { ...settings, facts: { ...settings.facts, rereadsManifests: rereads } },
  };
  const stop = restoreStop(record, await attemptFor(host, source, known, NOW));
  const titles = stop.plan(await stop.probe(host)).map(change => ('title' in change ? change.title : ''));
  expect(titles.filter(title => title === `Make the kubelet read ${APISERVER} again`)).toHaveLength(times);
});
