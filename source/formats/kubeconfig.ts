import { posix } from 'node:path';
import { isObject, list, object, objects, text as textOf, texts } from '../engine/json';
import { documentsIn, isDamaged, withValue } from './yaml-editor';

/** The name of root's user in certificates and kubeconfigs. */
export const ADMINISTRATOR_NAME = 'administrator';

/** The user in admin.conf. */
export const KUBEADM_ADMIN = 'kubernetes-admin';

type Section = 'cluster' | 'user';

/** A certificate or key: in the kubeconfig, in base64, or in a file, whose path may be relative to the kubeconfig. */
export interface Credential {
  readonly data: string | undefined;
  readonly path: string | undefined;
}

/** A context, with the server and the CAs in base64 of its cluster. Missing texts are empty. */
type Context = Readonly<Record<'name' | 'cluster' | 'user' | 'server' | 'authority', string>>;

/** This cluster's entries in a kubeconfig, which may also have those of other clusters. */
export interface Kubeconfig {
  readonly contexts: readonly Context[];
  readonly currentContext: string | undefined;
  /** Whether somebody has added other clusters or users. */
  readonly hasOthers: boolean;
  readonly cluster: { readonly server: string | undefined; readonly authority: Credential } | undefined;
  readonly user: { readonly certificate: Credential; readonly key: Credential } | undefined;
}

/** Reads a kubeconfig in any form that kubectl reads; undefined if the text is no mapping. Of a damaged one, the parts that can still be read. */
export function kubeconfigIn(text: string): Kubeconfig | undefined {
  const [document] = documentsIn(text);
  if (!isObject(document)) return undefined;
  const cluster = ownEntry(document, 'cluster')?.fields;
  const user = ownEntry(document, 'user')?.fields;
  return {
    contexts: contextsOf(document),
    currentContext: texts([document['current-context']])[0],
    hasOthers: list(document['clusters']).length > 1 || list(document['users']).length > 1,
    cluster: cluster && {
      server: texts([cluster['server']])[0],
      authority: credential(cluster, 'certificate-authority'),
    },
    user: user && {
      certificate: credential(user, 'client-certificate'),
      key: credential(user, 'client-key'),
    },
  };
}

/**
 * Whether a kubeconfig is valid YAML, and its user has some credential. kubectl and kubeadm write the users last, so a file that is cut off has none.
 * `mayBeBlank` accepts what kubectl leaves after its last cluster was deleted.
 */
export function isWhole(text: string, { mayBeBlank }: { readonly mayBeBlank: boolean }): boolean {
  const [document] = documentsIn(text);
  if (!isObject(document) || isDamaged(text)) return false;
  if (mayBeBlank && 'users' in document && list(document['clusters']).length === 0) return true;
  return Object.values(ownEntry(document, 'user')?.fields ?? {}).some(
    value => value !== null && value !== '',
  );
}

function contextsOf(document: unknown): readonly Context[] {
  const { contexts, clusters } = object(document);
  return objects(contexts).map(({ name, context }) => {
    const { cluster, user } = object(context);
    const fields = object(objects(clusters).find(one => one['name'] === cluster)?.['cluster']);
    return {
      name: textOf(name),
      cluster: textOf(cluster),
      user: textOf(user),
      server: textOf(fields['server']),
      authority: textOf(fields['certificate-authority-data']),
    };
  });
}

function credential(fields: Readonly<Record<string, unknown>>, name: string): Credential {
  // Go's decoder of base64 skips line breaks.
  const data = texts([fields[`${name}-data`]])[0]?.replace(/\s/g, '');
  return { data, path: texts([fields[name]])[0] };
}

function entriesOf(document: unknown, section: Section) {
  return list(object(document)[`${section}s`]).flatMap((entry, index) => {
    const { name, [section]: fields } = object(entry);
    return isObject(fields) ? [{ name: textOf(name), index, fields }] : [];
  });
}

function currentOf(document: unknown): Context | undefined {
  return contextsOf(document).find(({ name }) => name === object(document)['current-context']);
}

/** This cluster's entry among the clusters or users; or else that of the current context, or the first one. kubectl sorts added entries in by their names. */
function ownEntry(document: unknown, section: Section) {
  const entries = entriesOf(document, section);
  const names = [ADMINISTRATOR_NAME, clusterName(document), KUBEADM_ADMIN, currentOf(document)?.[section]];
  return names.flatMap(name => entries.filter(entry => entry.name === name))[0] ?? entries[0];
}

export interface KubeconfigUser {
  readonly name: string;
  /** Whether it is this cluster's user, whose certificate a renewal replaces. */
  readonly isOwn: boolean;
  /** Whether the current context has it. */
  readonly isCurrent: boolean;
  readonly certificate: Credential;
  readonly key: Credential;
}

/** All users of the kubeconfig at `path`. The paths of their files are absolute: kubectl resolves them from the kubeconfig's directory. */
export function usersIn(text: string, path: string): readonly KubeconfigUser[] {
  const [document] = documentsIn(text);
  const [own, current] = [ownEntry(document, 'user'), currentOf(document)];
  const resolved = ({ data, path: file }: Credential): Credential => ({
    data: data === '' ? undefined : data,
    path: file === undefined || file === '' ? undefined : posix.resolve(posix.dirname(path), file),
  });
  return entriesOf(document, 'user').map(({ name, index, fields }) => ({
    name,
    isOwn: index === own?.index,
    isCurrent: name === current?.user,
    certificate: resolved(credential(fields, 'client-certificate')),
    key: resolved(credential(fields, 'client-key')),
  }));
}

/** The cluster that root's user is for. All clusters of kubeadm have the same name, so whoever merges two kubeconfigs renames them. */
function clusterName(document: unknown): string {
  return contextsOf(document).find(({ user }) => user === ADMINISTRATOR_NAME)?.cluster ?? 'kubernetes';
}

function withField(text: string, section: Section, field: string, value: string): string {
  const entry = ownEntry(documentsIn(text)[0], section);
  return entry === undefined ? text : withValue(text, [0, `${section}s`, entry.index, section, field], value);
}

/** The server in a kubeconfig: "https://10.0.0.100:6443"; undefined if there is none. */
export function kubeconfigServer(text: string): string | undefined {
  return kubeconfigIn(text)?.cluster?.server;
}

/** A kubeconfig with another server. */
export function withServer(text: string, server: string): string {
  return withField(text, 'cluster', 'server', server);
}

/** The CAs that a kubeconfig trusts, in PEM; undefined if it has none, or names a file. */
export function trustedCas(text: string): string | undefined {
  const data = kubeconfigIn(text)?.cluster?.authority.data;
  return data === undefined ? undefined : Buffer.from(data, 'base64').toString('utf8');
}

/** A kubeconfig that trusts other CAs, given in base64; unchanged if it names a file. */
export function withTrust(text: string, authorities: string): string {
  return withField(text, 'cluster', 'certificate-authority-data', authorities);
}

/** The client certificate and key in a kubeconfig, in base64; empty if it has none, or names files. */
export function embeddedPair(text: string): { readonly certificate: string; readonly key: string } {
  const user = kubeconfigIn(text)?.user;
  return { certificate: user?.certificate.data ?? '', key: user?.key.data ?? '' };
}

/** The client certificate in PEM; undefined if the kubeconfig has none, or names a file. */
export function clientCertificate(text: string): Buffer | undefined {
  const { certificate } = embeddedPair(text);
  return certificate === '' ? undefined : Buffer.from(certificate, 'base64');
}

/** A kubeconfig with another client certificate and key, given in base64; unchanged if it names files. */
export function withClientPair(text: string, certificate: string, key: string): string {
  return withField(
    withField(text, 'user', 'client-certificate-data', certificate),
    'user',
    'client-key-data',
    key,
  );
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
