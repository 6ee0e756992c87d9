import { type X509Certificate, createHmac } from 'node:crypto';
import { isDamaged } from '../../formats/yaml-editor';
import { ADMINISTRATOR_NAME, kubeconfigIn, trustedCas, clientCertificate } from '../../formats/kubeconfig';
import { certificateFacts, isSignedBy, parseCertificate, parseKey } from '../../pki/parse';

/** Why a kubeconfig cannot be used for a cluster, as a message; undefined if it can. The client certificate may be in the file or referenced by path. */
export function kubeconfigShortcoming(
  text: string,
  cluster: { readonly ca: X509Certificate; readonly servers: readonly string[] },
): string | undefined {
  const kubeconfig = kubeconfigIn(text);
  if (kubeconfig === undefined || isDamaged(text)) return 'it is not a kubeconfig';
  const { cluster: entry, user } = kubeconfig;
  if (entry === undefined || user === undefined) return 'it is truncated';
  if (!cluster.servers.includes(entry.server ?? '')) return `its server is ${entry.server ?? 'missing'}`;
  const ca = parseCertificate(decoded(entry.authority.data));
  if (ca?.fingerprint256 !== cluster.ca.fingerprint256) return 'it trusts another CA';
  if (user.certificate.path !== undefined) return undefined;
  const certificate = parseCertificate(decoded(user.certificate.data));
  const key = parseKey(decoded(user.key.data));
  if (certificate === undefined || key === undefined) return 'its client certificate or key cannot be read';
  if (!certificate.checkPrivateKey(key)) return 'its key does not belong to its certificate';
  return isSignedBy(certificate, cluster.ca) ? undefined : 'its client certificate is signed by another CA';
}

/**
 * Whether a kubeconfig is the installer's own for this cluster; all of its clusters use the same names. Its first CA or its client
 * certificate must be in `known`: the PEM text of the cluster's CAs and of the administrator's certificate.
 */
export function isOnlyOurs(text: string, known: string): boolean {
  const { currentContext, hasOthers } = kubeconfigIn(text) ?? {};
  // The unreadable part of a damaged file may have other clusters.
  if (currentContext !== `${ADMINISTRATOR_NAME}@kubernetes` || hasOthers === true || isDamaged(text))
    return false;
  const [ca] = (trustedCas(text) ?? '').split('-----END');
  return [ca, clientCertificate(text)?.toString('utf8')].some(
    pem => pem !== undefined && pem !== '' && known.includes(pem),
  );
}

/**
 * From 1.29 on, the group of admin.conf, and the binding that gives it its
 * rights (cmd/kubeadm/app/phases/kubeconfig, EnsureAdminClusterRoleBinding).
 */
export const ADMINS = 'kubeadm:cluster-admins';

/** The group of the user in a kubeconfig; undefined if it has no certificate. */
export function clientGroup(text: string): string | undefined {
  const certificate = parseCertificate(clientCertificate(text) ?? '');
  return certificate && certificateFacts(certificate).organization;
}

function decoded(base64: string | undefined): Buffer {
  return Buffer.from(base64 ?? '', 'base64');
}

/** The first object that joining nodes read: it is public, and its signature proves that it comes from someone with the token. */
export const CLUSTER_INFO = { namespace: 'kube-public', name: 'cluster-info' } as const;

/** The field with the signature of a bootstrap token, by the token's id. */
export function signatureKey(tokenId: string): string {
  return `jws-kubeconfig-${tokenId}`;
}

/** Signs like kube-controller-manager (cluster-bootstrap/token/jws): a JSON Web Signature with HS256 and a detached payload. */
export function clusterInfoSignature(kubeconfig: string, token: { id: string; secret: string }): string {
  const header = Buffer.from(JSON.stringify({ alg: 'HS256', kid: token.id })).toString('base64url');
  const content = Buffer.from(kubeconfig).toString('base64url');
  const signature = createHmac('sha256', token.secret).update(`${header}.${content}`).digest('base64url');
  return `${header}..${signature}`;
}
