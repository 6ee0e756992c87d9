import { apiAccess } from '../../../cluster/access';
import {
  authoritiesOn,
  commonPhase,
  trustMark,
  TRUST_ANNOTATION,
} from '../../../cluster/certificates/authorities';
import { readCluster } from '../../../cluster/record/kubeadm-cluster';
import { check, ok, warning } from '../../../engine/check';
import type { HostReader } from '../../../engine/host';
import { listed } from '../../../engine/format';
import { CLUSTER_CA, TOKEN_DIRECTORY } from '../../../hosts/paths';
import type { Master } from '../../../inputs/master';
import { askApi, items, LONG_LIST, type Pod } from '../../../kubernetes/api/api';

/**
 * The namespaces with pods that have a token for the API,
 * and started before the CAs were published: a client reads CAs only when it starts. Undefined if pods cannot be listed.
 */
export async function namespacesWithOldCa(
  host: HostReader,
  here: Master,
): Promise<readonly string[] | undefined> {
  const [answer, ca] = await Promise.all([
    askApi(host, apiAccess(here), '/api/v1/pods?fieldSelector=status.phase%3DRunning', LONG_LIST),
    host.read(CLUSTER_CA.certPath),
  ]);
  const pods = items(answer) as readonly Pod[] | undefined;
  if (pods === undefined) return undefined;
  const began = ({ status }: Pod): number => Date.parse(status?.startTime ?? '');
  const mark = trustMark(ca ?? '');
  // The cluster's own pods are restarted once the CAs are published.
  const restarted = pods.filter(({ metadata }) => metadata.annotations?.[TRUST_ANNOTATION] === mark);
  const since = Math.min(...restarted.map(began).filter(time => !Number.isNaN(time)));
  const behind = pods.filter(
    pod =>
      pod.status?.phase === 'Running' &&
      began(pod) < since &&
      pod.spec?.containers.some(({ volumeMounts = [] }) =>
        volumeMounts.some(({ mountPath }) => mountPath === TOKEN_DIRECTORY),
      ) === true,
  );
  return [...new Set(behind.map(({ metadata }) => metadata.namespace ?? 'default'))].sort();
}

/** How to restart the pods that know only the old CA. */
export function restartText(namespaces: readonly string[] = ['every namespace']): string {
  return `Restart those that use the API, in ${listed(namespaces)}: \`kubectl rollout restart deployment,daemonset,statefulset --namespace NAMESPACE\` (before 1.15, delete their pods)`;
}

/** Once the new CA signs, pods that know only the old one lose the API. */
export const clients = check('clients', 'Pods with the old CA', async host => {
  const record = await readCluster(host);
  const signsNext = commonPhase(await authoritiesOn(host)) === 'trust';
  const behind = record !== undefined && signsNext ? await namespacesWithOldCa(host, record.here) : [];
  if (behind === undefined) {
    return warning(
      'the pods could not be listed: those that started before the new CA was published lose API access in this run, until they restart',
      restartText(),
    );
  }
  return behind.length === 0
    ? ok('none loses API access in this run')
    : warning(
        `pods in ${listed(behind)} started before the new CA was published: they lose API access in this run, until they restart`,
        restartText(behind),
      );
});
