import { afterAll, beforeAll, expect } from 'vitest';
import { Lab } from '../lab';
import type { LabHost } from '../lab';
import { administratorAccess } from '../watch/api';
import { ApiProber } from '../watch/prober';
import { Writer } from '../watch/writer';
import { first, freshNodes, installAndJoin, namesOf, three } from './masters';
import type { Nodes } from './masters';
import { becomesWhole } from './masters-state';
import { changesOf, complaint, eventsOfType, install, kubectl, writeVariables } from './support';
import type { InstallRun, Site } from './support';

interface InUse {
  readonly lab: Lab;
  readonly nodes: Nodes;
  readonly options: string;
  readonly writer: Writer;
  readonly prober: ApiProber;
}

/** Three masters and workers for all tests of a group, while somebody writes and asks the API all the time. */
export function inUse(...workers: readonly string[]): () => InUse {
  return inUseAt({}, workers);
}

/** The same at a site with another registry or other variables. */
export function inUseAt(site: Site, workers: readonly string[]): () => InUse {
  let cluster: InUse | undefined;
  beforeAll(async () => {
    const lab = await Lab.open(undefined, console.log);
    const nodes = await freshNodes(lab, { masters: three, workers }, { ...site, prepared: true });
    const options = `--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`;
    await installAndJoin(nodes, options);
    await becomesWhole(first(nodes), nodes.masters, nodes.workers);
    const access = await administratorAccess(first(nodes), lab.vip);
    const writer = await Writer.start(access);
    cluster = { lab, nodes, options, writer, prober: await ApiProber.start(access) };
  });
  afterAll(async () => {
    await cluster?.writer.stop();
    await cluster?.prober.stop();
  });
  return () => {
    if (cluster === undefined) throw new Error('it is raised before the first test');
    return cluster;
  };
}

/** Asserts that every master has all acknowledged writes, and logs the longest outage since the given time. */
export async function expectNothingLost(
  { nodes, writer, prober }: InUse,
  what: string,
  since: number,
): Promise<void> {
  await writer.writesAfter(Date.now());
  for (const { address } of nodes.masters) expect(await writer.lost({ address })).toEqual([]);
  logOutage({ writer, prober }, what, since);
}

/** Logs the API's longest absence since the given time, with its errors, and returns it in milliseconds. */
export function logOutage(
  { writer, prober }: Pick<InUse, 'writer' | 'prober'>,
  what: string,
  since: number,
): number {
  const { ms, from, met } = prober.longestAbsence(since);
  console.log(
    `${what}: API away for ${String(ms)} ms at most, from ${new Date(from).toISOString()} (${met.join('; ') || 'a slow answer'}), ` +
      `longest pause between writes ${String(writer.longestPause(since).ms)} ms`,
  );
  return ms;
}

/** The versions of all kubelets. */
export const versionsOf = async (host: LabHost): Promise<readonly string[]> =>
  (await kubectl(host, `get nodes -o jsonpath='{.items[*].status.nodeInfo.kubeletVersion}'`))
    .trim()
    .split(' ');

/** Asserts that an upgrade without ssh has failed only for the kubelets of other nodes, and returns its command for them. */
export function expectKubeletsLeft(run: InstallRun): string {
  const { code, message, hint = '' } = eventsOfType(run.events, 'run-finished')[0]?.failure ?? {};
  expect([run.code, code], complaint(run)).toEqual([1, 'upgrade-unfinished']);
  expect(message).toContain('Left to upgrade: the kubelet of ');
  const [, command = ''] = /`([^`]*systemctl restart kubelet)`/.exec(hint) ?? [];
  expect(command, hint).not.toBe('');
  return command;
}

/** Asserts that the installer succeeds with this version in the variables file, and then has nothing left to change. */
export async function expectInstalled(
  lab: Lab,
  host: LabHost,
  options: string,
  wanted: string,
): Promise<void> {
  await writeVariables(lab, host, { variables: { KUBE_VERSION: wanted } });
  expect(complaint(await install(host, `--yes --output json ${options}`))).toBe('');
  const again = await install(host, `--yes --output json ${options}`);
  expect(complaint(again)).toBe('');
  expect(changesOf(again)).toEqual([]);
}
