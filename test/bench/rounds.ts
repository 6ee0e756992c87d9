import type { Figure, Goal } from './figures';
import { goals, none } from './goals';
import type { PowerCut } from './power-cuts';
import type { Raised } from './raising';

/** What one side did, from prepared hosts to the last power cut. */
export interface Round extends Omit<Raised, 'writer' | 'watch' | 'prober' | 'pausedAtSeconds'> {
  readonly cuts: readonly PowerCut[];
  readonly acknowledged: number;
  readonly lost: number;
}

/** The goal applies to every power cut of a round, so a median would be meaningless. */
function worst(values: readonly number[]): readonly number[] {
  return values.length === 0 ? [] : [Math.max(...values)];
}

/** The figures of some rounds of both sides. */
export function figuresOf(ours: readonly Round[], theirs: readonly Round[]): Figure[] {
  const figure = (
    title: string,
    unit: string,
    goal: Goal | undefined,
    values: (round: Round) => readonly number[],
  ): Figure => ({
    title,
    unit,
    ours: ours.flatMap(values),
    anchor: { title: 'kubeadm', values: theirs.flatMap(values) },
    ...(goal === undefined ? {} : { goal }),
  });
  const pod = (what: 'name' | 'service'): Figure[] => {
    const title = { name: 'names in a pod', service: 'a service in a pod' }[what];
    return [
      figure(`${title}: away at most, growing`, 's', goals.pause, one => [one.without[what]]),
      figure(`${title}: away at most, power cut`, 's', goals.pause, one =>
        worst(one.cuts.map(({ without }) => without[what])),
      ),
      figure(`${title}: away at most, return`, 's', goals.pause, one =>
        worst(one.cuts.map(({ withoutAtReturn }) => withoutAtReturn[what])),
      ),
    ];
  };
  return [
    figure('longest pause between writes, 1 to 3 masters', 's', goals.pause, one => [one.pauseSeconds]),
    figure('from start to three Ready masters', 's', undefined, one => [one.wholeSeconds]),
    figure('from start to the end of the last command', 's', goals.end, one => [one.endSeconds]),
    figure('CPU of the commands on the first master', 's', undefined, one => [one.cpuSeconds]),
    figure('power cut: VIP moved after', 's', undefined, one =>
      worst(one.cuts.flatMap(({ movedSeconds }) => movedSeconds ?? [])),
    ),
    figure('power cut: longest pause between writes', 's', goals.pause, one =>
      worst(one.cuts.map(({ pauseSeconds }) => pauseSeconds)),
    ),
    figure('longest pause between writes as it comes back', 's', goals.pause, one =>
      worst(one.cuts.map(({ returnSeconds }) => returnSeconds)),
    ),
    ...pod('name'),
    ...pod('service'),
    figure('moves of the VIP without a cause', '', undefined, one => [
      one.moves + one.cuts.reduce((sum, { moves }) => sum + moves, 0),
    ]),
    ofAll(figure('acknowledged writes that were lost', '', none, one => [one.lost])),
  ];
}

/** Sums all rounds, because a median would hide a single bad one. */
function ofAll(figure: Figure): Figure {
  const sum = (values: readonly number[]): number => values.reduce((total, value) => total + value, 0);
  const { anchor } = figure;
  return {
    ...figure,
    ours: [sum(figure.ours)],
    ...(anchor === undefined ? {} : { anchor: { ...anchor, values: [sum(anchor.values)] } }),
  };
}
