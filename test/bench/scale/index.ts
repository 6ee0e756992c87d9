import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { compile } from '../../../scripts/compile';
import { root } from '../../../scripts/layout';
import { BUNDLED_NODE, nodeRuntime } from '../../../scripts/runtimes';
import type { Figure } from '../figures';
import { scaleGoals } from '../goals';
import type { Cost, Task } from './simulation';

const ROUND_TRIP_MS = 50;
const TASKS: readonly (readonly [Task, string])[] = [
  ['nodes add', 'nodes add'],
  ['upgrade', 'plan of upgrade --ssh'],
];

/** How the cost of commands grows with the number of nodes. Each size has a process of its own, on the archive's Node. */
export async function scale(rounds: number): Promise<Figure[]> {
  const node = join(await nodeRuntime(BUNDLED_NODE), 'bin', 'node');
  const directory = await mkdtemp(join(tmpdir(), 'bench-scale-'));
  try {
    const program = await buildIn(directory);
    const measure = async (task: Task, nodes: number): Promise<Cost> => {
      const { stdout } = await promisify(execFile)(node, [program, task, `${nodes}`, `${ROUND_TRIP_MS}`]);
      return JSON.parse(stdout) as Cost;
    };
    const figures: Figure[] = [];
    for (const [task, title] of TASKS) {
      const [few, many]: [Cost[], Cost[]] = [[], []];
      for (let round = 0; round < rounds; round += 1) {
        few.push(await measure(task, scaleGoals.few));
        many.push(await measure(task, scaleGoals.many));
      }
      figures.push(...figuresOf(title, few, many));
    }
    return figures;
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/** Compiled like the program, so that no compiler counts as its memory. */
async function buildIn(directory: string): Promise<string> {
  const program = join(directory, 'dist', 'simulate.cjs');
  await mkdir(join(directory, 'dist'));
  await symlink(join(root, 'templates'), join(directory, 'templates'));
  await writeFile(program, (await compile('test/bench/scale/simulate.ts')).source);
  return program;
}

function figuresOf(title: string, few: readonly Cost[], many: readonly Cost[]): Figure[] {
  const linear = { kind: 'ratio', most: scaleGoals.many / scaleGoals.few } as const;
  return (
    [
      ['seconds', 'time', 's', linear],
      ['cpuSeconds', 'CPU time', 's', linear],
      ['roundTrips', 'round trips', '', linear],
      ['peakMiB', 'peak memory', 'MiB', scaleGoals.peak],
    ] as const
  ).map(([field, name, unit, goal]) => ({
    title: `${title}, ${scaleGoals.many} nodes: ${name}`,
    ours: many.map(cost => cost[field]),
    anchor: { title: `${scaleGoals.few} nodes`, values: few.map(cost => cost[field]) },
    ...{ unit, goal },
  }));
}
