import { apiAccess } from '../../cluster/access';
import type { Cluster } from '../../cluster/cluster';
import { run } from '../../engine/change';
import { step, type Step } from '../../engine/step';
import { readText } from '../../hosts/ask';
import { KUBECTL_CACHE, ADMIN_CONF } from '../../hosts/paths';
import { askApi, CHANGED_SINCE, KUBECTL_TIMEOUT_MS, WHILE_UNANSWERED } from '../../kubernetes/api/api';
import { ADMINS, clientGroup } from '../../kubernetes/kubeadm/kubeconfig';

const BINDING = `/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/${ADMINS}`;

/**
 * A snapshot from before the upgrade to 1.29 lacks the ClusterRoleBinding of kubeadm's administrators, so admin.conf has no rights.
 * The installer's own certificate needs none.
 */
export function restoreAdmins({ here }: Cluster): Step {
  const access = apiAccess(here);
  const create = [
    ...['kubectl', '--kubeconfig=/dev/null', `--server=https://${access.address}:6443`],
    ...[`--certificate-authority=${access.caFile}`, `--client-certificate=${access.certFile}`],
    ...[`--client-key=${access.keyFile}`, `--cache-dir=${KUBECTL_CACHE}`],
    ...['create', 'clusterrolebinding', ADMINS, '--clusterrole=cluster-admin', `--group=${ADMINS}`],
  ] as const;
  return step({
    id: 'restore-admins',
    title: 'Authorize admin.conf, if the restored data does not',
    probe: async host =>
      clientGroup(await readText(host, ADMIN_CONF)) === ADMINS &&
      (await askApi(host, access, BINDING)).kind !== 'found',
    plan: isMissing =>
      isMissing
        ? [
            run(`Bind ${ADMINS} to the role cluster-admin`, create, KUBECTL_TIMEOUT_MS, {
              retry: WHILE_UNANSWERED,
              already: CHANGED_SINCE,
            }),
          ]
        : [],
  });
}
