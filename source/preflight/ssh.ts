import { check, fatal, ok, type Check, type Finding } from '../engine/check';
import { count } from '../engine/format';
import type { HostReader } from '../engine/host';
import { ask } from '../hosts/ask';
import type { Node } from '../hosts/node';
import { messageOf } from '../engine/failure';
import { runCheck } from './run-check';
import type { Settings } from '../inputs/settings';
import { fitTo } from '../steps/node/host-settings';

/**
 * Checks another master over ssh: that it is reachable and is the right host, then everything that is checked before a host is prepared.
 * Successful checks are summarized in one line. engine/view/shared-findings.ts recognizes the ID, and the name before each problem.
 */
export function ssh(reached: HostReader, other: Node, checks: readonly Check[]): Check {
  return check(`ssh-${other.hostname}`, `${other.hostname}, over ssh`, async () => {
    const wrong = await identity(reached, other);
    if (wrong !== undefined) return wrong;
    const found = (await Promise.all(checks.map(check => findings(check, reached)))).flat();
    const problems = found.filter(({ level }) => level !== 'ok');
    const reachable = ok(`${other.hostname} is reachable, and ran ${count(checks.length, 'check')}`);
    return [reachable, problems.map(one => ({ ...one, message: `${other.hostname}: ${one.message}` }))];
  });
}

/** The same, with checks that follow the settings for that host's system. */
export function overSsh(
  site: Settings,
  there: HostReader,
  node: Node,
  checksFor: (own: Settings) => readonly Check[],
): Check {
  return {
    ...ssh(there, node, []),
    run: async here => ssh(there, node, checksFor((await fitTo(site, here, there)).settings)).run(here),
  };
}

/** A Failure of ssh itself is passed on: it contains the hint. */
export async function identity(
  reached: HostReader,
  { hostname, address }: Node,
): Promise<Finding | undefined> {
  const name = (await ask(reached, 'hostname', [])).stdout.trim().toLowerCase();
  if (name === hostname) return undefined;
  return fatal(
    `the host at ${address} is ${hostname} in --masters, but its own hostname is ${name === '' ? 'empty' : name}`,
    `Use its own hostname in --masters, or make ${hostname} resolve to the right address.`,
  );
}

/** A check that throws becomes one finding, so that the results of the others are still reported. */
async function findings(check: Check, host: HostReader): Promise<readonly Finding[]> {
  try {
    return await runCheck(check, host);
  } catch (error) {
    const reason = messageOf(error);
    return [fatal(`"${check.title}" could not be checked: ${reason}`, 'Fix that, then check again.')];
  }
}
