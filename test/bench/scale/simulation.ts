import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { addRecipe } from '../../../source/commands/nodes/add';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { plainListener } from '../../../source/renderers/plain';
import { openInstaller, type Ports } from '../../../source/run/installation';
import { peakMemory } from '../process';
import { Network } from './network';
import { growingSite, outdatedSite, type Site } from './sites';

/** What one command has cost. */
export interface Cost {
  readonly seconds: number;
  readonly cpuSeconds: number;
  readonly roundTrips: number;
  readonly peakMiB: number;
}

export type Task = 'nodes add' | 'upgrade';

/** `nodes add` for that many blank hosts, or the checks and the plan of `upgrade --ssh` for that many workers. */
export async function simulate(task: Task, nodes: number, roundTripMs: number): Promise<Cost> {
  const site = await (task === 'upgrade' ? outdatedSite(nodes) : growingSite(nodes));
  const network = new Network(roundTripMs);
  const directory = await mkdtemp(join(tmpdir(), 'bench-scale-'));
  const [began, before] = [performance.now(), process.cpuUsage()];
  try {
    await perform(task, site, portsOf(site, network, directory));
    const { user, system } = process.cpuUsage(before);
    return {
      seconds: (performance.now() - began) / 1000,
      cpuSeconds: (user + system) / 1e6,
      roundTrips: network.roundTrips,
      peakMiB: peakMemory(process.pid) ?? NaN,
    };
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Throws unless the command succeeds: one that ends early would be quick. */
async function perform(task: Task, site: Site, ports: Ports): Promise<void> {
  const [recipe, words] =
    task === 'upgrade' ? [upgradeRecipe, ['1.20.15']] : [addRecipe, [...site.others.keys()]];
  const args = {
    command: task,
    words,
    yes: true,
    output: 'plain',
    external: false,
    answers: {},
    ssh: {},
  } as const;
  const { installer } = await openInstaller(args, recipe, ports);
  const loaded = await installer.settings({});
  if ('problems' in loaded) throw new Error(JSON.stringify(loaded.problems));
  const { settings } = loaded;
  let output = '';
  const listener = plainListener(text => (output = (output + text).slice(-20_000)));
  if ((await installer.preflight(settings, listener)).fatal > 0) throw new Error(output);
  if (task === 'upgrade') {
    const { steps } = await installer.plan(settings);
    const drained = steps.filter(({ id, changes }) => id.startsWith('upgrade-drain-') && changes.length > 0);
    if (drained.length !== settings.workers?.length) throw new Error('the plan does not drain every worker');
  } else {
    const { signal } = new AbortController();
    const outcome = await installer.run(settings, { listener, signal, ask: () => Promise.resolve('quit') });
    if (outcome !== 'succeeded') throw new Error(output);
  }
}

function portsOf({ master, others }: Site, network: Network, directory: string): Ports {
  const here = network.local(master);
  const hosts = new Map([...others].map(([name, host]) => [name, network.remote(host)]));
  return {
    ...{ environment: {}, workingDirectory: '/site', packageRoot: '/package', product: 'bench', root: true },
    directories: { stateDirectory: join(directory, 'state'), logDirectory: join(directory, 'log') },
    host: () => here,
    others: () => Promise.resolve({ hosts, close: () => Promise.resolve() }),
    settleLeftovers: () => Promise.resolve([]),
  };
}
