import { listed } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import type { Nested } from '../../../engine/nested';
import { ask } from '../../../hosts/ask';
import type { Master } from '../../../inputs/master';
import { problem, type Found } from '../../../diagnosis/health/findings';

/** The share of pings that a master has not answered. */
export interface Loss {
  readonly name: string;
  readonly percent: number;
}

/** Without the deadline, EL7's ping takes nine seconds for a host that is off. */
const PING = ['-n', '-c', '200', '-i', '0.01', '-w', '3'];
/** A busy host may drop one burst. */
const LEAST_GAPS = 4;
const LEAST_PAIRS = 10;

/** The masters that answer only some pings. Those that answer none are left out: they are down, or ICMP is blocked. */
export async function packetLoss(host: HostReader, others: readonly Master[]): Promise<readonly Loss[]> {
  const all = await Promise.all(
    others.map(async ({ hostname, address }) => ({
      name: hostname,
      percent: lostIn((await ask(host, 'ping', [...PING, address])).stdout),
    })),
  );
  return all.filter(({ percent }) => percent > 0);
}

/** Counts between the first answer and the last: ARP may delay the first ones, and ping hardly waits for the last. */
function lostIn(output: string): number {
  const answers = output.matchAll(/ bytes from .* icmp_seq=(\d+)/g);
  const numbers = [...new Set([...answers].map(([, number]) => Number(number)))].sort((a, b) => a - b);
  const gaps = numbers.slice(1).map((number, at) => number - (numbers[at] ?? 0) - 1);
  // A firewall that limits ICMP passes a burst, and after that no two pings in a row (iptables-extensions(8), limit).
  const pairs = gaps.slice(gaps.findIndex(gap => gap > 0)).filter(gap => gap === 0);
  const lost = gaps.reduce((sum, gap) => sum + gap, 0);
  if (pairs.length < LEAST_PAIRS || gaps.filter(gap => gap > 0).length < LEAST_GAPS) return 0;
  return Math.round((100 * lost) / (lost + numbers.length));
}

export function lossFindings(losses: readonly Loss[]): Nested<Found> {
  if (losses.length === 0) return [];
  const shares = listed(losses.map(({ name, percent }) => `${percent} % of the pings to ${name}`));
  return problem(
    'packet-loss',
    `The network loses packets: ${shares} got no answer. The API is slower, and members of etcd may fall behind.`,
    'On this host and there, look for errors in `ip -s link`, and for "table full" in `dmesg`. Check their cables and switch ports.',
  );
}
