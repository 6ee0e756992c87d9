import { posix } from 'node:path';
import { type Desired, desiredStep, difference } from '../../changes/desired';
import { apiAccess } from '../../cluster/access';
import { withEvidence } from '../../cluster/causes/evidence';
import { isMet } from '../../engine/condition';
import {
  type CertificateSpec,
  until,
  type Change,
  type Condition,
  directory,
  write,
} from '../../engine/change';
import { Failure } from '../../engine/failure';
import type { HostReader, Command } from '../../engine/host';
import { list, object } from '../../engine/json';
import { Secret } from '../../engine/secret';
import { type Step, step } from '../../engine/step';
import { present, readText } from '../../hosts/ask';
import { HELM_CA, HELM_CLIENT, HELM_HOME, type Pair, TILLER_CA, TILLER_SERVER } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { askApi, askObject, runKubectl, dataIn } from '../../kubernetes/api/api';
import { KEPT_TILLER } from '../../kubernetes/masters/files';
import { hasAppliedCopy, pathOf } from '../../kubernetes/api/objects';
import { podsRun } from '../../kubernetes/api/pods-run';
import { TILLER_SELECTOR, tillerObjects, tillerSecret, TILLER_PORT } from '../../kubernetes/addons/tiller';
import { fromYaml, toYaml } from '../../formats/yaml';
import { CA_MINUTES } from '../../pki/holds';
import { copyOf, keepForeign } from '../certificates/cluster-certificates';
import { clientSpec } from '../certificates/etcd-certificates';
import { manifestStep, storeSecret } from '../shared/manifest-step';

/** Deploys the server side of Helm 2; from Kubernetes 1.17 on only on request, because Helm 3 does not need it. */
export function tiller(settings: Settings, master: Master): Step {
  const selection = { namespace: 'kube-system', labels: TILLER_SELECTOR };
  return manifestStep(
    {
      id: 'tiller',
      title: 'Deploy tiller',
      objects: tillerObjects(settings, master),
      ready: {
        condition: podsRun('tiller runs', apiAccess(master), selection, [
          { kind: 'Deployment', name: 'tiller-deploy' },
        ]),
        timeoutMs: 10 * 60_000,
      },
      diagnose: (host, failure) => withEvidence(host, failure, ['tiller-deploy']),
    },
    master,
  );
}

const FILES = {
  'tls.crt': TILLER_SERVER.certPath,
  'tls.key': TILLER_SERVER.keyPath,
  'ca.crt': TILLER_CA.certPath,
} as const;
type Key = keyof typeof FILES;
const KEYS = Object.keys(FILES) as readonly Key[];

/** How the Secret in the cluster compares with the files. */
type LiveSecret = 'same' | 'other' | 'copied' | 'absent';

/** The Secret with tiller's certificate. */
export function tillerSecretStep({ facts }: Settings, master: Master): Step {
  const template = tillerSecret({ 'tls.crt': '{{certificate}}', 'tls.key': '{{key}}', 'ca.crt': '{{ca}}' });
  const place = (path: string, secret: boolean) => ({ path, encoding: 'base64', secret }) as const;
  const files = {
    certificate: place(FILES['tls.crt'], false),
    key: place(FILES['tls.key'], true),
    ca: place(FILES['ca.crt'], false),
  };
  return step<LiveSecret>({
    id: 'tiller-secret',
    title: "Store tiller's certificate in the cluster",
    probe: host => compare(host, master, pathOf(template)),
    plan: live => [
      ...(live === 'same' ? [] : [storeSecret("Store tiller's certificate", master, template, files)]),
      // tiller reads its certificate only at its start.
      ...(live === 'other' ? [restart(facts)] : []),
    ],
  });
}

function restart({ deleteWaits }: Settings['facts']): Change {
  return runKubectl('Restart tiller with its new certificate', [
    ...['delete', 'pods', '--namespace', 'kube-system', '--selector', 'app=helm,name=tiller'],
    ...(deleteWaits ? ['--wait=false'] : []),
  ]);
}

async function compare(host: HostReader, master: Master, path: string): Promise<LiveSecret> {
  const [answer, ...contents] = await Promise.all([
    askApi(host, apiAccess(master), path),
    ...KEYS.map(key => host.read(FILES[key])),
  ]);
  if (answer.kind !== 'found') return 'absent';
  const data = dataIn(answer);
  if (hasAppliedCopy(answer.body)) return 'copied';
  const same = KEYS.every((key, index) => data?.[key] === contents[index]?.toString('base64'));
  return same ? 'same' : 'other';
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
    { ...TILLER_CA, commonName: 'tiller-ca', dnsNames: [], addresses: [], usage: 'ca', minutes: CA_MINUTES },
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

const REPOSITORIES = `${HELM_HOME}/repository/repositories.yaml`;
const LOCAL_INDEX = `${HELM_HOME}/repository/local/index.yaml`;
/** Both formats contain a date without meaning: with a fixed one, two runs write the same bytes. */
const GENERATED = '2020-01-01T00:00:00Z';

/** Creates root's Helm home, like `helm init --client-only` of Helm 2 (cmd/helm/installer, pkg/helm/helmpath), ready for `helm --tls`. */
export function helmHome(settings: Settings): Step {
  return desiredStep({ id: 'helm-home', title: "Create root's Helm home" }, host =>
    wanted(host, settings.helmRepository),
  );
}

async function wanted(host: HostReader, helmRepository: string): Promise<readonly Desired[]> {
  const folders = ['repository/cache', 'repository/local', 'plugins', 'starters', 'cache/archive'];
  return [
    ...folders.map((name): Desired => directory(`${HELM_HOME}/${name}`, 0o755)),
    write(
      HELM_CA,
      {
        template: '{{ca}}',
        files: { ca: { path: TILLER_CA.certPath, encoding: 'text', secret: false } },
      },
      0o644,
    ),
    ...repositoriesFile(await readText(host, REPOSITORIES), helmRepository),
    // `helm serve` changes it: an existing one belongs to the operator.
    ...((await host.stat(LOCAL_INDEX)) === undefined ? [file(LOCAL_INDEX, localIndex)] : []),
    { kind: 'link', path: `${HELM_HOME}/repository/cache/local-index.yaml`, target: LOCAL_INDEX },
  ];
}

function file(path: string, content: object): Desired {
  return write(path, toYaml(content), 0o644);
}

/** An operator adds repositories, with their passwords, and Helm rewrites the file: only stable is set, to HELM_REPO. */
function repositoriesFile(text: string, url: string): readonly Desired[] {
  const document = object(fromYaml(text)?.[0]);
  const known = list(document['repositories']).map(object);
  if (known.some(one => one['name'] === 'stable' && one['url'] === url)) return [];
  const entry = (name: string, address: string): object => ({
    name,
    url: address,
    cache: `${HELM_HOME}/repository/cache/${name}-index.yaml`,
    caFile: '',
    certFile: '',
    keyFile: '',
    username: '',
    password: '',
  });
  if (known.length === 0) {
    const repositories = [entry('stable', url), entry('local', 'http://127.0.0.1:8879/charts')];
    return [file(REPOSITORIES, { apiVersion: 'v1', generated: GENERATED, repositories })];
  }
  const repositories = [entry('stable', url), ...known.filter(one => one['name'] !== 'stable')];
  return [write(REPOSITORIES, new Secret(toYaml({ ...document, repositories })), 0o600)];
}

const localIndex = { apiVersion: 'v1', entries: {}, generated: GENERATED };

/** Verifies that tiller answers over TLS through its Service, and only to the certificate in the Helm home. */
export function verifyTiller(master: Master): Step {
  return step({
    id: 'verify-tiller',
    title: 'Verify tiller',
    probe: async host => {
      const address = await serviceAddress(host, master);
      if (address === undefined) return { address, answers: false, open: false };
      const [answers, bare] = await Promise.all([
        isMet(host, handshake(address)),
        host.query(client(address, []), { timeoutMs: 15_000 }),
      ]);
      // Open: it accepted a client without a certificate.
      return { address, answers, open: bare.code === 0 };
    },
    plan: ({ address, answers, open }): readonly Change[] => {
      if (open) throw new Failure(answersAnybody(address ?? ''));
      // The address is known only once the Service exists.
      return answers ? [] : [until(handshake(address ?? 'CLUSTER-IP'), 5 * 60_000)];
    },
    diagnose: (host, failure) => withEvidence(host, failure, ['tiller-deploy']),
  });
}

/** curl does not support gRPC, but a TLS handshake is enough. */
function handshake(address: string): Condition {
  return {
    kind: 'command',
    title: 'tiller answers over TLS with the certificate in the Helm home',
    command: client(address, ['-cert', HELM_CLIENT.certPath, '-key', HELM_CLIENT.keyPath]),
    matches: 'Verify return code: 0 \\(ok\\)',
  };
}

/** With TLS 1.2, the client's certificate is part of the handshake; with 1.3, a refusal would come after openssl has already succeeded. */
function client(address: string, certificate: readonly string[]): Command {
  return {
    file: 'openssl',
    args: [
      ...['s_client', '-connect', `${address}:${TILLER_PORT}`, '-tls1_2'],
      ...['-CAfile', TILLER_CA.certPath, '-verify_return_error', ...certificate],
    ],
    input: 'Q\n',
  };
}

async function serviceAddress(host: HostReader, master: Master): Promise<string | undefined> {
  const path = '/api/v1/namespaces/kube-system/services/tiller-deploy';
  return (await askObject<{ spec?: { clusterIP?: string } }>(host, apiAccess(master), path))?.spec?.clusterIP;
}

function answersAnybody(address: string): ConstructorParameters<typeof Failure>[0] {
  return {
    code: 'tiller-open',
    message: `tiller at ${address}:${TILLER_PORT} accepts clients without a certificate, so any pod can administer the cluster through it.`,
    hint: 'See `kubectl -n kube-system describe deployment tiller-deploy`: TILLER_TLS_VERIFY must be set. Fix it, then run again.',
  };
}
