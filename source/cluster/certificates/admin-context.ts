import { caution, check, fatal, warning, type Check, type Finding } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { KUBEADM_ADMIN, kubeconfigIn } from '../../formats/kubeconfig';
import { readText } from '../../hosts/ask';
import { ADMIN_CONF } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { inlineShell } from '../../engine/shell';

/** Only root can read it, which another check reports. */
const readAdminConf = (host: HostReader) => readText(host, ADMIN_CONF).catch(() => '');

/**
 * With KUBECONFIG set to admin.conf, `kubectl config use-context` edits that file. kubectl and kubeadm would then change
 * another cluster, or act as another user. Undefined if they would not, or if the file does not have kubeadm's names.
 */
export async function contextFinding(host: HostReader): Promise<Finding | undefined> {
  const { contexts = [], currentContext: name = '' } = kubeconfigIn(await readAdminConf(host)) ?? {};
  const own = contexts.find(({ cluster, user }) => cluster === 'kubernetes' && user === KUBEADM_ADMIN);
  if (own === undefined) return undefined;
  const current = contexts.find(one => one.name === name);
  const what = `the current context in ${ADMIN_CONF} is "${name}"`;
  const fix = `Run ${inlineShell`kubectl --kubeconfig ${ADMIN_CONF} config use-context ${own.name}`}. Keep other contexts in a kubeconfig of your own.`;
  if (current === undefined || (current.authority !== own.authority && current.server !== own.server))
    return fatal(`${what}: kubectl and kubeadm may act on another cluster`, fix);
  return current.user === own.user
    ? undefined
    : warning(`${what}: kubectl and kubeadm act as another user, who may lack rights`, fix);
}

/** Commands that need no kubectl, or must not fail because of it, like the timer that saves snapshots. */
const WITH_ANY_CONTEXT = ['doctor', 'prepare', 'bundle unpack', 'snapshot save', 'snapshot schedule'];

/** Commands that store this host's admin.conf for the other masters. */
const COPYING = ['install', 'certs renew', 'certs rotate-ca', 'masters add'];

/** The check of admin.conf that all commands share. It is listed only if it has a finding. */
export async function contextChecks(
  host: HostReader,
  command: string,
  others: readonly Master[],
): Promise<readonly Check[]> {
  if (WITH_ANY_CONTEXT.includes(command)) return [];
  const isCopied =
    others.length > 0 &&
    COPYING.includes(command) &&
    kubeconfigIn(await readAdminConf(host))?.hasOthers === true;
  const copied = caution(
    `${ADMIN_CONF} has other users or clusters, and this run may copy their credentials to all masters`,
    'Move them to a kubeconfig of your own first.',
  );
  const findings = [(await contextFinding(host)) ?? [], isCopied ? copied : []].flat();
  return findings.length === 0
    ? []
    : [check('admin-context', 'kubectl context', () => Promise.resolve(findings))];
}
