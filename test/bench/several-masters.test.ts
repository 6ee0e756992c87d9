import { describe, expect, it } from 'vitest';
import { lacking, readyMasters, votersOf } from './cluster-view';
import { isMet } from './figures';
import type { Figure } from './figures';
import { figuresOf } from './rounds';
import type { Round } from './rounds';

const well = { name: 0.2, service: 0.2 };
const cut = {
  wasLeader: false,
  pauseSeconds: 0.1,
  returnSeconds: 0.1,
  without: well,
  withoutAtReturn: well,
  moves: 0,
};
const round: Round = {
  wholeSeconds: 60,
  endSeconds: 70,
  pauseSeconds: 4,
  cpuSeconds: 5,
  without: well,
  moves: 0,
  cuts: [
    { ...cut, master: 'master1', wasLeader: true, movedSeconds: 1.2, pauseSeconds: 2, returnSeconds: 0.5 },
    { ...cut, master: 'master2' },
  ],
  acknowledged: 1000,
  lost: 0,
};

function found(figures: readonly Figure[], title: string): Figure {
  const one = figures.find(figure => figure.title.startsWith(title));
  if (one === undefined) throw new Error(`there is no figure ${title}`);
  return one;
}

describe('the figures of several masters', () => {
  it('include all rounds, the worst power cut of each, and VIP times only if the VIP moved', () => {
    const figures = figuresOf([round, { ...round, wholeSeconds: 40, lost: 1 }, round], [round]);
    expect(found(figures, 'from start to three').ours).toEqual([60, 40, 60]);
    expect(found(figures, 'power cut: VIP').ours).toEqual([1.2, 1.2, 1.2]);
    expect(found(figures, 'power cut: longest').anchor?.values).toEqual([2]);
  });

  it('miss their goal if a single round loses a write', () => {
    const bad = { ...round, lost: 1 };
    const figures = figuresOf([round, round, bad], [round, round, round]);
    const lost = found(figures, 'acknowledged writes that were lost');
    expect(lost.ours).toEqual([1]);
    expect(isMet(lost)).toBe(false);
  });

  it("compare the time to the end with kubeadm's, round by round", () => {
    const [slow, fast] = [100, 80].map(endSeconds => ({ ...round, endSeconds }));
    const end = (ours, theirs) => isMet(found(figuresOf(ours, theirs), 'from start to the end'));
    expect(end([slow, fast], [slow, fast])).toBe(true);
    expect(end([slow, fast], [fast, slow])).toBe(false);
  });

  it.each([
    [2, 4, true],
    [2.1, 4, false],
    [0.5, 0.1, true],
    [0.6, 0.1, false],
  ])("allow a pause of %d s beside kubeadm's %d s: %s", (ours, theirs, expected) => {
    const figures = figuresOf([{ ...round, pauseSeconds: ours }], [{ ...round, pauseSeconds: theirs }]);
    expect(isMet(found(figures, 'longest pause between writes, 1 to 3'))).toBe(expected);
  });

  it("check a pod's DNS and service outages against kubeadm's for each host failure", () => {
    const dead = { ...round, cuts: [{ ...cut, master: 'master1', without: { name: 3, service: 0.4 } }] };
    const figures = figuresOf([dead], [round]);
    expect(isMet(found(figures, 'names in a pod: away at most, power cut'))).toBe(false);
    expect(isMet(found(figures, 'a service in a pod: away at most, power cut'))).toBe(true);
    expect(isMet(found(figures, 'names in a pod: away at most, growing'))).toBe(true);
  });
});

describe('the view of a cluster', () => {
  const node = (name: string, ready: string, labels: Readonly<Record<string, string>>) => ({
    metadata: { name, labels },
    status: { conditions: [{ type: 'Ready', status: ready }] },
  });

  it('lists Ready masters, and no other nodes', () => {
    const label = { 'node-role.kubernetes.io/master': '' };
    const items = [
      node('master1', 'True', label),
      node('master2', 'Unknown', label),
      node('worker1', 'True', {}),
      { metadata: { name: 'master3', labels: label }, status: {} },
    ];
    expect(readyMasters(JSON.stringify({ items }))).toEqual(['master1']);
  });

  it('lists voters, but not learners or members that have not started', () => {
    const members = [
      { ID: '1', name: 'master1' },
      { ID: '2', peerURLs: [] },
      { ID: '3', name: 'master3', isLearner: true },
    ];
    expect(votersOf(JSON.stringify({ members }))).toEqual(['master1']);
  });

  it('describes what is missing', () => {
    const all = ['master1', 'master2'];
    expect(lacking({ ready: all, healthy: all, voters: all }, 2)).toBe('');
    expect(lacking({ ready: all, healthy: ['master1'], voters: [] }, 2)).toBe(
      'apiservers: master1; voters: none',
    );
  });
});
