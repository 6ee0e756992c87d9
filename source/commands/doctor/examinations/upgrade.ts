import { problem } from '../../../diagnosis/health/findings';
import { Failure } from '../../../engine/failure';
import { listed } from '../../../engine/format';
import { kubeletVersionOf } from '../../../kubernetes/masters/node';
import { readNote } from '../../../steps/upgrade/backup';
import { compareVersions } from '../../../versions/table';
import { examination } from '../examination';

/** An upgrade that was started here, and has stopped or left a master out. The report has no line for it otherwise. */
export const unfinishedUpgrade = examination({
  id: 'upgrade',
  title: 'Upgrade',
  read: async (host, cluster) => {
    try {
      const note = await readNote(host);
      return { masters: cluster.record.masters, nodes: (note && (await cluster.nodes)) ?? [], note };
    } catch (error) {
      if (error instanceof Failure) return { unreadable: error.report };
      throw error;
    }
  },
  judge: ({ unreadable, masters = [], nodes = [], note }) => {
    if (unreadable !== undefined)
      return problem('upgrade-unfinished', unreadable.message, unreadable.hint ?? '');
    if (note === undefined) return [];
    // The kubelets come last. The note stays here if another master finishes the upgrade.
    const done = nodes.filter(node => compareVersions(kubeletVersionOf(node) || '0', note.to) >= 0);
    const left = masters
      .map(({ hostname }) => hostname)
      .filter(name => !done.some(({ metadata }) => metadata.name === name));
    if (left.length === 0) return [];
    return problem(
      'upgrade-unfinished',
      `The upgrade from ${note.from} to ${note.to}, which began on ${note.since.slice(0, 10)}, is not finished on ${listed(left)}.`,
      `Repair or replace a master that is lost. Then run \`kube-el7-install upgrade ${note.to}\` here: it continues.`,
    );
  },
});
