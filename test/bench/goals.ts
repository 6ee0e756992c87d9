import type { Profile } from '../lab/hosts/profiles';
import type { Goal } from './figures';

/** What several masters are measured for. */
export type Measured =
  | 'growing'
  | 'whole'
  | 'end'
  | 'vip'
  | 'cut'
  | 'return'
  | 'growing fast'
  | 'cut fast'
  | 'readd'
  | 'readd away';

const times = (most: number): Goal => ({ kind: 'ratio', most, each: true });
const most = (value: number): Goal => ({ kind: 'value', most: value, each: true });

/** The goals for several masters, by host profile. They apply to every round, compared with kubeadm in that round. */
export const goals: Readonly<Record<Profile, Readonly<Partial<Record<Measured, Goal>>>>> = {
  quiet: {
    end: times(1.15),
    whole: times(0.9),
    growing: times(0.15),
    cut: times(0.5),
    return: times(0.15),
    vip: most(1),
    'growing fast': most(0.5),
    'cut fast': most(2),
    readd: times(1.3),
    'readd away': most(2),
  },
  small: {
    end: times(1.15),
    whole: times(1),
    growing: times(1),
    cut: times(1),
    return: times(1),
    readd: times(1.3),
    'readd away': most(5),
  },
};

/** Three masters keep two cores busy, so absolute goals apply only if kubeadm's masters are Ready within this time. */
export const FAST_SECONDS = 70;

/**
 * The longest outage allowed for a pod on any profile, in seconds: when a host dies, and during anything else
 * that the installer does.
 */
export const podGoals = { death: most(30), otherwise: most(1) } as const;

/** The goals for the screens, as medians. The first frame's CPU time is a multiple of `node -e 0`, and the peak is in MiB. */
export const screenGoals = {
  firstFrame: { kind: 'value', most: 6 },
  bytesPerSecond: { kind: 'value', most: 500 },
  cpuPercent: { kind: 'value', most: 5 },
  peak: { kind: 'value', most: 200 },
} as const satisfies Readonly<Record<string, Goal>>;

/** The goals for a command on many nodes: from the few to the many, its cost grows at most linearly. The peak is in MiB. */
export const scaleGoals = { few: 20, many: 200, peak: { kind: 'value', most: 300 } } as const;

/** What must not happen at all. */
export const none = most(0);
