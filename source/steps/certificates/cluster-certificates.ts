import { posix } from 'node:path';
import { CERTIFICATE_MODE, desiredStep, type Desired, difference, KEY_MODE } from '../../changes/desired';
import { apiAccess } from '../../cluster/access';
import { readStored, type StoredMaster } from '../../cluster/record/stored';
import { remove, run, type Change, type CertificateSpec, directory, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { isFinished, readOptionalText, readTexts } from '../../hosts/ask';
import { flushExisting } from '../../hosts/flush';
import {
  APISERVER_CERTIFICATE,
  KUBEADM_CONFIG,
  KUBERNETES,
  ADMINISTRATOR,
  CLUSTER_CA,
  ETCD_PKI,
  FRONT_PROXY_CA,
  MASTERS,
  PKI,
  ADMIN_KUBECONFIG,
  SUPER_ADMIN_CONF,
  pairAt,
} from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { addressNumber, addressText, aligned, parseNetwork } from '../../inputs/ipv4';
import type { Settings } from '../../inputs/settings';
import { allMasters, certSans, apiEndpoint, localEndpoint } from '../../kubernetes/kubeadm/api-endpoint';
import { phaseCommand } from '../../kubernetes/kubeadm/kubeadm-config';
import {
  ADMINISTRATOR_NAME,
  kubeconfigServer,
  kubeconfigTemplate,
  kubeconfigIn,
} from '../../formats/kubeconfig';
import { isOnlyOurs } from '../../kubernetes/kubeadm/kubeconfig';
import { LOCAL_KUBECONFIGS, ownCopy, ownDirectories } from '../../kubernetes/masters/files';
import { toYaml } from '../../formats/yaml';
import { shortcomings } from '../../pki/holds';
import { certificateFacts, parseCertificate } from '../../pki/parse';
import {
  areUsed,
  lostRoot,
  rewritesKubeconfigs,
  readKubeadmFiles,
  SA_PUBLIC,
  type KubeadmFiles,
} from './kubeadm-files';
import { caSpec, clientSpec, memberCertificates } from '../../cluster/certificates/specs';

interface Observed extends KubeadmFiles {
  /** Whether an apiserver may have run with the existing files. */
  readonly used: boolean;
  /** Whether the controller manager or the scheduler would use the VIP. */
  readonly usesVip: boolean;
}

/**
 * Creates the cluster's CAs, and with kubeadm's phases its certificates and kubeconfigs, while images are still being pulled; `kubeadm init` then uses them.
 * They are synced to disk before anything depends on them, so a later power cut cannot truncate them.
 */
export function clusterCertificates(settings: Settings, master: Master): Step {
  return step({
    id: 'cluster-certificates',
    title: "Create the cluster's certificates",
    probe: async host => {
      const [files, used] = await Promise.all([readKubeadmFiles(host, settings, master), areUsed(host)]);
      const texts = await readTexts(host, LOCAL_KUBECONFIGS);
      const usesVip = texts.some(text => kubeconfigServer(text) === apiEndpoint(settings, master));
      return { ...files, used, usesVip };
    },
    plan: observed => plan(observed, settings, master),
  });
}

function plan(observed: Observed, settings: Settings, master: Master): readonly Change[] {
  const { files, publicKey, used, usesVip } = observed;
  const unusable = files.find(file => file.root && file.state !== 'good');
  if (unusable !== undefined && used) throw lostRoot(unusable);
  const lost = files.filter(file => file.root && file.state === 'broken');
  // If the CA is created again, everything that it had signed is useless.
  const unusableFiles =
    lost.length > 0
      ? files.filter(file => file.state !== 'absent' && !(file.root && file.state === 'good'))
      : files.filter(file => file.state === 'broken');
  const removed = unusableFiles.flatMap(file => file.paths).map(remove);
  const pending = [...unusableFiles, ...files.filter(file => file.state === 'absent')].flatMap(
    file => file.paths,
  );
  // In a running cluster, a changed file would count as an operator's edit: `upgrade` changes those.
  const local = LOCAL_KUBECONFIGS.filter(path => pending.includes(path) || (usesVip && !used));
  const made = [
    ...CAS.filter(({ certPath }) => pending.includes(certPath)).map((certificate): Change => ({
      kind: 'certificate',
      certificate,
    })),
    ...(pending.length > 0 ? phases(settings, pending) : []),
    ...(rewritesKubeconfigs(settings) && local.length > 0 ? [useOwnApiserver(local, master)] : []),
  ];
  // Not the whole directory: steps that run in parallel rename their temporary files there.
  const synced = [...files.flatMap(({ paths }) => paths), SUPER_ADMIN_CONF, PKI, KUBERNETES];
  return [
    ...removed,
    ...(publicKey === undefined || removed.some(change => 'path' in change && change.path === SA_PUBLIC)
      ? []
      : [write(SA_PUBLIC, publicKey, 0o600)]),
    ...(made.length > 0 ? [...made, flushExisting('Sync them to disk', synced)] : []),
  ];
}

/** kubeadm's own CAs have a Subject Key Identifier only from 1.19 on (Go 1.15, crypto/x509). Strict verifiers refuse a CA without one. */
const CAS = [caSpec(CLUSTER_CA, 'kubernetes'), caSpec(FRONT_PROXY_CA, 'front-proxy-ca')];

const OF_CLUSTER = { undo: [{ kind: 'cluster' }] } as const;

/** The phases of kubeadm that create the files in `pending`. */
function phases(settings: Settings, pending: readonly string[]): readonly Change[] {
  const phase = (title: string, ...words: readonly string[]): Change =>
    run(title, [...phaseCommand(settings.facts, ...words), '--config', KUBEADM_CONFIG], 120_000, OF_CLUSTER);
  const wouldRefuse =
    rewritesKubeconfigs(settings) && !LOCAL_KUBECONFIGS.every(path => pending.includes(path));
  const kubeconfigs = pending.filter(path => path.endsWith('.conf'));
  return [
    phase("Create the control plane's certificates", 'certs', 'all'),
    ...(wouldRefuse
      ? kubeconfigs.map(path => phase(`Create ${path}`, 'kubeconfig', posix.basename(path, '.conf')))
      : [phase("Create the control plane's kubeconfigs", 'kubeconfig', 'all')]),
  ];
}

/** With sed, because the files may not exist yet when the plan is made. */
function useOwnApiserver(paths: readonly string[], master: Master): Change {
  return run(
    "Let the controller manager and the scheduler use this master's apiserver",
    ['sed', '-i', `s|server: .*|server: ${localEndpoint(master)}|`, ...paths],
    60_000,
    OF_CLUSTER,
  );
}

/** The administrator's client certificate, signed by the cluster's CA and separate from kubeadm's own, so that each can be revoked or renewed independently. */
export function administratorCertificate(settings: Settings): Step {
  const client = clientSpec(ADMINISTRATOR, ADMINISTRATOR_NAME, CLUSTER_CA, settings.certificateMinutes);
  // The group that RBAC binds to cluster-admin.
  const certificate = { ...client, organization: 'system:masters' };
  return desiredStep({ id: 'administrator-certificate', title: "Create the administrator's certificate" }, [
    { kind: 'certificate', certificate },
  ]);
}

/** The certificates with another master's name, for each of them: created here, because the CAs are here. */
export function masterCertificates(
  settings: Settings,
  master: Master,
  when: 'before-api' | 'after-api' = 'before-api',
): Step {
  const id = when === 'before-api' ? 'master-certificates' : 'master-certificates-again';
  return desiredStep({ id, title: "Create the other masters' certificates" }, async host => {
    // The cluster may have certificates that this host lacks, and that is known only once the API answers.
    if (when === 'before-api' && (await isFinished(host))) return [];
    const all = settings.others.map(async other => {
      const stored = await readStored(host, apiAccess(master), other.hostname);
      const wanted = certificatesFor(settings, master, other);
      return Promise.all(wanted.map(one => renewedElsewhere(host, other, stored, one)));
    });
    return [directory(MASTERS, 0o700), ...(await Promise.all(all)).flat(2)];
  });
}

/** Another master may have renewed a certificate. The cluster then stores a newer one, which this host's older copy must not overwrite. */
async function renewedElsewhere(
  host: HostReader,
  other: Master,
  stored: StoredMaster | undefined,
  one: Desired,
): Promise<readonly Desired[]> {
  if (one.kind !== 'certificate') return [one];
  const { certPath, keyPath, issuer } = one.certificate;
  const value = (copy: string): Buffer | undefined =>
    stored?.values.get(stored.files.find(({ path }) => ownCopy(other, path) === copy)?.key ?? '');
  const [cert, key] = [value(certPath), value(keyPath)];
  if (cert === undefined || key === undefined) return [one];
  const [own, ca] = await Promise.all([host.read(certPath), issuer && host.read(issuer.certPath)]);
  const isUsable = shortcomings(one.certificate, { cert, key, issuer: ca }, new Date()).length === 0;
  if (!isUsable || begins(cert) <= begins(own)) return [one];
  return [
    write(certPath, cert.toString('utf8'), CERTIFICATE_MODE),
    write(keyPath, new Secret(key.toString('utf8')), KEY_MODE),
  ];
}

function begins(pem: Buffer | undefined): number {
  const certificate = pem && parseCertificate(pem);
  return certificate === undefined ? 0 : certificateFacts(certificate).notBefore.getTime();
}

/** The certificates with another master's name, and their directories on this host. */
export function certificatesFor(settings: Settings, master: Master, other: Master): readonly Desired[] {
  const all = allMasters(settings, master);
  return [
    ...ownDirectories(other),
    ...[
      apiserverCertificate(settings, master, ownCopy(other, `${PKI}/apiserver`)),
      ...memberCertificates(all, other, ownCopy(other, ETCD_PKI), settings.certificateMinutes),
    ].map((certificate): Desired => ({ kind: 'certificate', certificate })),
  ];
}

/**
 * An apiserver's certificate at `base`.crt. Like kubeadm's (cmd/kubeadm/app/util/pkiutil, GetAPIServerAltNames),
 * it has the apiserver's names in the cluster, and the additional names in kubeadm's configuration.
 */
export function apiserverCertificate(settings: Settings, master: Master, base: string): CertificateSpec {
  const service = parseNetwork(settings.serviceSubnet);
  const inside = service === undefined ? [] : [addressText(aligned(service).first + 1)];
  const sans = certSans(settings, master);
  const names = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc'];
  const isName = (san: string): boolean => addressNumber(san) === undefined;
  return {
    ...pairAt(base),
    commonName: 'kube-apiserver',
    dnsNames: [...names, `kubernetes.default.svc.${settings.clusterDomain}`, ...sans.filter(isName)],
    addresses: [...inside, ...sans.filter(san => !isName(san))],
    usage: 'server',
    issuer: CLUSTER_CA,
    minutes: settings.certificateMinutes,
  };
}

/** Adds the names of this host's apiserver to the certificates of apiservers: an operator may have added some, and clients use them. */
export async function withSiteNames(
  host: HostReader,
  desired: readonly Desired[],
): Promise<readonly Desired[]> {
  const current = parseCertificate((await host.read(APISERVER_CERTIFICATE)) ?? '');
  if (current === undefined) return desired;
  const facts = certificateFacts(current);
  return desired.map(one => {
    if (one.kind !== 'certificate' || one.certificate.commonName !== 'kube-apiserver') return one;
    const dnsNames = [...new Set([...one.certificate.dnsNames, ...facts.dnsNames])];
    const addresses = [...new Set([...one.certificate.addresses, ...facts.addresses])];
    return { ...one, certificate: { ...one.certificate, dnsNames, addresses } };
  });
}

/** Writes root's kubeconfig, so that kubectl works on the master without flags. */
export function administrator(settings: Settings, master: Master): Step {
  const endpoint = apiEndpoint(settings, master);
  const template = toYaml(kubeconfigTemplate(ADMINISTRATOR_NAME, endpoint));
  const file = (path: string, secret: boolean) => ({ path, encoding: 'base64', secret }) as const;
  const desired: readonly Desired[] = [
    write(
      ADMIN_KUBECONFIG,
      {
        template,
        files: {
          ca: file(CLUSTER_CA.certPath, false),
          certificate: file(ADMINISTRATOR.certPath, false),
          key: file(ADMINISTRATOR.keyPath, true),
        },
      },
      0o600,
    ),
  ];
  return step({
    id: 'administrator',
    title: "Write the administrator's kubeconfig",
    probe: async host => {
      const text = await readOptionalText(host, ADMIN_KUBECONFIG);
      const paths = [CLUSTER_CA.certPath, ADMINISTRATOR.certPath, ADMINISTRATOR.keyPath];
      const files = await Promise.all(paths.map(path => host.read(path)));
      const { cluster, user } = kubeconfigIn(text ?? '') ?? {};
      const embedded = [cluster?.authority.data, user?.certificate.data, user?.key.data];
      return {
        // Somebody has added other clusters, or chosen a namespace.
        complete:
          cluster?.server === endpoint &&
          files.every((file, at) => file !== undefined && file.toString('base64') === embedded[at]),
        foreign: text !== undefined && !isOnlyOurs(text, files.slice(0, 2).join('')),
        changes: await difference(host, desired),
      };
    },
    plan: ({ complete, foreign, changes }) =>
      complete ? [] : [...(foreign ? [keepForeign(ADMIN_KUBECONFIG)] : []), ...changes],
  });
}

/** Where an operator's file is kept. */
export function copyOf(path: string): string {
  return `${path}.before-kube-el7-install`;
}

/** Copies an operator's file before it is replaced. */
export function keepForeign(path: string): Change {
  const copy = copyOf(path);
  return run(
    `Keep the existing file as ${copy}`,
    ['cp', '--preserve=mode', '--backup=numbered', path, copy],
    10_000,
    {
      undo: [{ kind: 'paths', paths: [copy] }],
    },
  );
}
