import { DAY_MS } from '../../../engine/format';
import type { Pod } from '../../../kubernetes/api/api';
import { problem, type Found } from '../../../diagnosis/health/findings';
import { ageText } from './database';

/** A container that ran longer than this probably did not crash; its host may have been restarted. */
const SHORT_MS = 60 * 60_000;
/** Containers that end within this time count as stopped together. */
const TOGETHER_MS = 15_000;

/**
 * The containers that restart repeatedly. Those that stopped together with their node's kube-proxy are one problem:
 * kube-proxy outlives a failure of the control plane, so the cause is their host.
 */
export function restarts(pods: readonly Pod[], now: Date): readonly Found[] {
  const all = pods.flatMap(pod => restartsOf(pod, now));
  const stopped = all.filter(({ hasOwnCause }) => !hasOwnCause);
  const hosts = stopped
    .filter(({ container }) => container === 'kube-proxy')
    .map(({ node, ago }) => {
      const group = stopped.filter(one => one.node === node && Math.abs(one.ago - ago) < TOGETHER_MS);
      return { node, ago, group };
    })
    .filter(({ group }) => group.length > 1);
  return [
    ...hosts.map(({ node, ago, group }) =>
      problem(
        'pod-restarts',
        `${group.length} containers on ${node} stopped together ${ageText(ago)} ago, less than an hour after a restart. The host or its container runtime has probably restarted repeatedly.`,
        `If you do not know why, see \`last -x\` and /var/log/messages on ${node}.`,
      ),
    ),
    ...all.filter(one => !hosts.some(({ group }) => group.includes(one))).map(({ found }) => found),
  ];
}

function restartsOf({ metadata: { name, namespace = 'kube-system' }, spec, status }: Pod, now: Date) {
  return (status?.containerStatuses ?? []).flatMap(one => {
    // The apiserver accepts any name from a kubelet (ValidatePodStatusUpdate), and an operator copies it into a shell.
    if (!/^[a-z0-9-]+$/.test(one.name)) return [];
    const { restartCount = 0, state, lastState } = one;
    const { exitCode, reason = '', startedAt = '', finishedAt = '' } = lastState?.terminated ?? {};
    const crashing = state?.waiting?.reason === 'CrashLoopBackOff';
    const ago = now.getTime() - Date.parse(finishedAt);
    const lasted = Date.parse(finishedAt) - Date.parse(startedAt);
    // keepalived has no liveness probe. It is stopped to hand the VIP over, and again by a kubelet of a new minor version.
    const wasStopped = one.name === 'keepalived' && exitCode === 0;
    if (!crashing && (wasStopped || !(restartCount > 1 && ago < DAY_MS && lasted < SHORT_MS))) return [];
    const where = spec?.nodeName === undefined ? '' : ` on ${spec.nodeName}`;
    const last = Number.isNaN(ago) ? '' : `, the last time ${ageText(ago)} ago`;
    const why = exitCode === undefined ? '' : ` (${reason === '' ? '' : `${reason}, `}exit code ${exitCode})`;
    const message = `The container ${one.name} of ${name}${where} has restarted ${restartCount} times${last}${why}.`;
    const found = problem(
      crashing ? 'pod-crashing' : 'pod-restarts',
      crashing ? `${message} It is not running now.` : message,
      `See its last output: \`kubectl --namespace ${namespace} logs ${name} --container ${one.name} --previous\`.`,
    );
    const hasOwnCause = crashing || reason === 'OOMKilled';
    return [{ node: spec?.nodeName ?? '', container: one.name, ago, hasOwnCause, found }];
  });
}
