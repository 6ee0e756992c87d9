import { createHash, type Hash } from 'node:crypto';
import { constants } from 'node:fs';
import { lstat, open, rename, stat, type FileHandle } from 'node:fs/promises';
import { dirname } from 'node:path';
import { Failure } from '../../../engine/failure';
import { sha256 } from '../../../engine/digest';
import { list, object, parseObject, text } from '../../../engine/json';
import { syncDirectory } from '../../../engine/sync';
import { TAR_BLOCK, tarHeader } from '../../../hosts/tar';
import { DamagedPart, verified, type Blob } from '../../../registry/content';
import { digestOf } from '../../../registry/manifest';
import type { Readable, Source } from './copy';
import { refuseForeign } from './own-files';

/** Reads a blob, starting at the byte offset `from`. */
type Read = (from: number) => AsyncIterable<Buffer> | Iterable<Buffer>;

/**
 * Writes a tar archive, always with the same bytes for the same files. It continues what an interrupted run has written:
 * the beginning that has the right content stays. Until it is complete, its name ends in .partial.
 */
export class ArchiveWriter {
  #at = 0;
  /** The digest of each file. */
  readonly #files = new Map<string, string>();

  private constructor(
    private readonly path: string,
    private readonly file: FileHandle,
  ) {}

  static async open(path: string): Promise<ArchiveWriter> {
    const partial = `${path}.partial`;
    for (const one of [path, partial]) await refuseForeign(one, await lstat(one).catch(() => undefined));
    if ((await sizeOf(partial)) !== undefined) await refuseOther(partial, true);
    else if ((await sizeOf(path)) !== undefined) {
      await refuseOther(path, false);
      await rename(path, partial);
    }
    const file = await open(partial, constants.O_RDWR | constants.O_CREAT, 0o644);
    // Another user may have created it just now.
    await refuseForeign(partial, await file.stat());
    return new ArchiveWriter(path, file);
  }

  /** Adds a blob, unless the archive already has it. */
  async part(blob: Blob, read: Read, passed: (bytes: number) => void): Promise<void> {
    await this.#add(blobPath(blob), blob, read, { passed });
  }

  /** Adds a file of this machine. */
  async copy(place: string, path: string, mode = 0o644): Promise<void> {
    const file = await open(path);
    try {
      const { size } = await file.stat();
      const digest = await digestOfPart(file, 0, size);
      await this.#add(place, { digest, size }, from => bytesOf(file, from, size - from), { mode });
    } finally {
      await file.close();
    }
  }

  async content(place: string, content: string | Buffer): Promise<void> {
    const bytes = Buffer.from(content);
    const digest = `sha256:${sha256(bytes)}`;
    await this.#add(place, { digest, size: bytes.length }, from => [bytes.subarray(from)]);
  }

  /** What `sha256sum --check` reads: all files so far. */
  sums(): string {
    return [...this.#files].map(([place, digest]) => `${digest.replace('sha256:', '')}  ${place}\n`).join('');
  }

  /** Completes the archive, and gives it its name. Returns its size. */
  async finish(): Promise<number> {
    const size = this.#at + 2 * TAR_BLOCK;
    await this.file.truncate(this.#at);
    await this.file.truncate(size);
    await this.file.sync();
    await rename(`${this.path}.partial`, this.path);
    await syncDirectory(dirname(this.path));
    return size;
  }

  close(): Promise<void> {
    return this.file.close();
  }

  async #add(
    place: string,
    blob: Blob,
    read: Read,
    { mode = 0o644, passed = () => undefined }: { mode?: number; passed?: (bytes: number) => void } = {},
  ): Promise<void> {
    if (this.#files.has(place)) {
      passed(blob.size);
      return;
    }
    this.#files.set(place, blob.digest);
    const header = tarHeader({ name: place, size: blob.size, mode, seconds: 0 });
    const there = Buffer.alloc(TAR_BLOCK);
    await this.file.read(there, 0, TAR_BLOCK, this.#at);
    const begin = this.#at + TAR_BLOCK;
    if (!there.equals(header)) {
      await this.file.truncate(this.#at);
      await this.#write(header, this.#at);
    }
    const hash = createHash('sha256');
    let from = 0;
    for await (const chunk of bytesOf(this.file, begin, blob.size)) {
      hash.update(chunk);
      from += chunk.length;
      passed(chunk.length);
    }
    const isComplete = from === blob.size && `sha256:${hash.copy().digest('hex')}` === blob.digest;
    if (!isComplete) await this.#fill(begin, blob, read, { hash, from, passed });
    const end = begin + blob.size;
    this.#at = Math.ceil(end / TAR_BLOCK) * TAR_BLOCK;
    if (this.#at > end) await this.#write(Buffer.alloc(this.#at - end), end);
  }

  /** A disk that is almost full takes a part of the bytes without an error. */
  async #write(bytes: Buffer, at: number): Promise<void> {
    for (let done = 0; done < bytes.length;)
      done += (await this.file.write(bytes, done, bytes.length - done, at + done)).bytesWritten;
  }

  async #fill(
    begin: number,
    blob: Blob,
    read: Read,
    done: { readonly hash: Hash; readonly from: number; readonly passed: (bytes: number) => void },
  ): Promise<void> {
    const isPart = done.from > 0 && done.from < blob.size;
    const before = isPart ? done : { ...done, hash: createHash('sha256'), from: 0 };
    let at = begin + before.from;
    try {
      for await (const chunk of verified(blob, read(before.from), before)) {
        await this.#write(chunk, at);
        at += chunk.length;
        done.passed(chunk.length);
      }
    } catch (error) {
      // After a power cut, what was written last may be lost, though its length is there.
      if (!(error instanceof DamagedPart) || !isPart) throw error;
      await this.file.truncate(begin);
      await this.#fill(begin, blob, read, { ...done, hash: createHash('sha256'), from: 0 });
    }
  }
}

/** A file's bytes, in pieces; fewer if it ends before. */
export async function* bytesOf(file: FileHandle, begin: number, size: number): AsyncGenerator<Buffer> {
  for (let at = 0; at < size;) {
    const piece = Buffer.allocUnsafe(Math.min(1024 * 1024, size - at));
    const { bytesRead } = await file.read(piece, 0, piece.length, begin + at);
    if (bytesRead === 0) return;
    at += bytesRead;
    yield piece.subarray(0, bytesRead);
  }
}

/** "sha256:…" of a part of a file. */
export async function digestOfPart(file: FileHandle, begin: number, size: number): Promise<string> {
  const hash = createHash('sha256');
  for await (const piece of bytesOf(file, begin, size)) hash.update(piece);
  return `sha256:${hash.digest('hex')}`;
}

async function sizeOf(path: string): Promise<number | undefined> {
  return stat(path).then(
    ({ size }) => size,
    () => undefined,
  );
}

/** Only an archive of images is replaced. After a power cut, an unfinished one may be empty or begin with zeros. */
async function refuseOther(path: string, isUnfinished: boolean): Promise<void> {
  const file = await open(path);
  const begin = Buffer.alloc(13);
  await file.read(begin, 0, begin.length, 0).finally(() => file.close());
  if (begin.toString('latin1') === 'blobs/sha256/') return;
  if (isUnfinished && begin.every(byte => byte === 0)) return;
  throw new Failure({
    code: 'not-an-archive',
    message: `${path} exists, and is not an archive of images.`,
    hint: 'Name another file, or remove this one.',
  });
}

/** The annotation with the part of the cluster that an image runs. */
export const ROLE = 'kube-el7-install.role';
/** containerd imports the image under this name. */
export const IMAGE_NAME_ANNOTATION = 'io.containerd.image.name';

/** The path of a blob in an archive of images (OCI image layout). */
export function blobPath({ digest }: { readonly digest: string }): string {
  return `blobs/${digest.replace(':', '/')}`;
}

export function manifestPath({ text: manifest }: Pick<Readable, 'text'>): string {
  return blobPath({ digest: digestOf(manifest) });
}

/** index.json, where an OCI image layout begins. */
export function indexOf(sources: readonly Source[]): string {
  const manifests = sources.map(({ role, image, content }) => ({
    mediaType: content.type,
    digest: digestOf(content.text),
    size: Buffer.byteLength(content.text),
    annotations: {
      [ROLE]: role,
      [IMAGE_NAME_ANNOTATION]: image,
      'org.opencontainers.image.ref.name': image.replace(/^.*:/, ''),
    },
  }));
  return JSON.stringify({ schemaVersion: 2, manifests });
}

/** manifest.json, which `docker load` reads, so that a host can get the images without any registry. */
export function dockerIndexOf(sources: readonly Source[]): string {
  return JSON.stringify(
    sources.map(({ image, content }) => {
      const { config, layers } = parseObject(content.text) ?? {};
      const place = (part: unknown): string => blobPath({ digest: text(object(part)['digest']) });
      return { Config: place(config), RepoTags: [image], Layers: list(layers).map(place) };
    }),
  );
}
