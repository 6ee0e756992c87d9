import type { Profile } from '../lab/hosts/profiles';
import { until } from '../lab/lab';
import type { Lab, LabHost } from '../lab/lab';
import { administratorAccess } from '../lab/watch/api';
import type { Without } from '../lab/watch/pod-prober';
import { ApiProber } from '../lab/watch/prober';
import { ask, keysOf, readyMasters } from './cluster-view';
import type { Figure, Goal } from './figures';
import { goals, none } from './goals';
import { installer } from './installer-masters';
import { kubeadm } from './kubeadm-masters';
import { recovered } from './power-cuts';
import { prepare, preparedHosts } from './prepared-masters';
import { raising } from './raising';
import type { Side } from './raising';
import { ended, keepEvents } from './several-masters';

const MISSED_MS = 5 * 60_000;
const AFTERWARDS_MS = 10_000;

/** The measurements of re-adding a master whose host was replaced. */
interface PutBack {
  readonly seconds: number;
  /** The same with the join of the new host, and the checks before the confirmation. */
  readonly allSeconds: number;
  /** The longest API outage in seconds, for a client that polls through the VIP every 100 ms. */
  readonly awaySeconds: number;
  readonly without: Without;
  readonly lost: number;
}

/** kubeadm refuses to join a host under the name of a Ready node. */
async function missed(survivor: LabHost, name: string): Promise<void> {
  await until(`${name} to be missed`, MISSED_MS, async () => {
    const nodes = await ask(`https://${survivor.address}:6443/api/v1/nodes`, keysOf(survivor).api);
    if (readyMasters(nodes).includes(name)) throw new Error(`${name} is Ready`);
  });
}

async function round(lab: Lab, profile: Profile, side: Side): Promise<PutBack> {
  const before = await preparedHosts(lab, profile);
  const raised = await raising(lab, before, side);
  const { writer, prober } = raised;
  const [survivor, second, third] = before.masters;
  if (survivor === undefined || second === undefined || third === undefined)
    throw new Error('three are needed');
  await recovered(before.masters);
  const lost = await lab.replace(second.role);
  await prepare(lab, lost);
  await lost.become(profile);
  await missed(survivor, lost.name);
  const api = await ApiProber.start(await administratorAccess(survivor, { address: lab.vip.address }));
  const hosts = { ...before, masters: [survivor, lost, third] };
  const startedAt = Date.now();
  const seconds = await side.putBack(lab, hosts, survivor, lost);
  const took = (Date.now() - startedAt) / 1000;
  await recovered(hosts.masters);
  await writer.writesAfter(Date.now() + AFTERWARDS_MS);
  const measured = {
    seconds,
    allSeconds: took,
    awaySeconds: api.longestAbsence(startedAt).ms / 1000,
    without: prober.without(startedAt),
    lost: (await writer.lost()).length,
  };
  await api.stop();
  await ended(raised);
  console.log(
    `${side.title}: ${lost.name} is back after ${seconds.toFixed(1)} s, ${took.toFixed(1)} s with the join; ` +
      `API away for ${measured.awaySeconds.toFixed(2)} s, names ${measured.without.name.toFixed(2)} s, ` +
      `a service ${measured.without.service.toFixed(2)} s`,
  );
  await Promise.all([...hosts.masters, hosts.worker].map(host => host.powerCut()));
  await lab.original(second.role);
  return measured;
}

/** Compares `readd-member` with kubeadm's procedure: remove the old member by hand, then `join --control-plane`. */
export async function puttingBack(lab: Lab, rounds: number, profile: Profile): Promise<Figure[]> {
  const [ours, theirs]: [PutBack[], PutBack[]] = [[], []];
  for (let index = 1; index <= rounds; index += 1) {
    console.log(`a master put back, ${index} of ${rounds}`);
    theirs.push(await round(lab, profile, kubeadm('in turn')));
    ours.push(await round(lab, profile, installer(keepEvents(`readd-${index}`))));
  }
  const figure = (title: string, goal: Goal | undefined, of: (one: PutBack) => number): Figure => ({
    title,
    unit: 's',
    ours: ours.map(of),
    anchor: { title: 'kubeadm', values: theirs.map(of) },
    ...(goal === undefined ? {} : { goal }),
  });
  return [
    figure('a master put back, from the answer to the end', goals.end, ({ seconds }) => seconds),
    figure('the same from the first command', undefined, ({ allSeconds }) => allSeconds),
    figure('API away meanwhile', goals.pause, ({ awaySeconds }) => awaySeconds),
    figure('names in a pod: away meanwhile', goals.pause, ({ without }) => without.name),
    figure('a service in a pod: away meanwhile', goals.pause, ({ without }) => without.service),
    { ...figure('acknowledged writes that were lost meanwhile', none, ({ lost }) => lost), unit: '' },
  ];
}
