import { until } from '../lab';
import type { LabHost } from '../lab';
import { complaint, install } from '../scenarios/support';
import type { InstallRun } from '../scenarios/support';
import { killsOn } from './burdened';

/** The run counts as failed after this many consecutive starts that fail without being killed. */
const patience = 3;

/** The result of restarting the installer until it succeeds. */
export interface Chain {
  readonly starts: number;
  /** The messages of starts that failed without being killed. */
  readonly failures: readonly string[];
  readonly through: boolean;
}

/** The PIDs, as seen outside the host, of the installer's remaining processes. */
export function installersOn(host: LabHost): readonly number[] {
  return host
    .processes()
    .filter(({ arguments: words }) => words.some(word => word.endsWith('/dist/start.cjs')))
    .map(({ pid }) => pid);
}

async function startOnce(host: LabHost, flags: string): Promise<InstallRun> {
  try {
    return await install(host, flags);
  } catch (problem) {
    // A killed installer may leave a partial last line, and ssh may have exited with it.
    return {
      code: 255,
      stdout: '',
      stderr: problem instanceof Error ? problem.message : String(problem),
      events: [],
    };
  } finally {
    // The client exits on its own after the engine is killed.
    await until(`the installer on ${host.name} to have ended`, 60_000, () => {
      if (installersOn(host).length > 0) throw new Error(`processes ${installersOn(host).join(', ')}`);
    });
  }
}

/** Restarts the installer until it succeeds: after every kill, and a few times after a failure. */
export async function startUntilThrough(
  host: LabHost,
  flags: string,
  progress: (kills: number, starts: number) => void,
  failed: (text: string) => void = () => undefined,
): Promise<Chain> {
  const failures: string[] = [];
  let [starts, inRow] = [0, 0];
  for (;;) {
    const before = killsOn(host).length;
    const run = await startOnce(host, flags);
    starts += 1;
    const kills = killsOn(host).length;
    progress(kills, starts);
    if (kills > before) {
      inRow = 0;
    } else if (run.code === 0) {
      return { starts, failures, through: true };
    } else {
      const text = complaint(run);
      failures.push(text);
      failed(text);
      inRow += 1;
      if (inRow >= patience) return { starts, failures, through: false };
    }
  }
}
