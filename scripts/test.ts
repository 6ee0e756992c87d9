import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { labAvailability } from '../test/lab/lab';
import { root } from './layout';
import { RUNTIME } from '../test/lab/installer';
import { SLOWNESS } from '../test/lab/patience';
import { pathOf, runtimeOf, SCENARIOS } from '../test/lab/scenarios/order';
import { STAYS_ON } from '../test/lab/scenarios/setup';
import { measureSlowness } from './speed';
import { closingLine, exitCodeOf, failuresOf, fits, repeatedOf, tallyOf, total, type Tally } from './tally';

const FAILED: Tally = { passed: 0, failed: 1, skipped: 0 };

const begun = Date.now();
const slowness = await measureSlowness();
console.log(`This machine takes ${slowness} times as long as a usual one; time limits follow that.`);
/** All of it ends within this time: an hour, or somewhat more on a slow machine. KUBE_EL7_TEST_MINUTES sets another limit. */
const MINUTES = Number(
  process.env['KUBE_EL7_TEST_MINUTES'] ?? Math.round(58 * Math.min(Math.max(slowness, 1), 1.28)),
);
const deadline = begun + MINUTES * 60_000;
/** The limit in minutes for a part that is never skipped. It follows the machine's speed, but ends at the deadline. */
const timeoutMinutes = (minutes: number): number =>
  Math.max(minutes, Math.min(minutes * slowness, (deadline - Date.now()) / 60_000));
/** What `faults --short` takes on a usual machine. */
const FAULTS_SECONDS = 420;

/** Decides which scenarios have docker and which containerd. It is the number of the day, unless KUBE_EL7_TEST_SEED sets one. */
const seed = Number(process.env['KUBE_EL7_TEST_SEED'] ?? Math.floor(begun / 86_400_000));
if (!Number.isInteger(seed)) throw new Error('KUBE_EL7_TEST_SEED must be a whole number');
console.log(`To repeat this run with the same container runtimes, set KUBE_EL7_TEST_SEED=${seed}.`);

const work = await mkdtemp(join(tmpdir(), 'kube-el7-install-test-'));
const parts: { readonly title: string; readonly seconds: number; readonly tally: Tally }[] = [];
/** Repeated at the end, since a CI system may keep only the end of what is printed. */
const failures: string[] = [];
const repeated: string[] = [];

async function run(
  words: readonly string[],
  limitMinutes: number,
  env: Readonly<Record<string, string | undefined>> = {},
): Promise<number> {
  const [file = '', ...args] = words;
  const result = await execa(file, args, {
    cwd: root,
    stdio: ['ignore', 'inherit', 'inherit'],
    preferLocal: true,
    reject: false,
    timeout: Math.round(limitMinutes * 60_000),
    env: { [SLOWNESS]: String(slowness), [STAYS_ON]: 'yes', [RUNTIME]: undefined, ...env },
  });
  if (result.timedOut) console.log(`${words.join(' ')}: stopped after ${limitMinutes.toFixed(0)} minutes`);
  return result.exitCode;
}

async function part(title: string, perform: () => Promise<Tally>): Promise<void> {
  console.log(`\n=== ${title}`);
  const started = Date.now();
  const tally = await perform();
  parts.push({ title, seconds: (Date.now() - started) / 1000, tally });
}

/** A program that is one check by itself: its exit code tells. */
function check(...words: string[]): Promise<void> {
  return checkWithin(10, ...words);
}

function checkWithin(limitMinutes: number, ...words: string[]): Promise<void> {
  return part(words.join(' '), async () =>
    (await run(words, limitMinutes)) === 0 ? { passed: 1, failed: 0, skipped: 0 } : FAILED,
  );
}

/** Something that later parts need; it counts only where it fails. */
function preparation(limitMinutes: number, ...words: string[]): Promise<void> {
  return part(words.join(' '), async () => ((await run(words, limitMinutes)) === 0 ? total([]) : FAILED));
}

function tests(
  project: string,
  limitMinutes: number,
  files: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): Promise<void> {
  return part(`tests: ${[project, ...Object.values(env), ...files].join(' ')}`, async () => {
    const file = join(work, `${parts.length}.json`);
    const reporters = ['--reporter=default', '--reporter=json', `--outputFile.json=${file}`];
    const words = ['vitest', 'run', '--project', project, ...reporters, ...files];
    const exitCode = await run(words, limitMinutes, env);
    const report = await readFile(file, 'utf8').catch(() => undefined);
    failures.push(...failuresOf(report));
    repeated.push(...repeatedOf(report));
    return tallyOf(report, exitCode);
  });
}

const leftOut: string[] = [];

/** Does a part that takes so long on a usual machine, where the time that is left allows it; else names it as skipped. */
async function inTime(
  names: readonly string[],
  seconds: number,
  count: () => Promise<number>,
  perform: (limitMinutes: number) => Promise<void>,
): Promise<void> {
  const left = (deadline - Date.now()) / 1000;
  if (fits(seconds, slowness, left)) {
    await perform(Math.min(left, seconds * slowness * 3 + 300) / 60);
    return;
  }
  leftOut.push(...names);
  await part(`skipped, no time is left: ${names.join(', ')}`, async () => ({
    ...{ passed: 0, failed: 0 },
    skipped: await count(),
  }));
}

/** How many tests there are in some files. */
async function countOf(files: readonly string[]): Promise<number> {
  // --json comes last: Vitest takes a word after it for the file to write to.
  const listed = await execa('vitest', ['list', '--project', 'lab', ...files, '--json'], {
    cwd: root,
    preferLocal: true,
    reject: false,
  });
  const from = listed.stdout.indexOf('[');
  return from < 0 ? files.length : (JSON.parse(listed.stdout.slice(from)) as readonly unknown[]).length;
}

const lab = labAvailability();

/** Builds the lab beside the checks, in the time that they leave: most use one processor, and a first build waits for downloads too. */
function startBuild(): Promise<{ readonly exitCode: number; readonly all?: string }> {
  return execa('nice', ['-n', '10', 'tsx', 'test/lab/main.ts', 'build'], {
    cwd: root,
    stdin: 'ignore',
    all: true,
    preferLocal: true,
    reject: false,
    timeout: Math.round(timeoutMinutes(30) * 60_000),
  });
}

async function labTests(building: ReturnType<typeof startBuild> | undefined): Promise<void> {
  if (lab.available) {
    await part('the lab, built beside all of this', async () => {
      const built = await building;
      console.log(built?.all ?? '');
      return built?.exitCode === 0 ? total([]) : FAILED;
    });
    for (const [index, { files, seconds, only }] of SCENARIOS.entries()) {
      const paths = files.map(pathOf);
      const env = { [RUNTIME]: only ?? process.env[RUNTIME] ?? runtimeOf(index, seed) };
      await inTime(
        files,
        seconds,
        () => countOf(paths),
        limit => tests('lab', limit, paths, env),
      );
    }
    await inTime(
      ['faults --short'],
      FAULTS_SECONDS,
      () => Promise.resolve(1),
      limit => checkWithin(limit, 'tsx', 'test/lab/main.ts', 'faults', '--short'),
    );
    await run(['tsx', 'test/lab/main.ts', 'down'], 5);
  } else {
    await part('tests: lab', async () => {
      console.log(`${lab.reason}; its tests are left out`);
      return Promise.resolve(process.env['CI'] === 'true' ? FAILED : { ...FAILED, failed: 0, skipped: 1 });
    });
  }
}

const building = lab.available ? startBuild() : undefined;
await check('tsc', '--noEmit', '-p', '.');
await check('eslint', '.');
await check('prettier', '--check', '.');
await check('knip');
await tests('unit', timeoutMinutes(20));
await preparation(5, 'npm', 'run', 'build');
await preparation(10, 'npm', 'run', 'bundle');
await tests('package', 15);
await labTests(building);
await rm(work, { recursive: true, force: true });

for (const test of repeated.slice(0, 12)) console.log(`\nPassed only when it was repeated, see why: ${test}`);
for (const failure of failures.slice(0, 12)) console.log(`\nFailed: ${failure}`);
console.log('\n  seconds  passed  failed');
for (const { title, seconds, tally } of parts) {
  const numbers = [
    seconds.toFixed(1).padStart(9),
    String(tally.passed).padStart(8),
    String(tally.failed).padStart(8),
  ];
  console.log(`${numbers.join('')}  ${title}`);
}
if (leftOut.length > 0) {
  console.log(`\nSkipped, since ${MINUTES} minutes did not suffice on this machine: ${leftOut.join(', ')}`);
}
const sum = total(parts.map(({ tally }) => tally));
console.log(`\n${closingLine(sum)}`);
process.exitCode = exitCodeOf(sum);
