import { posix } from 'node:path';
import { type Desired, difference } from '../../changes/desired';
import { caSpec, clientSpec } from '../../cluster/certificates/specs';
import { type CertificateSpec, directory, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import { type Step, step } from '../../engine/step';
import { present, readText } from '../../hosts/ask';
import { HELM_CA, HELM_CLIENT, type Pair, TILLER_CA, TILLER_SERVER } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { KEPT_TILLER } from '../../kubernetes/masters/files';
import { copyOf, keepForeign } from './cluster-certificates';

/** tiller's own CA and its certificates: the client certificate gives full access to the cluster, so no other CA signs it. */
export function tillerCertificates(settings: Settings): Step {
  const desired = tillerPki(settings).map((certificate): Desired => ({ kind: 'certificate', certificate }));
  return step({
    id: 'tiller-certificates',
    title: 'Create the certificates of tiller and Helm',
    probe: async host => {
      const [changes, trusted, own, files] = await Promise.all([
        difference(host, desired),
        readText(host, HELM_CA),
        readText(host, TILLER_CA.certPath),
        notCopied(host, [HELM_CA, HELM_CLIENT.certPath, HELM_CLIENT.keyPath]),
      ]);
      // These are Helm's default paths, so they may be for another cluster.
      return { changes, foreign: changes.length > 0 && trusted !== '' && trusted !== own ? files : [] };
    },
    plan: ({ changes, foreign }) => [foreign.map(keepForeign), changes],
  });
}

/** An interrupted run may have copied a file, and then replaced it. */
async function notCopied(host: HostReader, paths: readonly string[]): Promise<readonly string[]> {
  const found = await present(host, [...paths, ...paths.map(copyOf)]);
  return paths.filter(path => found.includes(path) && !found.includes(copyOf(path)));
}

/** The specifications, the CA first. */
function tillerPki(settings: Settings): readonly CertificateSpec[] {
  const service = 'tiller-deploy.kube-system';
  // helm --tls-verify checks the host that it connects to, which is its end of a port-forward.
  const names = [
    'tiller-deploy',
    service,
    `${service}.svc`,
    `${service}.svc.${settings.clusterDomain}`,
    'localhost',
  ];
  const signed = { issuer: TILLER_CA, minutes: settings.certificateMinutes };
  return [
    caSpec(TILLER_CA, 'tiller-ca'),
    {
      ...TILLER_SERVER,
      ...signed,
      commonName: 'tiller',
      dnsNames: names,
      addresses: ['127.0.0.1'],
      usage: 'server',
    },
    clientSpec(HELM_CLIENT, 'helm', TILLER_CA, settings.certificateMinutes),
  ];
}

/** Restores some of tiller's certificates and keys from this master's copies. The last certificate is written last, and marks this as done. */
export async function fromKeptCopies(host: HostReader, pairs: readonly Pair[]): Promise<readonly Desired[]> {
  const copy = async (path: string, mode: number): Promise<readonly Desired[]> => {
    const text = await readText(host, `${KEPT_TILLER}/${posix.basename(path)}`);
    return text === '' ? [] : [write(path, new Secret(text), mode)];
  };
  const copies = pairs.flatMap(({ keyPath, certPath }) => [copy(keyPath, 0o600), copy(certPath, 0o644)]);
  const files = (await Promise.all(copies)).flat();
  return files.length === 0 ? [] : [directory(posix.dirname(TILLER_CA.certPath), 0o700), ...files];
}
