// `npm test`: the linters and the unit tests, which need neither root nor the lab.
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

async function lint(): Promise<void> {
  await run.check(['tsx', 'scripts/check-types.ts']);
  await run.check(['prettier', '--check', '.']);
  await run.check(['knip']);
  await shellCheck();
}

// The unit tests take longest, and leave a core idle while they wait for processes.
await Promise.all([run.tests('unit tests', ['--project', 'unit']), lint()]);
process.exitCode = run.finish();
