import * as v from 'valibot';
import { buildIn, buildText, isNewer, type Build } from '../../engine/build';
import type { Change } from '../../engine/change';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { object, parsed } from '../../engine/json';
import { amount, completed, text, type Infer } from '../../engine/schema';
import { FORMATS, unlessLater } from '../../engine/stored-formats';
import { hostnameOf, readText } from '../../hosts/ask';
import { KEPT_PROGRAM_MARK, LAUNCHER, NEWEST_BUILD } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { apiRequest, askApi, dataIn } from '../../kubernetes/api/api';
import { KUBE_SYSTEM } from '../../kubernetes/api/names';
import { apiAccess } from '../access';

const NAME = 'kube-el7-install-build';
const PATH = `/api/v1/namespaces/${KUBE_SYSTEM}/configmaps/${NAME}`;
const KEY = 'build.json';
/** An apiserver without a quorum accepts a connection, and does not answer for long. */
const ANSWER = { timeoutMs: 3000 };

const buildRecord = v.object({
  version: v.pipe(text, v.regex(/^\d+\.\d+\.\d+/)),
  committed: v.pipe(amount, v.integer(), v.maxValue(9_999_999_999)),
  /** The host on which it ran, and the command that starts it there. */
  host: text,
  program: text,
});

/** The newest build that has changed the cluster, and where it is. */
export type BuildRecord = Infer<typeof buildRecord>;

export function recordText(record: BuildRecord): string {
  return `${JSON.stringify({ v: FORMATS['build record'], ...record })}\n`;
}

/** A damaged record counts as none: it must not keep every build from repairing the cluster. */
function recordIn(json: string, where: string): BuildRecord | undefined {
  return completed(buildRecord, unlessLater('build record', where, parsed(json)));
}

/** The record of the runs on this host. */
export async function hostBuild(host: HostReader): Promise<BuildRecord | undefined> {
  return recordIn(await readText(host, NEWEST_BUILD), NEWEST_BUILD);
}

/** The kept copy of the program, which may have come from another master; undefined if there is none with an order. */
export async function keptBuild(host: HostReader): Promise<BuildRecord | undefined> {
  const build = buildIn(await readText(host, KEPT_PROGRAM_MARK));
  return build && { ...build, host: await hostnameOf(host), program: LAUNCHER };
}

export interface ClusterBuild {
  readonly record: BuildRecord | undefined;
  /** The change that stores another record. It fails if this one has been replaced meanwhile. */
  replacedBy(record: BuildRecord): Extract<Change, { readonly kind: 'merge' }>;
}

/** The cluster's record, from the master that answers first; undefined if none answers. */
export async function clusterBuild(
  host: HostReader,
  masters: readonly Master[],
): Promise<ClusterBuild | undefined> {
  const ask = async (master: Master) => {
    const answer = await askApi(host, apiAccess(master), PATH, ANSWER);
    if (answer.kind === 'silent') throw new Error(answer.reason);
    return { master, answer };
  };
  const first = await Promise.any(masters.map(ask)).catch(() => undefined);
  if (first === undefined) return undefined;
  const { master, answer } = first;
  const { resourceVersion } = object(answer.kind === 'found' && object(answer.body)['metadata']);
  const metadata = { name: NAME, namespace: KUBE_SYSTEM, resourceVersion };
  return {
    record: recordIn(dataIn(answer)?.[KEY] ?? '', `The ConfigMap ${NAME}`),
    replacedBy: record => ({
      kind: 'merge',
      title: `Record this build in the ConfigMap ${NAME}`,
      request: apiRequest(apiAccess(master), PATH),
      content: JSON.stringify({
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata,
        data: { [KEY]: recordText(record) },
      }),
    }),
  };
}

/** The refusal of a build that is older than one of these records, which names the newest of them. */
export function olderBuild(
  build: Build,
  records: readonly (BuildRecord | undefined)[],
): FailureReport | undefined {
  const newest = records.reduce<BuildRecord | undefined>(
    (best, one) => (one !== undefined && isNewer(one, best ?? build) ? one : best),
    undefined,
  );
  return (
    newest && {
      code: 'older-build',
      message: `A newer kube-el7-install (${buildText(newest)}) has changed this cluster. This one (${buildText(build)}) is older, and could revert its work.`,
      hint: `Use that build or a later one. On ${newest.host}, it is \`${newest.program}\`. This one can still read the cluster, and save a snapshot.`,
    }
  );
}
