import { expect } from 'vitest';
import type { LabHost } from '../lab';
import type { InstalledCluster } from './replaced';

/**
 * Cuts the power of all masters but one during writes.
 * Returns the time until which a write may have been acknowledged.
 */
export async function loseOthers(cluster: InstalledCluster, survivor: LabHost): Promise<number> {
  await cluster.writer.writesAfter(Date.now());
  await Promise.all(cluster.masters.filter(host => host !== survivor).map(host => host.powerCut()));
  return Date.now();
}

/** Asserts that exactly the acknowledged writes after the reported revision are lost, and returns their number. */
export async function expectReportedLoss(
  cluster: Pick<InstalledCluster, 'writer'>,
  master: LabHost,
  until: number,
): Promise<number> {
  await cluster.writer.writesAfter(Date.now());
  const revision = await reportedRevision(master);
  const lost = await cluster.writer.lost({ address: master.address });
  console.log(
    `restored to revision ${String(revision)}: ${String(lost.length)} of ${String(cluster.writer.counts.acknowledged)} acknowledged writes are lost`,
  );
  expect(lost).toEqual(cluster.writer.newerThan(revision, until));
  return lost.length;
}

/** The revision of the restore, from an annotation on the kube-system namespace. */
async function reportedRevision(master: LabHost): Promise<number> {
  const note = await master.succeed(
    "kubectl --kubeconfig /etc/kubernetes/admin.conf get namespace kube-system -o jsonpath='{.metadata.annotations.kube-el7-install/restored}'",
  );
  const [, revision] = /revision (\d+)/.exec(note) ?? [];
  expect(revision, note).toBeDefined();
  return Number(revision);
}
