import { basename } from 'node:path';
import { UNKNOWN_TIME } from '../cluster/diagnosis';
import type { HostReader } from '../engine/host';
import { numberAt } from './wal/codec';
import { wholeFile } from './whole-file';

/**
 * Prints the ends of all renewals of leader elections in a database, in hexadecimal. The control plane writes one every two seconds:
 * as JSON in an annotation, or in protobuf as renewTime and leaseTransitions, fields 4 and 5 of a LeaseSpec (k8s.io/api/coordination).
 */
const RENEWALS = String.raw`# Finds renewals
export LC_ALL=C
lease=$(printf '"[\010\011\013\014]\010[\200-\377]{4}[\005-\011]\020([\200-\377]{0,4}.)[(]')
{ grep -a -o -E -e "$lease" -e '"renewTime":"[0-9T:-]{19}Z' -- "$1" || [ $? = 1 ] || echo unread >&2; } | sort -u | od -An -v -tx1`;

/** The latest renewal in a snapshot. One in the future is from a host with a wrong clock. */
async function lastWrite(host: HostReader, path: string): Promise<string | undefined> {
  const { size = 0 } = (await host.stat(path)) ?? {};
  const { code, stdout, stderr } = await host.query(
    { file: 'sh', args: ['-c', RENEWALS, 'sh', path] },
    wholeFile(path, size),
  );
  if (code !== 0 || stderr.includes('unread')) return undefined;
  const now = isoTime(Date.now() / 1000);
  return Buffer.from(stdout.replace(/\s/g, ''), 'hex')
    .toString('latin1')
    .split('\n')
    .filter(line => line !== '')
    .map(
      line =>
        /^"renewTime":"(.*)/.exec(line)?.[1] ??
        isoTime(Number(numberAt(Buffer.from(line, 'latin1'), 3) ?? 0)),
    )
    .filter(time => time <= now)
    .sort()
    .at(-1);
}

/**
 * The time up to which a snapshot has the cluster's writes. A file may have been copied and renamed, so its modification time never counts,
 * and its name only if `isRecorded`: the hash that was recorded under that name is the snapshot's.
 */
export async function savedTime(host: HostReader, path: string, isRecorded: boolean): Promise<string> {
  const times = [await lastWrite(host, path), isRecorded ? namedTime(path) : undefined];
  return times.filter(time => time !== undefined).sort()[0] ?? UNKNOWN_TIME;
}

/** The time with which the installer's names begin. */
export function namedTime(path: string): string | undefined {
  const [stamp] = /^\d{8}T\d{6}Z/.exec(basename(path)) ?? [];
  return stamp?.replace(/(....)(..)(..)T(..)(..)/, '$1-$2-$3T$4:$5:');
}

export async function modifiedTime(host: HostReader, path: string): Promise<string> {
  const { stdout } = await host.query({ file: 'stat', args: ['--format=%Y', '--', path] });
  return isoTime(Number(stdout.trim()));
}

/** Formats seconds since 1970. */
export function isoTime(seconds: number): string {
  return `${new Date(seconds * 1000).toISOString().slice(0, 19)}Z`;
}
