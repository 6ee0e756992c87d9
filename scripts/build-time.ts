import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { root } from './layout';

/**
 * The time of the commit in seconds, so that one commit always gives the same build; 0 if it is unknown.
 * `git archive` writes it into scripts/commit-time, because its result has no history: npm takes that from GitHub and GitLab.
 */
export async function buildTime(tree = root, environment = process.env): Promise<number> {
  // A tree without a history may lie inside another project's repository.
  const logged = existsSync(join(tree, '.git'))
    ? await execa('git', ['log', '-1', '--no-show-signature', '--format=%ct'], { cwd: tree, reject: false })
    : undefined;
  const exported = readFileSync(join(tree, 'scripts', 'commit-time'), 'utf8').trim();
  const times = [environment['SOURCE_DATE_EPOCH'], logged?.stdout, exported];
  return Number(times.find(time => /^\d+$/.test(time ?? '')) ?? 0);
}
