import type { Lab, LabHost } from '../lab/lab';
import { hollowWorkers } from '../lab/scenarios/hollow-workers';
import { first, namesOf, wholeMasters } from '../lab/scenarios/masters';
import { complaint, freshHost, install } from '../lab/scenarios/support';
import { Terminal } from '../lab/scenarios/terminal';
import type { Figure } from './figures';
import { atNight } from './goals';

const WORKERS = 200;

/** The commands that leave a cluster as it is. */
const COMMANDS = [
  ...['doctor', 'certs', 'nodes', 'status', 'variables', 'join-command', 'versions', 'images verify'],
  ...['snapshot save --yes', 'snapshot list', 'support-bundle', 'certs renew --all --plan'],
];

/** What the screens show once they have their answer. */
const SCREENS: readonly (readonly [title: string, words: string, shows: RegExp])[] = [
  ["the menu's first screen", '', /what to do/],
  ["the menu, with etcd's health", '', /what to do +checked/],
];

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const started = Date.now();
  await work();
  return (Date.now() - started) / 1000;
}

/** An exit code of 1 reports a finding. */
async function inPlainText(master: LabHost, words: string): Promise<void> {
  const run = await install(master, words);
  if (run.code > 1) throw new Error(`${words}: ${run.stdout.slice(-3000)}${run.stderr}`);
}

async function onScreens(master: LabHost, words: string, shows: RegExp): Promise<void> {
  const terminal = await Terminal.openInstaller(master, words);
  await terminal.shows(shows, 120_000).finally(() => terminal.close());
}

/** `flags` are those that the cluster was installed with. */
async function measure(cluster: string, master: LabHost, rounds: number, flags = ''): Promise<Figure[]> {
  const tasks = [
    ...COMMANDS.map(words => [words, () => inPlainText(master, words)] as const),
    ...['plan', '--yes'].map(words => [words, () => inPlainText(master, `${words} ${flags}`)] as const),
    ...SCREENS.map(([title, words, shows]) => [title, () => onScreens(master, words, shows)] as const),
  ];
  const figures: Figure[] = [];
  for (const [title, work] of tasks) {
    const ours: number[] = [];
    while (ours.length < rounds) ours.push(await seconds(work));
    console.log(`${cluster}: ${title}: ${ours.join(', ')} s`);
    const goal = /doctor|first screen/.test(title) ? { goal: atNight } : {};
    figures.push({ title: `${cluster}: ${title}`, unit: 's', ours, ...goal });
  }
  return figures;
}

/** How long an operator waits for each command, with the login: on three masters with stand-ins for workers, and on one master. */
export async function commands(lab: Lab, rounds: number): Promise<Figure[]> {
  const nodes = await wholeMasters(lab);
  const master = first(nodes);
  const flags = `--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`;
  const workers = await hollowWorkers(lab, master, WORKERS);
  const large = await measure(`${WORKERS} workers`, master, rounds, flags).finally(() => workers.stop());
  const single = await freshHost(lab, 'master1');
  const failed = complaint(await install(single));
  if (failed !== '') throw new Error(failed);
  return [...(await measure('one master', single, rounds)), ...large];
}
