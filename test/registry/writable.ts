import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { digestOf, list, TYPES, type Stored } from './stored';

/** An image whose layer content depends on its name. */
export function layered(name: string, sizes: readonly number[] = [70_000, 5000]) {
  const configuration = Buffer.from(JSON.stringify({ architecture: 'amd64', os: 'linux', name }));
  const layers = sizes.map((size, at) => Buffer.alloc(size, `${name} ${at} `));
  const described = (body: Buffer, mediaType: string) => ({
    mediaType,
    size: body.length,
    digest: digestIn(body),
  });
  const manifest: Stored = {
    type: TYPES.image,
    body: JSON.stringify({
      ...{ schemaVersion: 2, mediaType: TYPES.image },
      config: described(configuration, 'application/vnd.docker.container.image.v1+json'),
      layers: layers.map(layer => described(layer, 'application/vnd.docker.image.rootfs.diff.tar.gzip')),
    }),
  };
  return { manifest, blobs: [configuration, ...layers] };
}

/** All that is stored here is ASCII. */
function digestIn(body: Buffer): string {
  return digestOf(body.toString('latin1'));
}

/** An in-process registry that accepts pushes. If it has a login, a push needs a token with push scope. */
export class WritableRegistry {
  readonly blobs = new Map<string, Buffer>();
  /** By "kube/etcd:3.4.13-0", and by digest. */
  readonly manifests = new Map<string, Stored>();
  /** "GET /v2/kube/etcd/blobs/sha256:… bytes=0-", in order. */
  readonly seen: string[] = [];
  /** Truncates layer responses after `after` bytes, `times` times. */
  cut = { after: 0, times: 0 };
  /** Failures to inject into the next uploads, at their start, middle or end. */
  readonly mishaps: { readonly at: string; readonly answers: number | 'nothing' }[] = [];
  /** The status for a layer's content: ECR has 201, Pulp 204. */
  patched = 202;
  /** Sees each request first; true if it has answered. */
  intercept: (request: IncomingMessage, response: ServerResponse) => unknown = () => false;
  readonly #uploads = new Map<string, Buffer>();
  readonly #server = createServer((request, response) => {
    void this.#answer(request, response);
  });

  constructor(private readonly login?: string) {}

  async start(): Promise<this> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
    return this;
  }

  get address(): string {
    return `127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.#server.close();
  }

  /** Puts an image there, in a list for several platforms. */
  put(name: string, { manifest, blobs } = layered(name)): void {
    const [index] = list(['linux/arm64', 'linux/amd64'], { of: manifest });
    this.manifests.set(name, index).set(digestOf(manifest.body), manifest);
    for (const blob of blobs) this.blobs.set(digestIn(blob), blob);
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { method = '', headers } = request;
    const url = new URL(request.url ?? '/', `http://${this.address}`);
    this.seen.push([method, url.pathname, headers.range ?? ''].join(' ').trim());
    if (this.intercept(request, response)) return;
    const chunks: Buffer[] = [];
    const [mishap] = this.mishaps;
    if (mishap?.at === method) {
      this.mishaps.shift();
      if (mishap.answers === 'nothing') request.socket.destroy();
      else response.writeHead(mishap.answers, { 'content-length': '0' }).end();
      return;
    }
    try {
      for await (const chunk of request) chunks.push(chunk as Buffer);
    } catch {
      return;
    }
    const body = Buffer.concat(chunks);
    const answer = (
      status: number,
      more: Record<string, string> = {},
      content: string | Buffer = '',
    ): void => {
      response.writeHead(status, { 'content-length': String(Buffer.byteLength(content)), ...more });
      response.end(method === 'HEAD' ? '' : content);
    };
    if (url.pathname === '/token') {
      const given = Buffer.from((headers.authorization ?? '').slice(6), 'base64').toString();
      answer(given === this.login ? 200 : 401, {}, JSON.stringify({ token: url.searchParams.get('scope') }));
      return;
    }
    const [, repository = '', kind = '', what = ''] =
      /^\/v2\/(.+)\/(manifests|blobs\/uploads|blobs)\/(.*)$/.exec(url.pathname) ?? [];
    const needed = `Bearer repository:${repository}:pull${/GET|HEAD/.test(method) ? '' : ',push'}`;
    if (this.login !== undefined && headers.authorization?.startsWith(needed) !== true) {
      answer(401, { 'www-authenticate': `Bearer realm="http://${this.address}/token",service="test"` });
    } else if (url.pathname === '/v2/') answer(200, {}, '{}');
    else if (kind === 'blobs/uploads') this.#upload({ method, what, body, url }, answer);
    else if (kind === 'manifests' && method === 'PUT') {
      const stored = { type: headers['content-type'] ?? '', body: body.toString() };
      this.manifests.set(`${repository}:${what}`, stored).set(digestOf(stored.body), stored);
      answer(201, { 'docker-content-digest': digestOf(stored.body) });
    } else if (kind === 'manifests') {
      const found = this.manifests.get(`${repository}:${what}`) ?? this.manifests.get(what);
      if (found === undefined) answer(404, {}, '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}');
      else
        answer(
          200,
          { 'content-type': found.type, 'docker-content-digest': digestOf(found.body) },
          found.body,
        );
    } else this.#blob(this.blobs.get(what), headers.range, answer, response);
  }

  #upload(
    { method, what, body, url }: { method: string; what: string; body: Buffer; url: URL },
    answer: (status: number, more?: Record<string, string>) => void,
  ): void {
    const id = what === '' ? String(this.#uploads.size) : what;
    const location = `${url.pathname.replace(/[^/]*$/, '')}${id}?state=a%2Fb`;
    if (method !== 'PUT') {
      this.#uploads.set(id, body);
      answer(method === 'PATCH' ? this.patched : 202, { location });
      return;
    }
    const content = this.#uploads.get(id) ?? body;
    const isRight =
      digestIn(content) === url.searchParams.get('digest') && url.searchParams.get('state') === 'a/b';
    if (isRight) this.blobs.set(digestIn(content), content);
    answer(isRight ? 201 : 400);
  }

  #blob(
    found: Buffer | undefined,
    range: string | undefined,
    answer: (status: number, more?: Record<string, string>, content?: Buffer) => void,
    response: ServerResponse,
  ): void {
    const from = Number(/^bytes=(\d+)-$/.exec(range ?? '')?.[1] ?? 0);
    const content = found?.subarray(from);
    if (content === undefined) answer(404);
    else if (response.req.method === 'GET' && this.cut.times > 0 && content.length > this.cut.after) {
      this.cut.times -= 1;
      response.writeHead(206, { 'content-length': String(content.length) });
      response.write(content.subarray(0, this.cut.after), () => response.destroy());
    } else answer(range === undefined ? 200 : 206, {}, content);
  }
}
