import { readFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import type { LabHost } from '../lab/lab';

/** The certificate, key and trusted CA of an API or etcd client. */
interface Pair {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** One agent per key pair: polling then needs only one TLS handshake, and does not distort the measurement. */
const agents = new Map<string, Agent>();

function agentOf(pair: Pair): Agent {
  const known = agents.get(pair.key) ?? new Agent({ ...pair, keepAlive: true, timeout: TIMEOUT_MS });
  agents.set(pair.key, known);
  return known;
}

/** The administrator's and etcd's client certificates, for querying a cluster from outside. */
interface Keys {
  readonly api: Pair;
  readonly etcd: Pair;
}

/** The observed state that shows whether a cluster has the expected masters. */
interface Sight {
  /** Masters whose node is Ready. */
  readonly ready: readonly string[];
  /** Masters whose own apiserver says that it is healthy. */
  readonly healthy: readonly string[];
  /** Names of etcd's members that vote and have started. */
  readonly voters: readonly string[];
}

const TIMEOUT_MS = 2000;

/** Asks a URL once, its certificate verified, and returns the body of an answer with status 200. */
export function ask(url: string, pair: Pair, body?: string): Promise<string> {
  return new Promise((resolve, reject) => {
    const method = body === undefined ? 'GET' : 'POST';
    const asked = request(url, { method, agent: agentOf(pair), timeout: TIMEOUT_MS }, response => {
      let text = '';
      response.setEncoding('utf8');
      response.on('data', (chunk: string) => (text += chunk));
      response.on('error', reject);
      response.on('end', () => {
        if (response.statusCode === 200) resolve(text);
        else reject(new Error(`${url} answered ${response.statusCode ?? 0}`));
      });
    });
    asked.on('timeout', () => asked.destroy(new Error(`${url} did not answer in ${TIMEOUT_MS} ms`)));
    asked.on('error', reject);
    asked.end(body);
  });
}

function embedded(kubeconfig: string, name: string): string {
  const value = new RegExp(`${name}: (\\S+)`).exec(kubeconfig)?.[1];
  if (value === undefined) throw new Error(`the kubeconfig has no ${name}`);
  return Buffer.from(value, 'base64').toString('utf8');
}

/** Reads the certificates directly from a master's disk, at no cost to the host. Throws until they exist. */
export function keysOf(master: LabHost): Keys {
  const read = (path: string): string => readFileSync(join(master.rootPath, 'etc/kubernetes', path), 'utf8');
  const kubeconfig = read('admin.conf');
  return {
    api: {
      ca: embedded(kubeconfig, 'certificate-authority-data'),
      cert: embedded(kubeconfig, 'client-certificate-data'),
      key: embedded(kubeconfig, 'client-key-data'),
    },
    etcd: {
      ca: read('pki/etcd/ca.crt'),
      cert: read('pki/etcd/healthcheck-client.crt'),
      key: read('pki/etcd/healthcheck-client.key'),
    },
  };
}

interface NodeList {
  readonly items: readonly {
    readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
    readonly status: {
      readonly conditions?: readonly { readonly type: string; readonly status: string }[];
    };
  }[];
}

/** The masters of a NodeList that are Ready, by name. */
export function readyMasters(text: string): readonly string[] {
  return readyNodes(text, 'node-role.kubernetes.io/master');
}

/** The nodes of a NodeList that are Ready and have a label, by name. */
export function readyNodes(text: string, label = 'kubernetes.io/hostname'): readonly string[] {
  return (JSON.parse(text) as NodeList).items
    .filter(node => label in node.metadata.labels)
    .filter(node => node.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True'))
    .map(node => node.metadata.name);
}

interface MemberList {
  readonly members: readonly { readonly name?: string; readonly isLearner?: boolean }[];
}

/** The members of etcd's answer that vote, by name; one that was added and has not started has no name. */
export function votersOf(text: string): readonly string[] {
  return (JSON.parse(text) as MemberList).members.flatMap(({ name = '', isLearner = false }) =>
    name === '' || isLearner ? [] : [name],
  );
}

/** Queries the cluster once. Anything that does not answer counts as missing. */
export async function look(hosts: readonly LabHost[], keys: Keys): Promise<Sight> {
  const [first] = hosts;
  if (first === undefined) throw new Error('a cluster is looked at through its hosts, and none was given');
  const none = (): readonly string[] => [];
  const [ready, voters, ...healthy] = await Promise.all([
    ask(`https://${first.address}:6443/api/v1/nodes`, keys.api).then(readyMasters, none),
    ask(`https://${first.address}:2379/v3/cluster/member/list`, keys.etcd, '{}').then(votersOf, none),
    ...hosts.map(({ name, address }) =>
      ask(`https://${address}:6443/healthz`, keys.api).then(() => [name] as const, none),
    ),
  ]);
  return { ready, voters, healthy: healthy.flat() };
}

/** Describes what a control plane of that many masters still lacks. Empty if it is complete. */
export function lacking(sight: Sight, masters: number): string {
  const counts: readonly (readonly [string, readonly string[]])[] = [
    ['Ready', sight.ready],
    ['apiservers', sight.healthy],
    ['voters', sight.voters],
  ];
  return counts
    .filter(([, found]) => found.length < masters)
    .map(([what, found]) => `${what}: ${found.length === 0 ? 'none' : found.join(', ')}`)
    .join('; ');
}
