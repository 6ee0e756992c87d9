import { createHash, type Hash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { messageOf } from '../engine/failure';
import { list, object, parseObject, text } from '../engine/json';
import type { StreamAnswer } from '../hosts/stream-request';
import type { ImageReference } from '../inputs/images';
import type { OfferedImage, Endpoint } from './endpoint';
import { DIGEST, digestOf } from './manifest';
import { errorText, isSuccess, Refusal, refusal } from './refusal';

/** A part of an image: its configuration, or a layer. */
export interface Blob {
  /** "sha256:…" */
  readonly digest: string;
  readonly size: number;
}

/** The parts of an image, by its manifest, each once. Throws a Refusal if it cannot be copied. */
export function blobsOf(manifest: string): readonly Blob[] {
  const { config, layers } = parseObject(manifest) ?? {};
  const found = [config, ...list(layers)].map(one => {
    const { digest, size } = object(one);
    return { digest: text(digest), size: Number.isSafeInteger(size) ? Number(size) : -1 };
  });
  if (found.some(({ digest, size }) => !DIGEST.test(digest) || size < 0)) {
    throw refusal(
      'image',
      'has a manifest of schema 1, which cannot be copied',
      'Push it again, with docker.',
    );
  }
  return [...new Map(found.map(blob => [blob.digest, blob])).values()];
}

/** Streams a blob, and throws at the end if it does not match its digest. `hash` already contains the bytes before `from`. */
export async function* verified(
  { digest, size }: Blob,
  content: AsyncIterable<Buffer> | Iterable<Buffer>,
  { hash = createHash('sha256'), from = 0 }: { readonly hash?: Hash; readonly from?: number } = {},
): AsyncGenerator<Buffer> {
  let length = from;
  for await (const chunk of content) {
    length += chunk.length;
    if (length > size) break;
    hash.update(chunk);
    yield chunk;
  }
  if (length === size && `sha256:${hash.digest('hex')}` === digest) return;
  throw new DamagedPart({
    message: `is damaged at its source: the content of blob ${digest} does not match its digest`,
    fix: 'Push it there again, or copy it from another place.',
    whole: false,
  });
}

/** The content that was read does not match its digest. */
export class DamagedPart extends Refusal {}

/** A blob could not be read, even after all retries. */
class LostSource extends Refusal {}

/** For parts that are large, or that a registry stores slowly once it has them. */
const UPLOAD_MS = 10 * 60_000;
/** The delays before a lost connection is opened again; after any progress, they start again. */
const RETRY_DELAYS_MS = [500, 2000, 5000, 10_000, 20_000];

/** One repository of a registry, for copying images to and from it. Its errors are Refusals. */
export class Repository {
  constructor(
    private readonly endpoint: Endpoint,
    private readonly image: ImageReference,
  ) {}

  /** Reads a blob from an offset, and resumes after a lost connection. The content is not verified. */
  async *read({ digest, size }: Blob, from = 0): AsyncGenerator<Buffer> {
    let at = from;
    for (let failed = 0; at < size;) {
      const before = at;
      let reason: string;
      try {
        const headers = at === 0 ? {} : { range: `bytes=${at}-` };
        const answer = await this.#ask('GET', `blobs/${digest}`, { headers });
        if (answer.status !== 200 && answer.status !== 206)
          throw await refused(answer, 'to a part of it', { reads: true });
        // A registry without ranges sends all of it again.
        let skipped = answer.status === 206 ? 0 : at;
        for await (const chunk of answer.body as AsyncIterable<Buffer>) {
          const rest = chunk.subarray(Math.min(skipped, chunk.length));
          skipped -= chunk.length - rest.length;
          at += rest.length;
          if (rest.length > 0) yield rest;
        }
        reason = `the connection ended after ${at} of ${size} bytes`;
      } catch (error) {
        if (error instanceof Refusal && !error.problem.whole) throw error;
        reason = messageOf(error);
      }
      failed = at > before ? 1 : failed + 1;
      const wait = RETRY_DELAYS_MS[failed - 1];
      if (at < size && wait === undefined)
        throw new LostSource({ message: reason, fix: 'Run the same command again.', whole: true });
      if (at < size) await delay(wait);
    }
  }

  /** Uploads a blob unless the registry has it. `content` returns a new stream for each attempt. Returns whether anything was sent. */
  async store(blob: Blob, content: () => AsyncIterable<Buffer>): Promise<boolean> {
    let sends = false;
    await repeated(async () => {
      const there = await this.#ask('HEAD', `blobs/${blob.digest}`);
      there.body.resume();
      if (there.status === 200) return;
      sends = true;
      await this.#upload(blob, content());
    });
    return sends;
  }

  /** Uploads like docker (docker/distribution blobWriter): starts the upload, sends the content, then commits it with its digest. */
  async #upload({ digest, size }: Blob, content: AsyncIterable<Buffer>): Promise<void> {
    const upload = await this.#ask('POST', 'blobs/uploads/', { headers: { 'content-length': '0' } });
    const sent = await this.#ask('PATCH', await placeIn(upload, this.endpoint.base), {
      headers: { 'content-type': 'application/octet-stream', 'content-length': String(size) },
      content,
    });
    const place = new URL(await placeIn(sent, this.endpoint.base));
    place.searchParams.set('digest', digest);
    const done = await this.#ask('PUT', place.href, { headers: { 'content-length': '0' } });
    if (!isSuccess(done)) throw await refused(done, 'to a pushed layer');
    done.body.resume();
  }

  /** Gives an image its tag, once all its parts are there. */
  tag(image: Pick<OfferedImage, 'type' | 'text'>): Promise<void> {
    return repeated(() => this.#tag(image));
  }

  async #tag({ type, text: manifest }: Pick<OfferedImage, 'type' | 'text'>): Promise<void> {
    const length = String(Buffer.byteLength(manifest));
    const answer = await this.#ask('PUT', `manifests/${this.image.tag}`, {
      headers: { 'content-type': type, 'content-length': length },
      content: manifest,
    });
    if (!isSuccess(answer)) throw await refused(answer, 'to its manifest');
    answer.body.resume();
    const stored = answer.headers['docker-content-digest'];
    if (stored !== undefined && stored !== digestOf(manifest)) {
      throw refusal('image', `the registry has changed its manifest: its digest is ${stored} there`);
    }
  }

  #ask(
    method: 'GET' | 'HEAD' | 'POST' | 'PATCH' | 'PUT',
    to: string,
    asked: Pick<Parameters<Endpoint['transfer']>[2], 'headers' | 'content'> = {},
  ): Promise<StreamAnswer> {
    const path = to.includes('://') ? to : `/v2/${this.image.path}/${to}`;
    const timeoutMs = method === 'GET' || method === 'HEAD' ? 60_000 : UPLOAD_MS;
    return this.endpoint.transfer(this.image, path, { method, timeoutMs, ...asked });
  }
}

/** Repeats what a lost connection has interrupted, or a registry that restarts. */
async function repeated(act: () => Promise<void>): Promise<void> {
  for (const wait of [...RETRY_DELAYS_MS, undefined]) {
    try {
      await act();
      return;
    } catch (error) {
      const passes = error instanceof Refusal && (error.problem.whole || error.problem.passes === true);
      if (wait === undefined || !passes || error instanceof LostSource) throw error;
      await delay(wait);
    }
  }
}

/** Where an upload continues. Behind a proxy that ends TLS, registries name their address with another scheme. */
async function placeIn(answer: StreamAnswer, base: string): Promise<string> {
  const [location] = answer.headers['location']?.split('\n') ?? [];
  // The specification says 202, but ECR answers a layer with 201 (regclient#81), and Pulp with 204 (pulp_container#2199).
  if (!isSuccess(answer) || location === undefined) throw await refused(answer, 'to a push');
  answer.body.resume();
  const own = new URL(base);
  const place = new URL(location, own);
  if (place.hostname === own.hostname) [place.protocol, place.port] = [own.protocol, own.port];
  return place.href;
}

const MAY_PUSH =
  'Use a login that may push: DOCKER_REGISTRY_USER and DOCKER_REGISTRY_PASSWORD_FILE, in a variables file of its own if the hosts must not have it.';

async function refused(answer: StreamAnswer, to: string, { reads = false } = {}): Promise<Refusal> {
  const { status } = answer;
  let body = '';
  for await (const chunk of answer.body as AsyncIterable<Buffer>)
    if (body.length < 65_536) body += String(chunk);
  const message = `the registry answers ${status}${errorText({ body })} ${to}`;
  if (status === 401 || status === 403) return refusal('access', message, reads ? undefined : MAY_PUSH);
  if (status === 405)
    return refusal('registry', `${message}: it is read-only`, 'Push to the registry behind it.');
  if (status === 413) {
    const fix = 'Raise the limit of the proxy in front of the registry (nginx: client_max_body_size 0).';
    return refusal('image', `${message}: a layer is too large for it`, fix);
  }
  const fix = "Run the same command again; if that does not help, see the registry's log.";
  // Behind a load balancer, another instance may not know of the upload.
  const passes = status >= 500 || body.includes('BLOB_UPLOAD_UNKNOWN');
  return new Refusal({ message, fix, whole: false, passes });
}
