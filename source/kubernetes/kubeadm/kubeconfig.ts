import { type X509Certificate, createHmac } from 'node:crypto';
import { isObject, list, object } from '../../engine/json';
import { certificateFacts, isSignedBy, parseCertificate, parseKey } from '../../pki/parse';
import { fromYaml } from '../../formats/yaml';

/** The text fields of this cluster, or of its user, in a kubeconfig; undefined if it has none. */
function ownEntry(document: unknown, kind: 'cluster' | 'user'): Readonly<Record<string, string>> | undefined {
  const entries = list(object(document)[`${kind}s`]).map(object);
  const entry = ownAmong(document, entries, one => one['name'])?.[kind];
  if (!isObject(entry)) return undefined;
  const fields = Object.entries(entry).flatMap(([name, value]) =>
    typeof value === 'string' ? [[name, value] as const] : [],
  );
  return Object.fromEntries(fields);
}

/** Why a kubeconfig cannot be used for a cluster, as a message; undefined if it can. The client certificate may be in the file or referenced by path. */
export function kubeconfigShortcoming(
  text: string,
  cluster: { readonly ca: X509Certificate; readonly servers: readonly string[] },
): string | undefined {
  const [document] = fromYaml(text) ?? [];
  if (typeof document !== 'object' || document === null) return 'it is not a kubeconfig';
  const [entry, user] = [ownEntry(document, 'cluster'), ownEntry(document, 'user')];
  if (entry === undefined || user === undefined) return 'it is truncated';
  if (!cluster.servers.includes(entry['server'] ?? ''))
    return `its server is ${entry['server'] ?? 'missing'}`;
  const ca = parseCertificate(decoded(entry['certificate-authority-data']));
  if (ca?.fingerprint256 !== cluster.ca.fingerprint256) return 'it trusts another CA';
  if (user['client-certificate'] !== undefined) return undefined;
  const certificate = parseCertificate(decoded(user['client-certificate-data']));
  const key = parseKey(decoded(user['client-key-data']));
  if (certificate === undefined || key === undefined) return 'its client certificate or key cannot be read';
  if (!certificate.checkPrivateKey(key)) return 'its key does not belong to its certificate';
  return isSignedBy(certificate, cluster.ca) ? undefined : 'its client certificate is signed by another CA';
}

/** A field with base64, which may have either kind of quotes: its beginning and its value. Quotes stay where the value is replaced. */
function dataField(name: string): RegExp {
  return new RegExp(`^([ -]*${name}-data: *['"]?)([^'"\\s]*)`, 'm');
}

/** The name of root's user in certificates and kubeconfigs. */
export const ADMINISTRATOR_NAME = 'administrator';

/** The user in admin.conf. */
export const KUBEADM_ADMIN = 'kubernetes-admin';

/** The cluster that root's user is for. Those of kubeadm all have the same name, so whoever merges two of them renames them. */
function clusterName(document: unknown): unknown {
  const contexts = list(object(document)['contexts']).map(one => object(object(one)['context']));
  return contexts.find(({ user }) => user === ADMINISTRATOR_NAME)?.['cluster'] ?? 'kubernetes';
}

/** This cluster's entry among the clusters or users, or else the first one. kubectl sorts added ones in by their names. */
function ownAmong<Entry>(document: unknown, entries: readonly Entry[], nameOf: (entry: Entry) => unknown) {
  const names = [ADMINISTRATOR_NAME, clusterName(document), KUBEADM_ADMIN];
  return names.flatMap(name => entries.filter(one => nameOf(one) === name))[0] ?? entries[0];
}

/** A kubeconfig before, in and after this cluster's entry with that field. */
function around(text: string, field: RegExp): readonly [string, string, string] {
  const [indent = ''] = /^ *(?=- )/m.exec(text) ?? [];
  const entries = text.split(new RegExp(`^(?=${indent}- )`, 'm'));
  const having = entries.filter(one => field.test(one));
  const document = having.length > 1 ? fromYaml(text)?.[0] : undefined;
  const ours = ownAmong(document, having, one => /^[ -]*name: *['"]?([^'"\n]*)/m.exec(one)?.[1]);
  const at = entries.indexOf(ours ?? '');
  return [entries.slice(0, at).join(''), entries[at] ?? '', entries.slice(at + 1).join('')];
}

/** Whether somebody has added other clusters or users to a kubeconfig. */
export function hasOthers(text: string): boolean {
  return (
    (text.match(/^[ -]*server: /gm) ?? []).length > 1 || list(object(fromYaml(text)?.[0])['users']).length > 1
  );
}

/**
 * Whether a kubeconfig is the installer's own for this cluster; all of its clusters use the same names. Its first CA or its client
 * certificate must be in `known`: the PEM text of the cluster's CAs and of the administrator's certificate.
 */
export function isOnlyOurs(text: string, known: string): boolean {
  if (!text.includes(`current-context: ${ADMINISTRATOR_NAME}@kubernetes\n`) || hasOthers(text)) return false;
  const [ca] = (trustedCas(text) ?? '').split('-----END');
  return [ca, clientCertificate(text)?.toString('utf8')].some(
    pem => pem !== undefined && pem !== '' && known.includes(pem),
  );
}

function valueOf(text: string, name: string): string | undefined {
  const field = dataField(name);
  return field.exec(around(text, field)[1])?.[2];
}

function withValue(text: string, field: RegExp, value: string): string {
  if (!field.test(text)) return text;
  const [before, entry, after] = around(text, field);
  return before + entry.replace(field, (_, label: string) => label + value) + after;
}

/** The client certificate and key in a kubeconfig, in base64; empty if it has none, or names files. */
export function embeddedPair(text: string): { readonly certificate: string; readonly key: string } {
  const data = (name: string): string => valueOf(text, `client-${name}`) ?? '';
  return { certificate: data('certificate'), key: data('key') };
}

/** The client certificate in PEM; undefined if the kubeconfig has none, or names a file. */
export function clientCertificate(text: string): Buffer | undefined {
  const { certificate } = embeddedPair(text);
  return certificate === '' ? undefined : decoded(certificate);
}

const AUTHORITY = 'certificate-authority';

/** The CAs that a kubeconfig trusts, in PEM; undefined if it has none, or names a file. */
export function trustedCas(text: string): string | undefined {
  const data = valueOf(text, AUTHORITY);
  return data === undefined ? undefined : decoded(data).toString('utf8');
}

/** Replaces the CAs that a kubeconfig trusts, in base64; its other lines stay unchanged. */
export function withTrust(text: string, authorities: string): string {
  return withValue(text, dataField(AUTHORITY), authorities);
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

/** Replaces the client certificate and key in a kubeconfig; its other lines stay unchanged. */
export function withClientPair(text: string, certificate: string, key: string): string {
  return withValue(
    withValue(text, dataField('client-certificate'), certificate),
    dataField('client-key'),
    key,
  );
}

/** A kubeconfig with another server, such as "https://10.0.0.100:6443"; its other lines stay unchanged. */
export function withServer(text: string, server: string): string {
  return withValue(text, /^([ -]*server: ).*$/m, server);
}

/** The server in a kubeconfig: "https://10.0.0.100:6443"; undefined if there is none. */
export function kubeconfigServer(text: string): string | undefined {
  const [document] = fromYaml(text) ?? [];
  return ownEntry(document, 'cluster')?.['server'];
}

/** A kubeconfig with placeholders for the base64 of the CA, the certificate and the key. */
export function kubeconfigTemplate(user: string, server: string): object {
  return {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'kubernetes', cluster: { 'certificate-authority-data': '{{ca}}', server } }],
    contexts: [{ name: `${user}@kubernetes`, context: { cluster: 'kubernetes', user } }],
    'current-context': `${user}@kubernetes`,
    preferences: {},
    users: [
      { name: user, user: { 'client-certificate-data': '{{certificate}}', 'client-key-data': '{{key}}' } },
    ],
  };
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
