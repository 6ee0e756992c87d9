import { Agent, request } from 'node:https';
import { type Credential, kubeconfigIn } from '../../../source/formats/kubeconfig';
import type { LabHost } from '../hosts/host';

/**
 * The endpoint and credentials for a cluster's API, used from outside its hosts.
 * TLS is verified against the cluster's CA.
 */
export interface ApiAccess {
  readonly address: string;
  readonly port: number;
  /** The name that the certificate must hold, where it is not the address. */
  readonly name?: string;
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** What became of a request: an answer, or why there was none and whether the request may have been carried out. */
export type Answer =
  { readonly status: number; readonly body: string } | { readonly error: string; readonly sent: boolean };

function pem(credential: Credential | undefined, what: string): string {
  if (credential?.data === undefined) throw new Error(`admin.conf embeds no ${what}`);
  return Buffer.from(credential.data, 'base64').toString('utf8');
}

/** The administrator's access, by a master's admin.conf, to the API at an address of one's choice. */
export async function administratorAccess(
  master: LabHost,
  at: { readonly address: string; readonly name?: string },
): Promise<ApiAccess> {
  const kubeconfig = kubeconfigIn(await master.read('/etc/kubernetes/admin.conf'));
  return {
    ...at,
    port: 6443,
    ca: pem(kubeconfig?.cluster?.authority, 'CA'),
    cert: pem(kubeconfig?.user?.certificate, 'certificate'),
    key: pem(kubeconfig?.user?.key, 'key'),
  };
}

/** One client of an API: one connection, kept as long as it answers in time. */
export class ApiClient {
  private readonly agent: Agent;

  constructor(
    private readonly access: ApiAccess,
    private readonly timeoutMs: number,
  ) {
    const { ca, cert, key } = access;
    this.agent = new Agent({ keepAlive: true, maxSockets: 1, ca, cert, key });
  }

  /** Sends one request. Never throws for a server or network error. */
  ask(method: 'GET' | 'POST' | 'PATCH', path: string, body?: object): Promise<Answer> {
    const { address, port, name } = this.access;
    return new Promise(resolve => {
      const content = body === undefined ? undefined : JSON.stringify(body);
      const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
      let sent = false;
      const asking = request(
        {
          agent: this.agent,
          host: address,
          port,
          method,
          path,
          ...(name === undefined ? {} : { servername: name }),
          headers:
            content === undefined
              ? {}
              : { 'content-type': type, 'content-length': Buffer.byteLength(content) },
        },
        response => {
          const chunks: Buffer[] = [];
          response.on('data', (chunk: Buffer) => chunks.push(chunk));
          response.on('end', () => {
            clearTimeout(limit);
            resolve({ status: response.statusCode ?? 0, body: Buffer.concat(chunks).toString('utf8') });
          });
          response.on('error', refuse);
        },
      );
      const refuse = (problem: Error): void => {
        clearTimeout(limit);
        resolve({ error: problem.message, sent });
      };
      const limit = setTimeout(() => {
        asking.destroy(new Error(`no answer in ${this.timeoutMs} ms`));
      }, this.timeoutMs);
      asking.on('socket', socket => {
        // Before the handshake is done nothing of the request has left.
        if (asking.reusedSocket) sent = true;
        else socket.once('secureConnect', () => (sent = true));
      });
      asking.on('error', refuse);
      asking.end(content);
    });
  }

  close(): void {
    this.agent.destroy();
  }
}
