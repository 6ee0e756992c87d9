import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KEPT_KUBEADM_CONFIG, PKI, STATIC_PODS } from '../../../../source/hosts/paths';
import { upgradeVersions } from '../../artifacts/releases';
import { Lab } from '../../lab';
import type { LabHost } from '../../lab';
import { administratorAccess } from '../../watch/api';
import { ApiProber } from '../../watch/prober';
import { Writer } from '../../watch/writer';
import { expectKnownImages } from '../known-images';
import { first, freshNodes, joinAll, namesOf } from '../masters';
import type { Nodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { changesOf, complaint, eventsOfType, install, kubectl } from '../support';

describe('a single master with a VIP, while clients write', () => {
  let lab: Lab;
  let nodes: Nodes;
  let writer: Writer;
  let prober: ApiProber;
  const master = (): LabHost => first(nodes);

  /** No acknowledged write is lost on any of these masters; the times are only shown. */
  async function expectWrites(what: string, masters: readonly LabHost[], since: number): Promise<void> {
    await writer.writesAfter(Date.now());
    await prober.answersAfter(Date.now());
    for (const { address } of masters) expect(await writer.lost({ address })).toEqual([]);
    const away = prober.longestAbsence(since);
    console.log(
      `${what}: API away for ${String(away.ms)} ms at most (${away.met.join('; ')}), ` +
        `longest pause between writes ${String(writer.longestPause(since).ms)} ms`,
    );
  }

  async function expectTillerOn(masters: readonly LabHost[]): Promise<void> {
    const tiller = '--namespace kube-system deployment/tiller-deploy';
    const selected = await kubectl(master(), `get ${tiller} -o jsonpath='{..matchFields[0].values[0]}'`);
    expect(selected.trim().split(' ')).toEqual(masters.map(({ name }) => name));
    await kubectl(master(), `rollout status ${tiller} --timeout=100s`);
  }

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    const names = { masters: ['master1', 'master2', 'master3', 'master4', 'master5'], workers: [] };
    nodes = await freshNodes(lab, names, { prepared: true, variables: { TILLER: 'yes' } });
    expect(complaint(await install(master(), `--yes --output json --vip ${lab.vip.address}`))).toBe('');
    const access = await administratorAccess(master(), { address: lab.vip.address });
    writer = await Writer.start(access);
    prober = await ApiProber.start(access);
  });

  afterAll(async () => {
    await writer.stop();
    await prober.stop();
  });

  test('becomes three masters, with the quorum before and after in the plan', async () => {
    const since = Date.now();
    const others = nodes.masters.slice(1, 3);
    const plan = await install(master(), `masters add --plan ${others.map(({ name }) => name).join(' ')}`);
    expect(plan.stdout).toMatch(/now: 1 of 1 voters .* 0 may fail\. Afterwards: 3 of 3 voters .* 1 may fail/);
    const [run] = await Promise.all([
      install(master(), `masters add --yes --output json ${others.map(({ name }) => name).join(' ')}`),
      joinAll(master(), others),
    ]);
    expect(complaint(run)).toBe('');
    await becomesWhole(master(), nodes.masters.slice(0, 3));
    await expectTillerOn(nodes.masters.slice(0, 3));
    await expectWrites('1 → 3', nodes.masters.slice(0, 3), since);
  });

  test('is left alone when they are added again, and accepted by a run with the new --masters', async () => {
    const others = nodes.masters.slice(1, 3).map(({ name }) => name);
    const again = await install(master(), `masters add --yes --output json ${others.join(' ')}`);
    expect(complaint(again)).toBe('');
    const steps = eventsOfType(again.events, 'step-finished');
    expect(steps.filter(({ outcome }) => outcome !== 'unchanged').map(({ step }) => step)).toEqual([]);
    const flags = `--vip ${lab.vip.address} --masters ${namesOf(nodes.masters.slice(0, 3))}`;
    const run = await install(master(), `--yes --output json ${flags}`);
    expect(complaint(run)).toBe('');
    expect(changesOf(run)).toEqual([]);
  });

  test('becomes five masters, of which two may fail', async () => {
    const since = Date.now();
    const [, , , fourth, fifth] = nodes.masters as [LabHost, LabHost, LabHost, LabHost, LabHost];
    const names = `${fourth.name} ${fifth.name}`;
    const plan = await install(master(), `masters add --plan ${names}`);
    expect(plan.stdout).toMatch(/now: 3 of 3 voters .* 1 may fail\. Afterwards: 5 of 5 voters .* 2 may fail/);
    const [run] = await Promise.all([
      install(master(), `masters add --yes --output json ${names}`),
      joinAll(master(), [fourth, fifth]),
    ]);
    expect(complaint(run)).toBe('');
    await becomesWhole(master(), nodes.masters);
    await expectWrites('3 → 5', nodes.masters, since);
  });

  test('loses one for good, which is removed', async () => {
    const [, second, , fourth, fifth] = nodes.masters as [LabHost, LabHost, LabHost, LabHost, LabHost];
    const since = Date.now();
    await fourth.powerCut();
    const run = await install(second, `masters remove --yes --output json ${fourth.name}`);
    expect(complaint(run)).toBe('');
    const others = [...nodes.masters.slice(0, 3), fifth];
    await becomesWhole(second, others);
    expect(await kubectl(master(), 'get nodes -o name')).not.toContain(fourth.name);
    await expectWrites('a dead one of five removed', others, since);
  });

  test('has three masters again once a healthy one is removed and reset', async () => {
    const [, , , , fifth] = nodes.masters as [LabHost, LabHost, LabHost, LabHost, LabHost];
    const since = Date.now();
    const run = await install(master(), `masters remove --yes --output json ${fifth.name}`);
    expect(complaint(run)).toBe('');
    // Otherwise, it would take the VIP whenever no apiserver answers.
    const keepalived = () => fifth.succeed('pgrep --count --exact keepalived || :');
    await expect.poll(keepalived, { timeout: 60_000, interval: 1000 }).toMatch(/^0\s*$/);
    expect(complaint(await install(fifth, 'reset --yes --accept-data-loss --output json'))).toBe('');
    const three = nodes.masters.slice(0, 3);
    await becomesWhole(master(), three);
    expect(await kubectl(master(), 'get nodes -o name')).not.toContain(fifth.name);
    await expectTillerOn(three);
    await expectWrites('4 → 3', three, since);
    await expectKnownImages(three, `--vip ${lab.vip.address}`);
  });

  test('becomes a single master again, which is renewed and upgraded together with its stored files', async () => {
    const others = nodes.masters.slice(1, 3);
    const run = async (words: string): Promise<void> => {
      expect(complaint(await install(master(), `${words} --yes --output json`)), words).toBe('');
    };
    await run(`masters remove ${others.map(({ name }) => name).join(' ')}`);
    for (const host of others) await host.powerCut();
    await expectTillerOn([master()]);
    const { to } = upgradeVersions();
    await run('certs renew --all');
    await run(`upgrade ${to}`);
    // The DaemonSet restores lost files from the stored ones.
    for (const path of [`${PKI}/apiserver.crt`, `${STATIC_PODS}/kube-scheduler.yaml`]) {
      const text = await master().read(path);
      await master().succeed(`rm ${path} && until test -s ${path}; do sleep 1; done`, { timeoutMs: 120_000 });
      expect(await master().read(path), path).toBe(text);
    }
    expect(await master().read(KEPT_KUBEADM_CONFIG)).toContain(`kubernetesVersion: v${to}\n`);
    const again = await install(master(), `upgrade ${to} --yes --output json`);
    expect(complaint(again)).toBe('');
    expect(changesOf(again)).toEqual([]);
    expect(await writer.lost({ address: master().address })).toEqual([]);
  });
});
