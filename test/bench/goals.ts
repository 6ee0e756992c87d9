import type { Goal } from './figures';

/** What an operator can notice. These apply to every round, compared with kubeadm in that round, on any profile. */
export const goals = {
  /** The time until the work is done. */
  end: { kind: 'ratio', most: 1, each: true },
  /** The time from a blank host until it is Ready, and from five of them until the cluster is. */
  worker: { kind: 'ratio', most: 1.1, each: true },
  master: { kind: 'ratio', most: 1.2, each: true },
  cluster: { kind: 'ratio', most: 0.5, each: true },
  /** The longest time without a write or an answer, in seconds. */
  pause: { kind: 'ratio', most: 0.5, each: true, unnoticed: 0.5 },
} as const satisfies Readonly<Record<string, Goal>>;

/** The longest outage for a pod when a host dies, in seconds. */
export const podOutage: Goal = { kind: 'value', most: 30, each: true };

/** The goals for the screens, as medians. The first frame's CPU time is a multiple of `node -e 0`, and the peak is in MiB. */
export const screenGoals = {
  firstFrame: { kind: 'value', most: 6 },
  bytesPerSecond: { kind: 'value', most: 500 },
  cpuPercent: { kind: 'value', most: 5 },
  peak: { kind: 'value', most: 200 },
} as const satisfies Readonly<Record<string, Goal>>;

/** The goals for a command on many nodes: from the few to the many, its cost grows at most linearly. The peak is in MiB. */
export const scaleGoals = { few: 20, many: 200, peak: { kind: 'value', most: 300 } } as const;

/** For what an operator waits for when something is broken, in seconds. */
export const atNight: Goal = { kind: 'value', most: 3 };

/** What must not happen at all. */
export const none: Goal = { kind: 'value', most: 0, each: true };
