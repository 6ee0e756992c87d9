import { randomInt } from 'node:crypto';
import { type Desired, difference, onlyRoot, desiredStep } from '../../changes/desired';
import { apiAccess } from '../../cluster/access';
import { readConfiguration, word } from '../../cluster/record/configuration';
import { apiserverHealthy } from '../../cluster/etcd/health';
import { run, type Change, remove, until, write } from '../../engine/change';
import { sha256 } from '../../engine/digest';
import type { HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import { step, type Step } from '../../engine/step';
import { DAY_MS } from '../../engine/format';
import { present, readText } from '../../hosts/ask';
import {
  BOOTSTRAP_TOKEN,
  KUBELET_CONFIG,
  JOIN_TOKEN,
  JOIN_TOKEN_OF_RUN,
  STATE,
  ADMIN_CONF,
  CLUSTER_CA,
  JOIN_WORKER,
  APISERVER_MANIFEST,
} from '../../hosts/paths';
import { BOOTSTRAP_TOKEN_FORM } from '../../inputs/fields';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { askApi, items, runKubectl, type Metadata, type ApiAnswer, dataIn } from '../../kubernetes/api/api';
import { kubeconfigServer } from '../../formats/kubeconfig';
import { isDamaged } from '../../formats/yaml-editor';
import { CLUSTER_INFO_MAP, kubeadmConfig, phaseCommand } from '../../kubernetes/kubeadm/kubeadm-config';
import { clusterInfoSignature, signatureKey } from '../../kubernetes/kubeadm/kubeconfig';
import { askNodes } from '../../kubernetes/masters/node';
import { mergePatch } from '../../kubernetes/api/objects';
import { endpointHost } from '../../kubernetes/kubeadm/api-endpoint';
import { toYaml } from '../../formats/yaml';
import { parseCertificate } from '../../pki/parse';
import { runtimeOf } from '../../runtime';
import { factsFor } from '../../versions/table';
import { cgroupDriver, withToken } from '../control-plane/kubeadm-config';

const ALPHABET = 'abcdefghijklmnopqrstuvwxyz0123456789';
const MODE = 0o600;

/** Stores the join token in its own file, so that an interrupted installation continues with the same token, and no argument list contains it. */
export function bootstrapToken(settings: Settings): Step {
  const token = settings.token ?? newToken();
  return step({
    id: 'bootstrap-token',
    title: 'Create the bootstrap token',
    probe: async host => {
      const [bytes, stat, started] = await Promise.all([
        host.read(BOOTSTRAP_TOKEN),
        host.stat(BOOTSTRAP_TOKEN),
        host.stat(settings.facts.earlyKubeadm ? APISERVER_MANIFEST : KUBELET_CONFIG),
      ]);
      const usable = BOOTSTRAP_TOKEN_FORM.test(bytes?.toString('utf8') ?? '');
      // A new token has no effect on a cluster that was started with another one.
      const free = settings.token !== undefined && started === undefined;
      const same = free && (await difference(host, [write(BOOTSTRAP_TOKEN, token, MODE)])).length === 0;
      return { kept: usable && (!free || same), mode: stat?.mode };
    },
    plan: ({ kept, mode }) => {
      if (!kept) return [write(BOOTSTRAP_TOKEN, token, MODE)];
      return mode === MODE ? [] : [onlyRoot(BOOTSTRAP_TOKEN)];
    },
  });
}

/** A bootstrap token: an id of 6 and a secret of 16 letters and digits. */
export function newToken(): Secret {
  const word = (length: number): string =>
    Array.from({ length }, () => ALPHABET[randomInt(ALPHABET.length)]).join('');
  return new Secret(`${word(6)}.${word(16)}`);
}

const CONFIG = `${STATE}/kubeadm-token.yaml`;
/** A token must not expire while a worker is being set up. */
const LEAST_LEFT_MS = 60 * 60_000;

interface TokenSecret {
  readonly metadata: Metadata;
  readonly data?: { readonly expiration?: string };
}

/** Makes sure that the cluster accepts the token of the join command for at least an hour; otherwise, creates a new one. One for the run is revoked by `revokeToken`. */
export function joinToken(settings: Settings, master: Master, user: 'operator' | 'run' = 'operator'): Step {
  const token = newToken();
  return step({
    id: 'join-token',
    title: 'Create the join token',
    probe: async host => {
      const template = kubeadmConfig(settings, {
        ...master,
        cgroupDriver: await cgroupDriver(host, runtimeOf(settings)),
      });
      return { template, valid: await acceptsJoinToken(host, master) };
    },
    plan: ({ valid, template }): readonly Change[] => {
      if (valid === true) return [];
      // The marker follows the token, so that it never applies to the operator's last one.
      const files = [
        write(JOIN_TOKEN, token, 0o600),
        ...(user === 'run' ? [write(JOIN_TOKEN_OF_RUN, '', 0o600)] : []),
      ];
      if (settings.facts.earlyKubeadm) return [...files, storeToken(token)];
      return [
        ...files,
        write(CONFIG, withToken(template, JOIN_TOKEN), 0o600),
        run(
          'Store the new token in the cluster',
          [...phaseCommand(settings.facts, 'bootstrap-token'), `--config=${CONFIG}`, '--skip-token-print'],
          60_000,
        ),
        remove(CONFIG),
      ];
    },
  });
}

/** Creates the token's Secret ("Authenticating with Bootstrap Tokens"): kubeadm 1.8 takes a token only as an argument. */
function storeToken(token: Secret): Change {
  const expiration = new Date(Date.now() + DAY_MS).toISOString().replace(/\.\d+/, '');
  const input = token.derive(text => {
    const [id = '', secret = ''] = text.split('.');
    return toYaml({
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name: `bootstrap-token-${id}`, namespace: 'kube-system' },
      type: 'bootstrap.kubernetes.io/token',
      stringData: {
        'token-id': id,
        'token-secret': secret,
        expiration,
        'usage-bootstrap-authentication': 'true',
        'usage-bootstrap-signing': 'true',
        'auth-extra-groups': 'system:bootstrappers:kubeadm:default-node-token',
      },
    });
  });
  const more = { input, already: 'AlreadyExists' };
  return runKubectl('Store the new token in the cluster', ['create', '--filename', '-'], more);
}

/** Whether the cluster accepts the token of the join command for long enough; undefined if it does not answer. */
export async function acceptsJoinToken(host: HostReader, master: Master): Promise<boolean | undefined> {
  const bytes = (await host.read(JOIN_TOKEN)) ?? (await host.read(BOOTSTRAP_TOKEN));
  return acceptsToken(host, master, bytes?.toString('utf8').split('.')[0]);
}

/** Whether the cluster accepts the token with this ID for long enough; undefined if it does not answer. */
export async function acceptsToken(host: HostReader, master: Master, id = ''): Promise<boolean | undefined> {
  const path = '/api/v1/namespaces/kube-system/secrets?fieldSelector=type%3Dbootstrap.kubernetes.io%2Ftoken';
  const secrets = items(await askApi(host, apiAccess(master), path)) as readonly TokenSecret[] | undefined;
  if (secrets === undefined) return undefined;
  const secret = secrets.find(one => one.metadata.name === `bootstrap-token-${id}`);
  if (secret === undefined) return false;
  const expiration = Buffer.from(secret.data?.expiration ?? '', 'base64').toString('utf8');
  return expiration === '' || Date.parse(expiration) - Date.now() > LEAST_LEFT_MS;
}

/** Stores the complete join command, with its token, in a file that only root can read. */
export function joinCommand(settings: Settings, master: Master): Step {
  return desiredStep(JOIN_COMMAND, async host => [await joinFile(host, settings, master, false)]);
}

const JOIN_COMMAND = { id: 'join-command', title: 'Write the join command' };

/** Stores the join command in an installation, with a new token if a host has yet to join and the cluster does not accept the last one: it would wait in vain. */
export function joinCommandForMasters(settings: Settings, master: Master): Step {
  const isForRun = settings.ssh !== undefined;
  const token = joinToken(settings, master, isForRun ? 'run' : 'operator');
  return step({
    ...JOIN_COMMAND,
    probe: async host => {
      const renewal = (await needsToken(host, settings, master)) ? token.plan(await token.probe(host)) : [];
      const file = await joinFile(host, settings, master, renewal.length > 0);
      // Without ssh, the operator is told to use the token for the masters that have yet to join.
      const claimed =
        isForRun || renewal.length === 0 ? [] : (await present(host, [JOIN_TOKEN_OF_RUN])).map(remove);
      return renewal.length > 0 ? [...claimed, ...renewal, file] : difference(host, [file]);
    },
    plan: changes => changes,
  });
}

async function needsToken(
  host: HostReader,
  { others, workers = [] }: Settings,
  master: Master,
): Promise<boolean> {
  const hosts = [...others, ...workers];
  if (hosts.length === 0) return false;
  const names = (await askNodes(host, apiAccess(master)))?.map(({ metadata }) => metadata.name);
  const awaits = names !== undefined && hosts.some(({ hostname }) => !names.includes(hostname));
  return awaits && (await acceptsJoinToken(host, master)) === false;
}

async function joinFile(
  host: HostReader,
  settings: Settings,
  master: Master,
  renews: boolean,
): Promise<Desired> {
  const [ca, renewed, endpoint] = await Promise.all([
    caHash(host),
    host.stat(JOIN_TOKEN),
    joinEndpoint(host, settings, master),
  ]);
  const path = renews || renewed !== undefined ? JOIN_TOKEN : BOOTSTRAP_TOKEN;
  const template = `${joinLine(endpoint, '{{token}}', ca ?? 'sha256:<of the CA, once it exists>')}\n`;
  const files = { token: { path, encoding: 'text', secret: true } } as const;
  return write(JOIN_WORKER, { template, files }, 0o600);
}

/** The command; the endpoint is "host:port". */
export function joinLine(endpoint: string, token: string, hash: string): string {
  return `kubeadm join ${endpoint} --token ${token} --discovery-token-ca-cert-hash ${hash}`;
}

/** The endpoint for joining nodes: from the cluster's kubeconfig, if there is one, so that the VIP is not needed again to get the command. */
export async function joinEndpoint(host: HostReader, settings: Settings, master: Master): Promise<string> {
  // Up to 1.9, that kubeconfig has the master's own address, and only the record has the VIP.
  const recorded = await readConfiguration(host);
  const vip = word(recorded?.controlPlaneEndpoint);
  if (vip !== undefined && factsFor(word(recorded?.kubernetesVersion)?.slice(1) ?? '')?.earlyKubeadm)
    return vip;
  const text = await readText(host, ADMIN_CONF);
  const server = isDamaged(text) ? undefined : kubeconfigServer(text);
  return server?.replace(/^https:\/\//, '') ?? endpointHost(settings, master);
}

/** How a joining node verifies the cluster: "sha256:" and the SHA-256 of the CA's public key (RFC 7469); undefined without a CA. */
export async function caHash(host: HostReader): Promise<string | undefined> {
  const pem = await host.read(CLUSTER_CA.certPath);
  const key = pem && parseCertificate(pem)?.publicKey.export({ type: 'spki', format: 'der' });
  return key && `sha256:${sha256(key)}`;
}

interface Observed {
  /** Whether a signature is needed: not for a token that the cluster does not accept (any more), or if there is one. */
  readonly wanted: boolean;
  readonly key: string;
  readonly signature: string;
}

/**
 * Signs cluster-info for the bootstrap token, with the same signature as kube-controller-manager, which takes
 * ten seconds or more to start (pkg/controller/nodeipam/ipam/cidr_allocator.go, listNodes). Until then, no node can
 * start to join, and kubeadm retries only every five seconds.
 */
export function clusterInfo(master: Master): Step {
  return step({
    id: 'cluster-info',
    title: 'Publish cluster-info for joining nodes',
    probe: host => observeInfo(host, master),
    plan: observed => {
      if (observed === undefined)
        return [until(apiserverHealthy('cluster-info can be read and signed', master), 5 * 60_000)];
      const { wanted, key, signature } = observed;
      const patch = JSON.stringify({ data: { [key]: signature } });
      const title = 'Sign cluster-info for the bootstrap token';
      return wanted ? [mergePatch(title, apiAccess(master), CLUSTER_INFO_MAP, patch)] : [];
    },
  });
}

/** Undefined if the apiserver does not answer: a signature for another text would replace a valid one. */
async function observeInfo(host: HostReader, master: Master): Promise<Observed | undefined> {
  const token = (await readText(host, BOOTSTRAP_TOKEN)).trim();
  const [id = '', secret = ''] = token.split('.');
  const ask = (path: string): Promise<ApiAnswer> => askApi(host, apiAccess(master), path);
  const [taken, map] = await Promise.all([
    ask(`/api/v1/namespaces/kube-system/secrets/bootstrap-token-${id}`),
    ask(CLUSTER_INFO_MAP),
  ]);
  if (map.kind === 'silent') return undefined;
  const found = dataIn(map);
  const key = signatureKey(id);
  const signature = clusterInfoSignature(found?.['kubeconfig'] ?? '', { id, secret });
  // If it does not exist, it was deleted together with the permission to read it.
  const wanted = taken.kind !== 'absent' && map.kind !== 'absent' && found?.[key] !== signature;
  return { wanted, key, signature };
}
