import { createPublicKey, type KeyObject, type X509Certificate } from 'node:crypto';
import { Failure } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { apiEndpoint, certSans, localEndpoint } from '../../kubernetes/kubeadm/api-endpoint';
import { kubeconfigShortcoming } from '../../kubernetes/kubeadm/kubeconfig';
import { certificateFacts, certificatesIn, isSignedBy, parseCertificate, parseKey } from '../../pki/parse';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { isFinished, readOptionalText } from '../../hosts/ask';
import {
  APISERVER_MANIFEST,
  CLUSTER_CA,
  ETCD_CA,
  FRONT_PROXY_CA,
  pairAt,
  PKI,
  type Pair,
} from '../../hosts/paths';

/** The state of one item that kubeadm creates. kubeadm does not write files atomically, so a power cut may truncate one, and then it refuses to continue. */
export interface KubeadmFile {
  /** Its files. */
  readonly paths: readonly string[];
  readonly state: 'good' | 'absent' | 'broken';
  /** Why it is invalid. */
  readonly reason?: string;
  /** Others are derived from it: a CA or the key of the service accounts. */
  readonly root: boolean;
}

/** The observed state of all items. */
export interface KubeadmFiles {
  readonly files: readonly KubeadmFile[];
  /** The public key of sa.key, if sa.pub does not contain it. */
  readonly publicKey?: string;
}

const SIGNED = ['apiserver', 'apiserver-kubelet-client'];
/** The kubeconfigs that may use the master's own apiserver: kubeadm does so since 1.19.1, and both work. Up to 1.9, it knows no VIP, so all do. */
const KUBECONFIGS = [
  { name: 'admin', local: false },
  { name: 'kubelet', local: false },
  { name: 'controller-manager', local: true },
  { name: 'scheduler', local: true },
  // From 1.29 on. An operator may have moved it elsewhere, as the Kubernetes documentation recommends.
  { name: 'super-admin', local: false, optional: true },
];
const SA_KEY = `${PKI}/sa.key`;
export const SA_PUBLIC = `${PKI}/sa.pub`;

/** Reads all certificates, keys and kubeconfigs of kubeadm. */
export async function readKubeadmFiles(
  host: HostReader,
  settings: Settings,
  master: Master,
): Promise<KubeadmFiles> {
  const ca = await readCa(host, CLUSTER_CA);
  const proxyCa = await readCa(host, FRONT_PROXY_CA);
  const signed = await Promise.all([
    ...SIGNED.map(name =>
      readSigned(
        host,
        pairAt(`${PKI}/${name}`),
        ca.certificate,
        name === 'apiserver' ? certSans(settings, master) : [],
      ),
    ),
    readSigned(host, pairAt(`${PKI}/front-proxy-client`), proxyCa.certificate),
  ]);
  const endpoint = apiEndpoint(settings, master);
  const kubeconfigs = await Promise.all(
    KUBECONFIGS.map(async ({ name, local, optional }) => {
      const servers = local || settings.facts.earlyKubeadm ? [endpoint, localEndpoint(master)] : [endpoint];
      const file = await readKubeconfig(host, `/etc/kubernetes/${name}.conf`, ca.certificate, servers);
      return optional === true && file.state === 'absent' ? [] : [file];
    }),
  );
  const accounts = await readAccountKeys(host);
  return {
    files: [ca.file, proxyCa.file, accounts.file, ...signed, ...kubeconfigs.flat()],
    ...(accounts.publicKey === undefined ? {} : { publicKey: accounts.publicKey }),
  };
}

/**
 * Whether the installer lets the controller manager and the scheduler use their own apiserver, because kubeadm writes the VIP.
 * kubeadm then refuses these two files, and up to 1.11 its `init` cannot skip them. See "A kubelet is restarted rather than waited for" in docs/design.md.
 */
export function rewritesKubeconfigs({ vip, facts }: Settings): boolean {
  return vip !== undefined && !facts.localKubeconfigs && !facts.oldKubeadm;
}

function stateOf(paths: readonly string[], reason: string | undefined, root = false): KubeadmFile {
  if (reason === undefined) return { paths, state: 'good', root };
  return reason === ABSENT ? { paths, state: 'absent', root } : { paths, state: 'broken', reason, root };
}

const ABSENT = 'absent';

interface ReadPair {
  readonly certificate?: X509Certificate | undefined;
  readonly reason?: string | undefined;
}

async function readPair(host: HostReader, pair: Pair): Promise<ReadPair> {
  const [certPem, keyPem] = await Promise.all([host.read(pair.certPath), host.read(pair.keyPath)]);
  if (certPem === undefined && keyPem === undefined) return { reason: ABSENT };
  const certificate = certPem && parseCertificate(certPem);
  const key: KeyObject | undefined = keyPem && parseKey(keyPem);
  if (!certificate) return { reason: `${pair.certPath} is missing or cannot be read` };
  if (!key) return { reason: `${pair.keyPath} is missing or cannot be read` };
  if (!certificate.checkPrivateKey(key))
    return { reason: `${pair.keyPath} does not belong to its certificate` };
  return { certificate };
}

/** Whether an apiserver may have run with the existing files. */
export async function areUsed(host: HostReader): Promise<boolean> {
  return (await isFinished(host)) || (await host.stat(APISERVER_MANIFEST)) !== undefined;
}

/** Never create these again for a cluster that is in use: its nodes, pods and other masters would not accept the new ones. */
export function lostRoot({
  paths,
  reason = 'they are missing',
}: Pick<KubeadmFile, 'paths' | 'reason'>): Failure {
  return new Failure({
    code: 'ca-unusable',
    message: `${paths.join(' and ')} cannot be used any more (${reason}), but a control plane was already created with them.`,
    hint: 'Restore both files from a backup, or copy them from another master. Do not use `kubeadm reset`: it deletes the data of the cluster.',
  });
}

/** Why CAs that exist before an installation cannot be used. If there is no reason, the new cluster uses them. */
export async function unusableCas(host: HostReader): Promise<readonly string[]> {
  const pairs = [CLUSTER_CA, FRONT_PROXY_CA, ETCD_CA];
  const found = await Promise.all(
    pairs.map(async pair => {
      const { certificate, reason } = await readPair(host, pair);
      if (certificate === undefined) return reason;
      const { isCa, expires } = certificateFacts(certificate);
      if (!isCa) return `${pair.certPath} is not the certificate of a CA`;
      return expires <= new Date()
        ? `${pair.certPath} expired ${expires.toISOString().slice(0, 10)}`
        : undefined;
    }),
  );
  return found.filter((reason): reason is string => reason !== undefined && reason !== ABSENT);
}

async function readCa(host: HostReader, pair: Pair) {
  const { certificate, reason } = await readPair(host, pair);
  return { file: stateOf([pair.certPath, pair.keyPath], reason, true), certificate };
}

async function readSigned(
  host: HostReader,
  pair: Pair,
  ca: X509Certificate | undefined,
  names: readonly string[] = [],
): Promise<KubeadmFile> {
  const { certificate, reason } = await readPair(host, pair);
  if (certificate !== undefined && (await isOfSite(host, certificate)))
    return stateOf([pair.certPath, pair.keyPath], reason);
  return stateOf(
    [pair.certPath, pair.keyPath],
    reason ?? (certificate && signatureShortcoming(certificate, ca, names)),
  );
}

/** Whether another CA in ca.crt than the cluster's own has signed it: then an operator has put it there, or the CAs are being replaced. */
async function isOfSite(host: HostReader, certificate: X509Certificate): Promise<boolean> {
  const [, ...added] = certificatesIn((await readOptionalText(host, CLUSTER_CA.certPath)) ?? '');
  return added.some(ca => isSignedBy(certificate, ca));
}

function signatureShortcoming(
  certificate: X509Certificate,
  ca: X509Certificate | undefined,
  names: readonly string[],
): string | undefined {
  if (ca === undefined || !isSignedBy(certificate, ca)) return 'it is not signed by the existing CA';
  const { dnsNames, addresses } = certificateFacts(certificate);
  const missing = names.filter(name => !dnsNames.includes(name) && !addresses.includes(name));
  return missing.length === 0 ? undefined : `it does not name ${missing.join(', ')}`;
}

async function readKubeconfig(
  host: HostReader,
  path: string,
  ca: X509Certificate | undefined,
  servers: readonly string[],
): Promise<KubeadmFile> {
  const text = await readOptionalText(host, path);
  if (text === undefined) return stateOf([path], ABSENT);
  if (ca === undefined) return stateOf([path], 'its CA does not exist');
  return stateOf([path], kubeconfigShortcoming(text, { ca, servers }));
}

async function readAccountKeys(
  host: HostReader,
): Promise<{ readonly file: KubeadmFile; readonly publicKey?: string }> {
  const paths = [SA_KEY, SA_PUBLIC];
  const [privatePem, publicPem] = await Promise.all([host.read(SA_KEY), host.read(SA_PUBLIC)]);
  if (privatePem === undefined)
    return { file: stateOf(paths, publicPem === undefined ? ABSENT : `${SA_KEY} is missing`, true) };
  const key = parseKey(privatePem);
  if (key === undefined) return { file: stateOf(paths, `${SA_KEY} cannot be read`, true) };
  const wanted = createPublicKey(key).export({ type: 'spki', format: 'pem' }).toString();
  const holds = publicPem?.toString('utf8').trim() === wanted.trim();
  return { file: stateOf(paths, undefined, true), ...(holds ? {} : { publicKey: wanted }) };
}
