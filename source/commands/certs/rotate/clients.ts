import { apiAccess } from '../../../cluster/access';
import { trustMark, TRUST_ANNOTATION } from '../../../cluster/certificates/authorities';
import { fatal, notChecked, ok, type Findings } from '../../../engine/check';
import type { HostReader } from '../../../engine/host';
import { listed } from '../../../engine/format';
import { CLUSTER_CA, TOKEN_DIRECTORY } from '../../../hosts/paths';
import type { Master } from '../../../inputs/master';
import { askApi, items, LONG_LIST, type Pod } from '../../../kubernetes/api/api';
import { CA_MINUTES, clockSkewMs } from '../../../pki/holds';
import { certificatesIn } from '../../../pki/parse';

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
  const times = restarted.map(began).filter(time => !Number.isNaN(time));
  // Without such pods, only the creation of the new CA is known.
  const created =
    Date.parse(certificatesIn(ca?.toString() ?? '').at(-1)?.validFrom ?? '') + clockSkewMs(CA_MINUTES);
  const since = times.length === 0 ? created : Math.min(...times);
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
  return `Restart the pods in ${listed(namespaces)}: \`kubectl rollout restart deployment,daemonset,statefulset --namespace NAMESPACE\` (before 1.15, delete their pods)`;
}

/** Once the new CA signs, pods that know only the old one lose the API. `behind` are their namespaces, if they could be listed. */
export function clientFindings(behind: readonly string[] | undefined): Findings {
  if (behind === undefined)
    return notChecked(
      'which pods know only the old CA',
      'the API does not list them',
      'Run the same command again.',
      'fatal',
    );
  return behind.length === 0
    ? ok('none loses API access in this run')
    : fatal(
        `pods in ${listed(behind)} started before the new CA was published, and would lose API access in this run`,
        restartText(behind),
      );
}
