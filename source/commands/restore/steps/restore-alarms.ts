import { ETCDCTL_LONG, etcdctlCommand, etcdHealthy, etcdVotes } from '../../../cluster/access';
import { memberStatus } from '../../../cluster/etcd-answers';
import { etcdView } from '../../../cluster/etcd-view';
import type { ClusterRecord } from '../../../cluster/record';
import { run, until, type Change } from '../../../engine/change';
import { step, type Step } from '../../../engine/step';
import type { Master } from '../../../inputs/master';
import { kindsOf } from '../../../kubernetes/etcd-cluster';
import { WHILE_SILENT } from '../../install/steps/member-addition';

/** For a large database on a slow disk; the default timeout of etcdctl is shorter. */
const LED_TIMEOUT_MS = 5 * 60_000;
const COMPACTED = 'required revision has been compacted';

/** Alarms are stored in the database, so restored data has those of its time, and etcd would accept no writes (etcdserver/api/v3alarm). */
export function restoreAlarms({ settings, here }: ClusterRecord): Step {
  return step({
    id: 'restore-alarms',
    title: 'Clear the alarms in the restored data, if it has any',
    probe: async host => ({
      kinds: kindsOf((await etcdView(host, [here])).alarms),
      revision: (await memberStatus(host, settings, here))?.revision,
    }),
    plan: ({ kinds, revision }) =>
      kinds.length === 0
        ? []
        : [
            kinds.includes('NOSPACE') ? [compact(here, revision), defragment(here)] : [],
            run(`Clear ${kinds.join(', ')}`, etcdctlCommand(here, 'alarm', 'disarm'), 60_000, {
              retry: WHILE_SILENT,
            }),
            until(etcdHealthy('etcd is healthy', here.address), LED_TIMEOUT_MS),
          ],
  });
}

/** Deletes the history before a revision; in a plan, that may be unknown. */
export function compact(here: Master, revision: number | undefined): Change {
  return run(
    `Compact etcd to its latest revision${revision === undefined ? '' : `, ${revision}`}`,
    etcdctlCommand(here, 'compact', '--physical', ETCDCTL_LONG.flag, String(revision ?? 'REVISION')),
    ETCDCTL_LONG.timeoutMs,
    {
      retry: WHILE_SILENT,
      already: COMPACTED,
      undo: [{ kind: 'stays', what: "etcd's history is compacted" }],
    },
  );
}

/** Makes a member's file smaller, and waits until it answers again. */
export function defragment(master: Master): readonly Change[] {
  return [
    run(
      `Defragment etcd on ${master.hostname}`,
      etcdctlCommand(master, 'defrag', ETCDCTL_LONG.flag),
      ETCDCTL_LONG.timeoutMs,
      { retry: WHILE_SILENT, undo: [{ kind: 'stays', what: "etcd's database is defragmented" }] },
    ),
    until(etcdVotes(master), LED_TIMEOUT_MS),
  ];
}
