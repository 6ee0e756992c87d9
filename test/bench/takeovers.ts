import { fileURLToPath } from 'node:url';
import { start } from '../lab/hosts/command';
import type { Profile } from '../lab/hosts/profiles';
import type { Lab } from '../lab/lab';
import { describePauses } from '../lab/watch/writes';
import type { Figure } from './figures';
import { none, podOutage } from './goals';
import { installer } from './installer-masters';
import { recovered } from './power-cuts';
import { preparedHosts } from './prepared-masters';
import { raising } from './raising';
import { ended, keepEvents, tellRaised } from './several-masters';
import { workerDeath } from './worker-death';

const project = fileURLToPath(new URL('../..', import.meta.url));

/** Builds this project repeatedly until the given time, to load the machine. */
async function builds(until: number, afterEach: () => void): Promise<number> {
  let times = 0;
  while (Date.now() < until) {
    const { code, stderr } = await start('npm', ['run', '--silent', 'build'], { cwd: project }).result;
    if (code !== 0) throw new Error(`the build failed: ${stderr}`);
    await start('npx', ['tsc', '--noEmit', '-p', '.'], { cwd: project }).result;
    times += 1;
    afterEach();
  }
  return times;
}

/**
 * Counts how often the VIP leaves a healthy master while a client writes and the machine is busy.
 * Then cuts the power of a worker.
 */
export async function takeovers(lab: Lab, minutes: number, profile: Profile): Promise<Figure[]> {
  const hosts = await preparedHosts(lab, profile);
  const side = installer(keepEvents('takeovers'));
  const raised = await raising(lab, hosts, side);
  tellRaised(side, raised);
  await recovered(hosts.masters);
  const startedAt = Date.now();
  // Pauses are printed while the hosts still run, so that their logs can be read.
  let printed = 0;
  const times = await builds(startedAt + minutes * 60_000, () => {
    const lines = describePauses(raised.writer.attempts, 1500);
    for (const line of lines.slice(printed)) console.log(line);
    printed = lines.length;
  });
  // A pause counts only once it has ended.
  await raised.writer.writesAfter(Date.now());
  const moves = raised.watch.moves(startedAt);
  const pause = raised.writer.longestPause(startedAt).ms / 1000;
  console.log(
    `${String(minutes)} minutes, ${String(times)} builds: the VIP moved ${String(moves)} times, ` +
      `longest pause between writes ${pause.toFixed(2)} s`,
  );
  const without = await workerDeath(lab, hosts, raised, profile);
  await ended(raised);
  await Promise.all([...hosts.masters, hosts.worker].map(host => host.powerCut()));
  return [
    {
      title: `moves of the VIP without a cause, in ${String(minutes)} minutes`,
      unit: '',
      ours: [moves],
      goal: none,
    },
    { title: 'longest pause between writes meanwhile', unit: 's', ours: [pause] },
    ...(['name', 'service'] as const).map(what => ({
      title: `${{ name: 'names', service: 'a service' }[what]} in a pod: away at most, as another worker dies`,
      unit: 's',
      ours: [without[what]],
      goal: podOutage,
    })),
  ];
}
