import * as v from 'valibot';
import { amount, text, texts, bool, type Infer } from '../../engine/schema';

const command = v.object({ file: text, args: texts, env: v.exactOptional(v.record(text, text)) });

/** The state of a path before a change. The file's content is saved next to the record, under this name. */
const former = v.variant('was', [
  v.object({ was: v.literal('absent') }),
  v.object({ was: v.literal('file'), kept: text, mode: amount }),
  v.object({ was: v.literal('link'), target: text }),
  v.object({ was: v.literal('directory'), mode: amount }),
]);

/** The inverse of a change: the state before it. It can be restored from any later state, and has no effect if the change was never made. */
const inverse = v.variant('kind', [
  v.object({ kind: v.literal('path'), path: text, former, wrote: v.exactOptional(text) }),
  v.object({ kind: v.literal('unit'), unit: text, active: bool, file: text }),
  v.object({ kind: v.literal('packages'), packages: texts, before: text }),
  v.object({ kind: v.literal('again'), title: text, command, timeoutMs: amount }),
  /** `finished`: the run repaired an existing cluster; reverting it would break the cluster again. */
  v.object({ kind: v.literal('cluster'), finished: bool }),
  /** `implied`: there is no separate inverse; deleting the cluster reverts it. */
  v.object({ kind: v.literal('stays'), what: text, implied: v.exactOptional(v.literal(true)) }),
  /** Reverted by another command, if its output still matches `needed`. */
  v.object({
    kind: v.literal('run'),
    title: text,
    command,
    timeoutMs: amount,
    needed: v.object({ command, matches: text }),
  }),
]);

/** One line of a record. */
export const undoEntry = v.object({
  /** The number of the line, from 1. */
  n: amount,
  /** Absent for the host that the installer ran on. */
  host: v.exactOptional(text),
  step: text,
  title: text,
  inverse,
  /** It describes the state before a cluster was created, so it is ignored if an earlier run had already started that cluster. */
  beforeCluster: v.exactOptional(v.literal(true)),
});

/** The first line of a record. */
export const undoHeader = v.object({
  v: v.literal(1),
  run: text,
  command: text,
  /** ISO 8601, UTC. */
  time: text,
  /** The name and address of the other hosts that the run could change. */
  others: v.array(v.object({ hostname: text, address: text })),
  /** The command that reverts a run over ssh, if `undo` does not. */
  revertedBy: v.exactOptional(text),
  /** A renewal on kubeadm's own cluster, which can be reverted. */
  renewal: v.exactOptional(v.picklist(['begins', 'continues'])),
  /** The name and address of the workers of an installation. */
  workers: v.exactOptional(v.array(v.object({ hostname: text, address: text }))),
});

export type Former = Infer<typeof former>;
export type Inverse = Infer<typeof inverse>;
export type UndoEntry = Infer<typeof undoEntry>;
export type UndoHeader = Infer<typeof undoHeader>;
