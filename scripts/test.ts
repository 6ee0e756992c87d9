// `npm test`: everything that needs neither root nor the lab.
import { execa } from 'execa';
import { SKIPPED } from './tally';
import { TestRun } from './test-run';

const run = new TestRun();

/** ShellCheck's makers publish no npm package. `npm run test:lab` installs Debian's, and always runs it. */
async function shellCheck(): Promise<void> {
  const { failed } = await execa('shellcheck', ['--version'], { reject: false });
  if (failed) run.omit('ShellCheck is not installed; `npm run test:lab` installs and runs it', SKIPPED);
  else await run.check(['npm', 'run', 'lint:shell']);
}

async function otherChecks(): Promise<void> {
  await run.check(['tsc']);
  await run.check(['prettier', '--check', '.']);
  await run.check(['knip']);
  await shellCheck();
  if ((await run.prepare(['npm', 'run', 'build'])) && (await run.prepare(['npm', 'run', 'bundle']))) {
    await run.tests('package tests', ['--project', 'package']);
  }
}

// ESLint keeps one core busy for longer than any other check. The unit tests use two cores.
await Promise.all([run.check(['eslint', '.']), otherChecks()]);
await run.tests('unit tests', ['--project', 'unit']);
process.exitCode = run.finish();
