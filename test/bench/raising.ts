import { setTimeout as delay } from 'node:timers/promises';
import type { Lab, LabHost } from '../lab/lab';
import { until } from '../lab/lab';
import { administratorAccess } from '../lab/watch/api';
import { AddressWatch } from '../lab/watch/address';
import { PodProber } from '../lab/watch/pod-prober';
import type { Without } from '../lab/watch/pod-prober';
import { Writer } from '../lab/watch/writer';
import { keysOf, lacking, look } from './cluster-view';

/** The hosts of a cluster that is measured. */
export interface Hosts {
  readonly masters: readonly LabHost[];
  readonly worker: LabHost;
}

/** One of the two that are compared. */
export interface Side {
  readonly title: string;
  /**
   * Creates a control plane on prepared hosts, and joins the worker together with the second master. Calls
   * `joins` when joining begins. Resolves after the last command, to the CPU seconds used on the first host.
   */
  raise(lab: Lab, hosts: Hosts, joins: () => void): Promise<number>;
  /** Re-adds a master whose host was replaced by a prepared one, and returns the seconds that count. */
  putBack(lab: Lab, hosts: Hosts, survivor: LabHost, lost: LabHost): Promise<number>;
}

/** The measurements of creating one control plane, and the observers that are still running. */
export interface Raised {
  /** Seconds from the start to three masters: nodes Ready, apiservers healthy, etcd's members all voters. */
  readonly wholeSeconds: number;
  /** Seconds from the start to the end of the last command. */
  readonly endSeconds: number;
  /** The longest pause between acknowledged writes from the first join to the end, in seconds. */
  readonly pauseSeconds: number;
  /** Seconds from the start to the beginning of that pause. */
  readonly pausedAtSeconds: number;
  /** CPU seconds of the commands on the first host, with all that they started there. */
  readonly cpuSeconds: number;
  /** A pod's longest outages until then, counted from when both DNS and the service first answered. */
  readonly without: Without;
  /** How often the VIP moved without a cause. */
  readonly moves: number;
  readonly writer: Writer;
  readonly watch: AddressWatch;
  readonly prober: PodProber;
}

const LIMIT_MS = 15 * 60_000;
/** The resolution of the times. Polling more often would slow the hosts down. */
const LOOK_MS = 400;
/** Measuring continues this long after the end, to include late effects. */
const AFTERWARDS_MS = 10_000;

/** Waits until the control plane on these hosts is complete. */
export function whole(hosts: readonly LabHost[], limitMs = LIMIT_MS): Promise<number> {
  const [first] = hosts;
  return until(`a control plane of ${hosts.length} masters`, limitMs, async () => {
    if (first === undefined) throw new Error('there is no host');
    try {
      const left = lacking(await look(hosts, keysOf(first)), hosts.length);
      if (left === '') return Date.now();
      throw new Error(left);
    } catch (problem) {
      await delay(LOOK_MS);
      throw problem;
    }
  });
}

/** A writer through the VIP from the moment when the administrator can write there. */
async function writeThrough(lab: Lab, first: LabHost): Promise<Writer> {
  // Its certificates are read once they are there, and the writer itself waits for the API.
  const access = await until('kubeadm to have made the administrator', LIMIT_MS, async () => {
    try {
      keysOf(first);
    } catch (problem) {
      await delay(LOOK_MS);
      throw problem;
    }
    return administratorAccess(first, { address: lab.vip.address });
  });
  return until('the API to take writes through the VIP', LIMIT_MS, () => Writer.start(access));
}

/** Starts probing the cluster from a pod as soon as the worker has joined. */
async function lookFromPod(lab: Lab, master: LabHost, worker: LabHost): Promise<PodProber> {
  return PodProber.start({
    access: await administratorAccess(master, { address: lab.vip.address }),
    image: `${lab.registry.plain}/lab-probe:1`,
    master: master.name,
    worker,
    withinMs: LIMIT_MS,
  });
}

/** Creates one side's control plane on prepared hosts, while a client writes through its VIP every 50 ms. */
export async function raising(lab: Lab, hosts: Hosts, side: Side): Promise<Raised> {
  const { masters, worker } = hosts;
  const [first] = masters;
  if (first === undefined) throw new Error('there is no host');
  const watch = new AddressWatch(lab.vip.address, masters);
  const startedAt = Date.now();
  let joined: number | undefined;
  const raise = side.raise(lab, hosts, () => (joined ??= Date.now()));
  const failed = raise.then(() => new Promise<never>(() => undefined));
  const writing = writeThrough(lab, first);
  const probing = writing.then(() => lookFromPod(lab, first, worker));
  const wholeAt = await Promise.race([whole(masters), failed]);
  const cpuSeconds = await raise;
  const ended = Date.now();
  const [writer, prober] = await Promise.all([writing, probing]);
  await writer.writesAfter(ended + AFTERWARDS_MS);
  const pause = writer.longestPause(joined);
  return {
    wholeSeconds: (wholeAt - startedAt) / 1000,
    endSeconds: (ended - startedAt) / 1000,
    pauseSeconds: pause.ms / 1000,
    pausedAtSeconds: (pause.from - startedAt) / 1000,
    cpuSeconds,
    without: prober.without(prober.answered),
    moves: watch.moves(startedAt),
    writer,
    watch,
    prober,
  };
}
