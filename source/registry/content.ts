import { createHash, type Hash } from 'node:crypto';
import { messageOf } from '../engine/failure';
import { list, object, parseObject, text } from '../engine/json';
import type { StreamAnswer } from '../hosts/stream-request';
import type { ImageReference } from '../inputs/images';
import type { OfferedImage, Endpoint, TransferRequest } from './endpoint';
import { DIGEST, digestOf } from './manifest';
import { isSuccess, Refusal, refusal } from './refusal';
import { refusedTransfer } from './refused-transfer';
import { Retries, Setback } from './retries';
import { discard, keepEncrypted, locationOf, type Followed } from './transport';

/** A part of an image: its configuration, or a layer. */
export interface Blob {
  /** "sha256:…" */
  readonly digest: string;
  readonly size: number;
}

/** The parts of an image, by its manifest, each once; undefined if it is not a manifest of schema 2. */
export function blobsIn(manifest: string): readonly Blob[] | undefined {
  const { config, layers } = parseObject(manifest) ?? {};
  const found = [config, ...list(layers)].map(one => {
    const { digest, size } = object(one);
    return { digest: text(digest), size: Number.isSafeInteger(size) ? Number(size) : -1 };
  });
  if (found.some(({ digest, size }) => !DIGEST.test(digest) || size < 0)) return undefined;
  return [...new Map(found.map(blob => [blob.digest, blob])).values()];
}

/** The parts of a registry's image. Throws a Refusal if it cannot be copied. */
export function blobsOf(manifest: string): readonly Blob[] {
  const blobs = blobsIn(manifest);
  if (blobs !== undefined) return blobs;
  throw refusal('image', 'has a manifest of schema 1, which cannot be copied', 'Push it again, with docker.');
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

/** The longest silence of a registry. It may store a large part slowly once it has it. */
const SILENCE_MS = 60_000;
const STORING_MS = 10 * 60_000;

const EMPTY = { 'content-length': '0' };
const AGAIN = 'Run the same command again.';

type Answered = Followed<StreamAnswer>;

/** One repository of a registry, for copying images to and from it. Its errors are Refusals. */
export class Repository {
  constructor(
    private readonly endpoint: Endpoint,
    private readonly image: ImageReference,
  ) {}

  /** Reads a blob from an offset, and resumes after a failure. The content is not verified. */
  async *read(blob: Blob, from = 0): AsyncGenerator<Buffer> {
    let retries = this.#retries();
    for (let at = from; at < blob.size;) {
      const before = at;
      try {
        for await (const chunk of this.#download(blob, at)) {
          at += chunk.length;
          yield chunk;
        }
        if (at < blob.size) throw new Error(`the connection ended after ${at} of ${blob.size} bytes`);
      } catch (error) {
        if (at >= blob.size) return;
        if (at > before) retries = this.#retries();
        const lost = { message: `its download breaks off: ${messageOf(error)}`, fix: AGAIN, whole: true };
        await retries.after(error instanceof Refusal ? error : new Setback(lost));
      }
    }
  }

  async *#download({ digest }: Blob, from: number): AsyncGenerator<Buffer> {
    const headers = from === 0 ? {} : { range: `bytes=${from}-` };
    const found = await this.#ask(`blobs/${digest}`, { method: 'GET', headers });
    const { status, body } = found.answer;
    if (status !== 200 && status !== 206) throw await this.#refused(found, 'to a part of it', false);
    // A registry without ranges sends all of it again.
    let skipped = status === 206 ? 0 : from;
    for await (const chunk of body as AsyncIterable<Buffer>) {
      const rest = chunk.subarray(Math.min(skipped, chunk.length));
      skipped -= chunk.length - rest.length;
      if (rest.length > 0) yield rest;
    }
  }

  /** Uploads a blob unless the registry has it. `content` returns a new stream for each attempt. Returns whether anything was sent. */
  async store(blob: Blob, content: () => AsyncIterable<Buffer>): Promise<boolean> {
    let sends = false;
    await this.#retries().run(async () => {
      const there = await this.#ask(`blobs/${blob.digest}`, { method: 'HEAD' });
      if (there.answer.status === 429) throw await this.#refused(there, 'to a push');
      discard(there.answer);
      if (there.answer.status === 200) return;
      sends = true;
      await this.#upload(blob, content);
    });
    return sends;
  }

  /**
   * Uploads like docker (docker/distribution blobWriter): starts the upload, sends the content, then commits it with its digest.
   * After a failure, the registry may have a part of the content, so all three are repeated.
   */
  async #upload({ digest, size }: Blob, content: () => AsyncIterable<Buffer>): Promise<void> {
    const upload = await this.#ask('blobs/uploads/', { method: 'POST', headers: EMPTY });
    const sent = await this.#ask((await this.#placeIn(upload)).href, {
      method: 'PATCH',
      headers: { 'content-type': 'application/octet-stream', 'content-length': String(size) },
      content,
      timeoutMs: STORING_MS,
    }).catch(cutOff);
    const place = await this.#placeIn(sent);
    place.searchParams.set('digest', digest);
    const done = await this.#ask(place.href, { method: 'PUT', headers: EMPTY, timeoutMs: STORING_MS });
    if (!isSuccess(done.answer)) throw await this.#refused(done, 'to a pushed layer');
    done.answer.body.resume();
  }

  /** Where an upload continues. Behind a proxy, registries name their own address with another scheme or port than the one that has answered. */
  async #placeIn(found: Answered): Promise<URL> {
    const { answer, url } = found;
    const place = locationOf(answer, url);
    // The specification says 202, but ECR answers a layer with 201 (regclient#81), and Pulp with 204 (pulp_container#2199).
    if (!isSuccess(answer) || place === undefined) throw await this.#refused(found, 'to a push');
    answer.body.resume();
    if (place.hostname === url.hostname) [place.protocol, place.port] = [url.protocol, url.port];
    keepEncrypted(url, place);
    return place;
  }

  /** Gives an image its tag, once all its parts are there. */
  tag(image: Pick<OfferedImage, 'type' | 'text'>): Promise<void> {
    return this.#retries().run(() => this.#tag(image));
  }

  async #tag({ type, text: manifest }: Pick<OfferedImage, 'type' | 'text'>): Promise<void> {
    const found = await this.#ask(`manifests/${this.image.tag}`, {
      method: 'PUT',
      headers: { 'content-type': type, 'content-length': String(Buffer.byteLength(manifest)) },
      content: () => manifest,
      timeoutMs: STORING_MS,
    });
    const { answer } = found;
    if (!isSuccess(answer)) throw await this.#refused(found, 'to its manifest');
    answer.body.resume();
    const stored = answer.headers['docker-content-digest'];
    if (stored !== undefined && stored !== digestOf(manifest)) {
      throw refusal('image', `the registry has changed its manifest: its digest is ${stored} there`);
    }
  }

  #ask(to: string, asked: TransferRequest): Promise<Answered> {
    const path = to.includes('://') ? to : `/v2/${this.image.path}/${to}`;
    return this.endpoint.transfer(this.image, path, { timeoutMs: SILENCE_MS, ...asked });
  }

  #retries(): Retries {
    return new Retries(this.endpoint.retries);
  }

  async #refused({ answer, url }: Answered, to: string, pushes = true): Promise<Refusal> {
    const own = [new URL(this.endpoint.base), (await this.endpoint.ping()).url];
    const other = own.some(({ hostname }) => hostname === url.hostname) ? undefined : url.host;
    return refusedTransfer(answer, { to, repository: this.image.path, other, pushes });
  }
}

/** The registry has just answered, so its address is right if only the content does not get through. */
function cutOff(error: unknown): never {
  const cause = error instanceof Setback && /ECONNRESET|EPIPE|socket hang up/.exec(error.message)?.[0];
  if (typeof cause !== 'string') throw error;
  throw new Setback({
    message: `the connection is closed during the upload of a layer (${cause})`,
    fix: 'Raise the limits of size and time in the proxy or firewall in front of the registry (nginx: client_max_body_size 0).',
    whole: true,
  });
}
