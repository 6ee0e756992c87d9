// `npm run test:lab [-- NAME...]`: the package, and everything that needs root or the lab; or only the scenarios with these names.
import { execa } from 'execa';
import { hasMicromamba } from '../test/lab/artifacts/conda';
import { kubernetesVersion } from '../test/lab/artifacts/recipes';
import { NEWEST_RELEASE, RELEASES } from '../test/lab/artifacts/releases';
import { RUNTIME } from '../test/lab/installer';
import { labAvailability } from '../test/lab/lab';
import { SLOWNESS } from '../test/lab/patience';
import { pathOf, runtimeOf, SCENARIOS, seedOf } from '../test/lab/scenarios/order';
import { STAYS_ON } from '../test/lab/scenarios/setup';
import { root } from './layout';
import { measureSlowness } from './speed';
import { FAILED, fits, SKIPPED } from './tally';
import { TestRun } from './test-run';

/** What `faults --short` takes on a usual machine. */
const FAULTS_SECONDS = 420;
const LAB = ['tsx', 'test/lab/main.ts'];

const run = new TestRun();

async function commitSeed(): Promise<number> {
  const { stdout } = await execa('git', ['rev-parse', 'HEAD'], { cwd: root, reject: false });
  return seedOf(stdout, process.env['KUBE_EL7_TEST_SEED']);
}

async function everything(slowness: number): Promise<void> {
  const seed = await commitSeed();
  console.log(`For the same turns at another commit, set KUBE_EL7_TEST_SEED=${seed}.`);
  const newest = hasMicromamba() ? NEWEST_RELEASE : kubernetesVersion;
  if (newest !== NEWEST_RELEASE)
    console.log(`micromamba is not in PATH, so no scenario has ${NEWEST_RELEASE}.`);

  /** The options for a part that takes `seconds` on a usual machine. If it cannot end in time, it is recorded as skipped. */
  function admit(title: string, seconds: number, turn?: NodeJS.ProcessEnv) {
    if (!fits(seconds, slowness, run.secondsLeft)) {
      run.omit(`no time was left for ${title}`, SKIPPED);
      return undefined;
    }
    return {
      limitSeconds: seconds * slowness * 3 + 300,
      env: { [SLOWNESS]: String(slowness), [STAYS_ON]: 'yes', ...turn },
    };
  }

  if ((await run.prepare(['npm', 'run', 'build'])) && (await run.prepare(['npm', 'run', 'bundle'])))
    await run.tests('package tests', ['--project', 'package']);
  await run.tests('system tests', ['--project', 'system'], { env: { [SLOWNESS]: String(slowness) } });
  for (const [index, { files, seconds, only }] of SCENARIOS.entries()) {
    const runtime = only ?? process.env[RUNTIME] ?? runtimeOf(index, seed);
    const version = runtime === 'containerd' ? newest : kubernetesVersion;
    const title = `${files.join(', ')} (${version}, ${runtime})`;
    const options = admit(title, seconds, { [RUNTIME]: runtime, [RELEASES]: version });
    if (options) await run.tests(title, ['--project', 'lab', ...files.map(pathOf)], options);
  }
  const options = admit('faults --short', FAULTS_SECONDS);
  if (options) await run.check([...LAB, 'faults', '--short'], options);
  // The hosts are powered off even after the deadline.
  await execa('tsx', ['test/lab/main.ts', 'down'], {
    cwd: root,
    preferLocal: true,
    stdio: 'inherit',
    reject: false,
    timeout: 4 * 60_000,
  });
}

const lab = labAvailability();
const names = process.argv.slice(2);
if (!lab.available) {
  run.omit(lab.reason, FAILED);
} else if (names.length > 0) {
  await run.tests(names.join(' '), ['--project', 'lab', ...names]);
} else {
  const slowness = await measureSlowness();
  console.log(`This machine takes ${slowness} times as long as a usual one; time limits follow that.`);
  if (await run.prepare([...LAB, 'build'])) await everything(slowness);
}
process.exitCode = run.finish();
