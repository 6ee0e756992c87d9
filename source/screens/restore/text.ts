import {
  timeText,
  UNKNOWN_TIME,
  type Diagnosis,
  unhealthyMembers,
  type RestoreSource,
  sourceName,
} from '../../cluster/diagnosis';
import { listed } from '../../engine/format';
import { bytes } from '../format';

function utc(time: string): string {
  return timeText(time).slice(0, 19).replace('T', ' ');
}

/** A source's revision, time and size, for the list. */
export function figures({ revision, time, bytes: size }: RestoreSource): string {
  return `revision ${revision} · ${utc(time)}${size === undefined ? '' : ` · ${bytes(size)}`}`;
}

/** A source with its revision, time and size, in a sentence. */
export function sourceText(source: RestoreSource): string {
  const size = source.bytes === undefined ? '' : `, ${bytes(source.bytes)}`;
  return `${sourceName(source)}: revision ${source.revision}, ${utc(source.time)}${source.time === UNKNOWN_TIME ? '' : ' UTC'}${size}`;
}

/** The warning about the masters that the restore leaves out. */
export function neverBack(found: Diagnosis): string {
  const names = unhealthyMembers(found).map(({ name }) => name);
  const who = listed(names.filter(name => name !== found.here));
  return who === ''
    ? 'No other master may come back with its old disk: its etcd would continue the old cluster.'
    : `${who} must not come back with the old disk: that etcd would continue the old cluster. Reset it first (kube-el7-install reset), or set up a new host.`;
}

export function restoreActions({ willDo, here }: Diagnosis): readonly string[] {
  return willDo.length > 0
    ? willDo
    : [`create etcd again with ${here} as its only member; afterwards, replace the other masters one by one`];
}
