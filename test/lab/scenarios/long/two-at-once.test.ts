import { expect, test } from 'vitest';
import { isChanging } from '../alarms';
import { expectNothingLost, inUse } from '../in-use';
import { first } from '../masters';
import { becomesWhole } from '../masters-state';
import { complaint, eventsOfType, install, kubectl, type InstallRun } from '../support';

const cluster = inUse('worker1', 'worker2');

/** The codes of a run's refusals, in its checks or at its end. */
function codesOf({ events }: InstallRun): readonly (string | undefined)[] {
  const findings = eventsOfType(events, 'check-finished').flatMap(event => event.findings);
  return [
    ...findings.filter(({ level }) => level === 'fatal').map(({ code }) => code),
    ...eventsOfType(events, 'run-finished').flatMap(({ failure }) => failure?.code ?? []),
  ];
}

/** The one run that was refused; the other one must have succeeded. */
function refusedOf(runs: readonly InstallRun[]): InstallRun {
  const [refused, ...more] = runs.filter(({ code }) => code !== 0);
  if (refused === undefined || more.length > 0)
    throw new Error(`exactly one run should be refused:\n${runs.map(complaint).join('\n')}`);
  console.log(complaint(refused));
  return refused;
}

test('of two renewals that start together on two masters, one is done and one changes nothing', async () => {
  const { nodes, options } = cluster();
  const since = Date.now();
  const runs = await Promise.all(
    nodes.masters.slice(0, 2).map(master => install(master, 'certs renew --all --yes --output json')),
  );
  const refused = refusedOf(runs);
  expect(codesOf(refused)).toEqual(['renewal-elsewhere']);
  expect(eventsOfType(refused.events, 'change-started')).toEqual([]);
  await becomesWhole(first(nodes), nodes.masters, nodes.workers);
  await expectNothingLost(cluster(), 'two renewals', since);
  expect(await isChanging(first(nodes))).toBe(false);

  // If the other master has renewed, the first one takes over its certificates from the cluster.
  const installed = await install(first(nodes), `--yes --output json ${options}`);
  expect(complaint(installed)).toBe('');
  const changes = eventsOfType(installed.events, 'change-started');
  console.log(changes.map(({ step, change }) => `${step}: ${change.title}`).join('\n'));
  expect(changes.filter(({ change }) => change.kind === 'certificate')).toEqual([]);
  const again = await install(first(nodes), `--yes --output json ${options}`);
  expect(eventsOfType(again.events, 'run-finished')).toMatchObject([{ outcome: 'succeeded', changed: 0 }]);
  expect(await isChanging(first(nodes))).toBe(false);
});

test('of two migrations that start together on two workers, one is done and one stops no pod', async () => {
  const { nodes } = cluster();
  const since = Date.now();
  const used = (jsonpath: string) =>
    kubectl(first(nodes), `get nodes worker1 worker2 -o jsonpath='${jsonpath}'`);
  const runtimes = async () =>
    (await used('{.items[*].status.nodeInfo.containerRuntimeVersion}')).match(/\w+(?=:)/g);
  const target = (await runtimes())?.[0] === 'docker' ? 'containerd' : 'docker';
  const runs = await Promise.all(
    nodes.workers.map(worker => install(worker, `runtime migrate ${target} --yes --output json`)),
  );
  const refused = refusedOf(runs);
  expect(complaint(refused)).toContain('only one node can move at a time');
  expect(eventsOfType(refused.events, 'step-started').map(({ step }) => step)).not.toContain('migrate-drain');
  expect((await runtimes())?.sort()).toEqual(['containerd', 'docker']);
  expect((await used('{.items[*].spec.unschedulable}')).trim()).toBe('');
  await expectNothingLost(cluster(), 'two migrations', since);
});

test('a master that is reset releases the lease before it loses its credentials', async () => {
  const { nodes } = cluster();
  const left = { ...nodes, masters: nodes.masters.slice(0, 2) };
  const since = Date.now();
  for (const master of nodes.masters.slice(2))
    expect(complaint(await install(master, 'reset --yes --output json'))).toBe('');
  expect(await isChanging(first(nodes))).toBe(false);
  await expectNothingLost({ ...cluster(), nodes: left }, 'a reset', since);
});
