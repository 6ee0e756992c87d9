import type { EventEmitter } from 'node:events';
import { createReadStream } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { EXIT } from '../../../engine/exit-codes';
import { list, object, parseObject, text } from '../../../engine/json';
import { BUNDLE } from '../../../hosts/paths';
import { IMAGE_NAME_ANNOTATION, blobPath } from '../images/archive-writer';
import type { ProcessContext } from '../../../run/process-context';

/** The socket that systemd passes to a service (sd_listen_fds). */
const SOCKET = 3;
const IDLE_MS = 5 * 60_000;

/** Serves the images of this host's bundle. systemd starts it at the first request; it exits when there are no more. */
export async function serve({ signal }: ProcessContext): Promise<number> {
  const server = imageServer(BUNDLE);
  await untilIdle(server.listen({ fd: SOCKET }), signal);
  server.close();
  return EXIT.done;
}

/** Resolves once a server has had no open request for that long, or at the signal. */
export function untilIdle(server: EventEmitter, signal: AbortSignal, idleMs = IDLE_MS): Promise<void> {
  return new Promise(resolve => {
    let idle = setTimeout(resolve, idleMs);
    let open = 0;
    server.on('request', (_request, response: EventEmitter) => {
      open += 1;
      clearTimeout(idle);
      response.on('close', () => {
        open -= 1;
        if (open === 0) idle = setTimeout(resolve, idleMs);
      });
    });
    signal.addEventListener('abort', () => {
      clearTimeout(idle);
      resolve();
    });
  });
}

/** A registry that only reads (docker's registry API, version 2), over an unpacked archive of images. */
export function imageServer(folder: string): Server {
  return createServer((request, response) => {
    answer(folder, request, response).catch((error: unknown) => {
      console.error(error);
      response.destroy();
    });
  });
}

async function answer(folder: string, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const { method = '', url = '', headers } = request;
  response.setHeader('docker-distribution-api-version', 'registry/2.0');
  if (method !== 'GET' && method !== 'HEAD') {
    refuse(response, 405, 'UNSUPPORTED');
    return;
  }
  if (url === '/v2/') {
    response.end('{}');
    return;
  }
  const [, name = '', kind = '', reference = ''] =
    /^\/v2\/(.+)\/(manifests|blobs)\/([\w.:-]+)$/.exec(url) ?? [];
  const found: Found | undefined =
    kind === 'manifests' ? await manifestOf(folder, name, reference) : { digest: reference };
  const isStored = /^sha256:[0-9a-f]{64}$/.test(found?.digest ?? '');
  const path = join(folder, blobPath(found ?? { digest: '' }));
  const size = isStored ? (await stat(path).catch(() => undefined))?.size : undefined;
  if (found === undefined || size === undefined) {
    refuse(response, 404, kind === 'manifests' ? 'MANIFEST_UNKNOWN' : 'BLOB_UNKNOWN');
    return;
  }
  // docker continues a layer whose connection was lost.
  const from = Math.min(Number(/^bytes=(\d+)-$/.exec(headers.range ?? '')?.[1] ?? 0), size);
  response.writeHead(from === 0 ? 200 : 206, {
    'content-type': found.type ?? 'application/octet-stream',
    'content-length': size - from,
    'docker-content-digest': found.digest,
    ...(from === 0 ? {} : { 'content-range': `bytes ${from}-${size - 1}/${size}` }),
  });
  if (method === 'HEAD' || from === size) response.end();
  else pipeline(createReadStream(path, { start: from }), response, () => undefined);
}

interface Found {
  readonly digest: string;
  readonly type?: string;
}

/** An image by its digest, or by its name without the registry. */
async function manifestOf(folder: string, name: string, reference: string): Promise<Found | undefined> {
  const { manifests } = parseObject(await readFile(join(folder, 'index.json'), 'utf8')) ?? {};
  const one = list(manifests)
    .map(object)
    .find(
      ({ digest, annotations }) =>
        digest === reference ||
        text(object(annotations)[IMAGE_NAME_ANNOTATION]).replace(/^[^/]*\//, '') === `${name}:${reference}`,
    );
  return one && { digest: text(one['digest']), type: text(one['mediaType']) };
}

function refuse(response: ServerResponse, status: number, code: string): void {
  response.writeHead(status, { 'content-type': 'application/json' });
  response.end(JSON.stringify({ errors: [{ code, message: code.toLowerCase().replace('_', ' ') }] }));
}
