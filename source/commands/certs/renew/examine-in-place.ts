// The examination for a renewal on a cluster that stores no files: each master is renewed from its own.
import { hasQuorum, peerStates, quorumAdvice } from '../../../cluster/certificates/peers';
import type { Cluster } from '../../../cluster/cluster';
import { apiserverHealthyOn } from '../../../cluster/etcd/health';
import { withoutQuorum } from './left-out';
import type { DueRenewal } from './state';
import { isMet } from '../../../engine/condition';
import type { HostReader } from '../../../engine/host';
import { readingOnce } from '../../../hosts/node';
import { namesOf } from '../../../inputs/master';
import { readNode, readWorkers, type Reach } from '../../../steps/renewal/workers';
import { readOtherRenewal, readRenewal, type Selection } from '../renewal';
import { unreachedDatabase } from '../in-place';

export async function examineInPlace(
  host: HostReader,
  record: Cluster,
  selection: Selection,
  reach: Reach | undefined,
): Promise<DueRenewal> {
  const { masters, settings } = record;
  const [own, peers, database, answers] = await Promise.all([
    readRenewal(host, record, selection),
    peerStates(host, record),
    unreachedDatabase(host, record),
    Promise.all(masters.map(one => isMet(host, apiserverHealthyOn(one)))),
  ]);
  const serving = masters.filter((_, at) => answers[at]);
  const withoutApi = serving.length === 0 && !hasQuorum(peers);
  const others = await Promise.all(
    settings.others.flatMap(other => {
      const there = reach && readingOnce(reach(other));
      // Each master is renewed as if it were alone.
      const alone = { ...record, here: other, settings: { ...settings, others: [] } };
      return there ? [readNode(host, there, other, () => readOtherRenewal(there, alone, selection))] : [];
    }),
  );
  const found = [own, ...others.flatMap(one => ('why' in one ? [] : [one]))];
  const leftOut = others.flatMap(one => ('why' in one ? [one] : []));
  const renewal = { ...own.renewal, withoutApi };
  const workers = reach && (await readWorkers(host, record, reach));
  const elsewhere = `The certificates of ${namesOf(settings.others)} are not checked: run the same command there, one master at a time, or add --ssh.`;
  return {
    own: renewal,
    inTurn: found
      .filter(({ started, due }) => started || due > 0)
      .map(one => ({ ...one.renewal, withoutApi })),
    expired: [],
    takesTiller: false,
    inPlace: { serving, database, isContinued: found.some(({ started }) => started) },
    ssh: reach && {
      reach,
      leftOut: { masters: leftOut, workers: workers?.leftOut ?? [] },
      refused: withoutApi ? await withoutQuorum(host, renewal, leftOut) : undefined,
    },
    notes: reach || peers.length === 0 ? [] : withoutApi ? quorumAdvice(peers, record) : [elsewhere],
  };
}
