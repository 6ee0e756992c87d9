import { apiAccess } from '../../cluster/access';
import { apiserverHealthyOn, etcdHealthyOn } from '../../cluster/etcd/health';
import { type Change, type Probe, until } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { listed } from '../../engine/format';
import { namesOf, type Master } from '../../inputs/master';
import { askApi, runKubectl, type StatusCondition } from '../../kubernetes/api/api';
import { swapName, swapPath } from '../../kubernetes/etcd/swap';
import { KUBE_SYSTEM, staticPodName } from '../../kubernetes/api/names';
import { jobSucceeded } from '../../kubernetes/masters/job';

/** For the Job's pod, the two pods of etcd, and until all voters agree. */
const SWAP_TIMEOUT_MS = 15 * 60_000;

/** The state of a Job. A finished or failed one does nothing any more. Unknown if the cluster does not answer. */
export type JobState = 'absent' | 'active' | 'ended' | 'unknown';

/** Reads it from the cluster. */
export async function jobState(host: HostReader, master: Master, path: string): Promise<JobState> {
  const answer = await askApi(host, apiAccess(master), path);
  if (answer.kind === 'silent') return 'unknown';
  if (answer.kind === 'absent') return 'absent';
  const { status } = answer.body as {
    readonly status?: { readonly conditions?: readonly StatusCondition[] };
  };
  return status?.conditions?.some(condition => condition.status === 'True') === true ? 'ended' : 'active';
}

/** The condition that the Job has succeeded; the wait ends if it has failed. `asked` is a master whose apiserver answers. */
export function swapSucceeded(asked: Master, one: Master): Probe {
  const title = `the Job has replaced etcd's manifest on ${one.hostname}`;
  return jobSucceeded(title, apiAccess(asked), swapName(one));
}

/**
 * Waits until the Job has succeeded, the voters are healthy, and the apiserver there uses its member again. The Job starts the cluster pod only after
 * the init pod has closed its ports, so a healthy member runs in the cluster pod: the API lists that as running up to two seconds later.
 */
export function awaitSwap(asked: Master, one: Master, voters: readonly Probe[]): Change {
  return until(
    {
      kind: 'all',
      title: `etcd on ${one.hostname} runs as the cluster pod, and all voters and the apiserver there are healthy`,
      // Each attempt ends at the first one that is not met, and the voters' metrics cost the most.
      of: [swapSucceeded(asked, one), etcdHealthyOn(one), apiserverHealthyOn(one), ...voters],
    },
    SWAP_TIMEOUT_MS,
  );
}

/** Waits until everything that the Jobs have hidden is restored. */
export function awaitJobs(asked: Master, all: readonly Master[]): Change {
  const names = namesOf(all);
  const title = `the Jobs that replaced etcd's manifests on ${names} have finished`;
  const of = all.map(one => swapSucceeded(asked, one));
  return until({ kind: 'all', title, of }, SWAP_TIMEOUT_MS);
}

/**
 * Deletes the Jobs with their pods, and the stopped init pods from the API. After a power cut, the kubelet of 1.20 keeps
 * listing a static pod whose manifest is gone (pkg/kubelet/kubelet.go, HandlePodRemoves).
 */
export function deleteSwaps(all: readonly Master[]): Change {
  const jobs = all.map(swapName);
  const names = namesOf(all);
  return runKubectl(
    `Delete the ${jobs.length === 1 ? 'Job' : 'Jobs'} ${listed(jobs)} and the remaining init pods on ${names}`,
    [
      'delete',
      ...all.flatMap(one => [`job/${swapName(one)}`, `pod/${staticPodName('etcd-init', one.hostname)}`]),
      ...['--namespace', KUBE_SYSTEM, '--ignore-not-found'],
      ...['--grace-period=0', '--force', '--wait=false'],
    ],
    { timeoutMs: 2 * 60_000 },
  );
}

/** Waits until the Jobs have restored what they had hidden, and deletes them. */
export function swapsEnd(swapped: readonly Master[], asked: Master): Step {
  return step<readonly JobState[]>({
    id: 'etcd-swaps-end',
    title: "Delete the Jobs that replaced etcd's init pods",
    probe: (host: HostReader) => Promise.all(swapped.map(one => jobState(host, asked, swapPath(one)))),
    plan: states => {
      const left = swapped.filter((_, index) => states[index] !== 'absent');
      const unfinished = swapped.filter((_, index) => states[index] === 'active');
      return [
        ...(unfinished.length === 0 ? [] : [awaitJobs(asked, unfinished)]),
        ...(left.length === 0 ? [] : [deleteSwaps(left)]),
      ];
    },
  });
}
