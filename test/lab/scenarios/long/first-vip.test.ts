import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Lab, until } from '../../lab';
import { administratorAccess } from '../../watch/api';
import { Writer } from '../../watch/writer';
import { expectServiceReachable } from '../cluster';
import { doctorCodes } from '../doctor-faults';
import { expectEndpoint } from '../endpoint';
import { expectKnownImages } from '../known-images';
import { first, freshNodes, installAndJoin, joinAll, namesOf } from '../masters';
import type { Nodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { complaint, eventsOfType, install, kubectl } from '../support';
import { Terminal, wrapped } from '../terminal';

describe('a single master without a VIP, with a worker, while clients write', () => {
  let lab: Lab;
  let nodes: Nodes;
  let writer: Writer;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    const names = { masters: ['master1', 'master2', 'master3'], workers: ['worker1'] };
    nodes = await freshNodes(lab, names, { prepared: true });
    await installAndJoin({ masters: nodes.masters.slice(0, 1), workers: nodes.workers }, '');
    const master = first(nodes);
    writer = await Writer.start(await administratorAccess(master, { address: master.address }));
  });

  afterAll(() => writer.stop());

  /** Joins the other masters once the join command has the VIP, which is when an operator is asked to. */
  async function joinOthers(): Promise<void> {
    await until('the join command to have the VIP', 15 * 60_000, async () => {
      expect(await first(nodes).read('/var/lib/kube-el7-install/join-worker')).toContain(lab.vip.address);
    });
    await joinAll(first(nodes), nodes.masters.slice(1));
  }

  /** The menu on the master, after one key. */
  async function menu(key: string): Promise<Terminal> {
    const terminal = await Terminal.openInstaller(first(nodes), '');
    onTestFinished(() => terminal.close());
    await terminal.shows(/1 member, all healthy/, 120_000);
    await terminal.press(key);
    return terminal;
  }

  test('saves and verifies a snapshot, and plans a CA rotation, each with one key in the menu', async () => {
    const saved = await menu('w');
    await saved.ended(180_000);
    expect(await saved.scrollback()).toMatch(/\.db/);
    await (await menu('v')).said(/revision/, 180_000);
    const rotation = await menu('o');
    await rotation.shows(/Enter shows the plan/, 120_000);
    await rotation.press('Enter');
    await rotation.shows(/Run 1 of 3/, 120_000);
  });

  test('is asked for a VIP in the menu, after a wrong name is corrected', async () => {
    const terminal = await menu('a');
    await terminal.type('master2,master3x');
    await terminal.press('Enter');
    await terminal.shows(wrapped('master3x does not resolve'), 120_000);
    await terminal.press('BSpace', 'Enter');
    await terminal.shows(/Several masters need a VIP/, 120_000);
    await terminal.type(lab.vip.address);
    await terminal.press('Enter');
    await terminal.shows(/Enter shows the plan/, 120_000);
    await terminal.press('Enter');
    await terminal.shows(wrapped('restarts with the VIP in its certificate'), 120_000);
  });

  test('gets a VIP and two more masters with the command that the installer suggests', async () => {
    const master = first(nodes);
    const others = nodes.masters.slice(1).map(({ name }) => name);
    const flags = `--yes --output json --vip ${lab.vip.address} --masters ${namesOf(nodes.masters)}`;
    const since = Date.now();
    const refused = await install(master, flags);
    const command = `masters add ${others.join(' ')} --vip ${lab.vip.address}`;
    const findings = eventsOfType(refused.events, 'check-finished').flatMap(event => event.findings);
    expect(JSON.stringify(findings)).toContain(command);

    const [run] = await Promise.all([install(master, `${command} --yes --output json`), joinOthers()]);
    expect(complaint(run)).toBe('');
    await becomesWhole(master, nodes.masters, nodes.workers);
    await writer.writesAfter(Date.now());
    for (const { address } of nodes.masters) expect(await writer.lost({ address })).toEqual([]);
    console.log(`longest pause between writes: ${String(writer.longestPause(since).ms)} ms`);

    const notes = eventsOfType(run.events, 'run-finished').flatMap(event => event.summary?.notes ?? []);
    const left = notes.find(note => note.startsWith('sed ')) ?? 'false';
    for (const worker of nodes.workers) await worker.succeed(left);
    await expectEndpoint(nodes, { address: lab.vip.address });
    for (const worker of nodes.workers) await expectServiceReachable(master, worker, lab.registry.plain);
    expect(complaint(await install(master, flags))).toBe('');
    await expectKnownImages([...nodes.masters, ...nodes.workers], `--vip ${lab.vip.address}`);
  });
});

describe('a single master whose worker is switched off', () => {
  test('gets a VIP, which its kube-proxy and flannel then use', async () => {
    const lab = await Lab.open(undefined, console.log);
    const nodes = await freshNodes(lab, { masters: ['master1'], workers: ['worker1'] }, { prepared: true });
    await installAndJoin(nodes, '');
    const master = first(nodes);
    await kubectl(master, 'wait --for=condition=Ready node/worker1 --timeout=180s');
    for (const worker of nodes.workers) await worker.powerCut();
    const podsOn = (node: string, path: string) =>
      kubectl(
        master,
        `get pods --all-namespaces --field-selector spec.nodeName=${node} -o jsonpath='${path}'`,
      );
    await until('the pods of the worker to be not ready', 180_000, async () => {
      expect(
        await podsOn('worker1', '{.items[*].status.conditions[?(@.type=="Ready")].status}'),
      ).not.toContain('True');
    });

    const run = await install(master, `masters add --vip ${lab.vip.address} --yes --output json`);
    expect(complaint(run)).toBe('');
    const proxy = '{.items[*].metadata.annotations.kube-el7-install/endpoint}';
    expect(await podsOn('master1', proxy)).toBe(`https://${lab.vip.address}:6443`);
    const flannel = '{.items[*].spec.containers[*].env[?(@.name=="KUBERNETES_SERVICE_HOST")].value}';
    expect(await podsOn('master1', flannel)).toBe(lab.vip.address);
    expect(await doctorCodes(master)).not.toContain('pod-outdated');

    // Kubernetes alone does not finish this one.
    await kubectl(master, 'rollout restart daemonset kube-proxy --namespace kube-system');
    await until('doctor to find the roll-out', 60_000, async () => {
      expect(await doctorCodes(master)).toContain('pod-outdated');
    });
  });
});
