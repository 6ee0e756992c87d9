import { open, stat, type FileHandle } from 'node:fs/promises';
import { Failure } from '../../../engine/failure';
import { list, object, parseObject, text } from '../../../engine/json';
import { refuseLater } from '../../../engine/stored-formats';
import { checksumOf, TAR_BLOCK } from '../../../hosts/tar';
import { blobsOf } from '../../../registry/content';
import { digestOf } from '../../../registry/manifest';
import { bytesOf, digestOfPart, IMAGE_NAME_ANNOTATION, blobPath, ROLE } from './archive-writer';
import type { Readable } from './copy';

interface ArchivedImage extends Readable {
  readonly role: string;
  /** The name under which it was saved. */
  readonly name: string;
}

export interface Archive {
  readonly images: readonly ArchivedImage[];
  /** The names of all files; one that is there twice is also listed with another name. */
  readonly files: readonly string[];
  read(place: string, encoding?: BufferEncoding): Promise<string>;
  /** "sha256:…" of a file; undefined if there is none. */
  digest(place: string): Promise<string | undefined>;
  close(): Promise<void>;
}

interface TarSpan {
  readonly begin: number;
  readonly size: number;
}

/** Opens an archive of `images save`. Its images are read from it piece by piece. */
export async function openArchive(path: string): Promise<Archive> {
  const kind = await stat(path);
  if (kind.isDirectory() || kind.isFIFO()) {
    const hint = 'Name the file that `images save` or `bundle create` has written.';
    throw new Failure({ code: 'not-an-archive', message: `${path} is not a regular file.`, hint });
  }
  const file = await open(path);
  try {
    await refuseCompressed(file, path);
    const places = await placesIn(file);
    const read = async (place: string, encoding: BufferEncoding = 'utf8'): Promise<string> => {
      const found = places.get(place);
      if (found === undefined) throw damaged(path, `${place} is missing`);
      const pieces: Buffer[] = [];
      for await (const piece of bytesOf(file, found.begin, found.size)) pieces.push(piece);
      return Buffer.concat(pieces).toString(encoding);
    };
    if (places.has('FORMAT')) refuseLater('archive', path, await read('FORMAT'));
    const { manifests } = parseObject(await read('index.json')) ?? {};
    const images: ArchivedImage[] = [];
    for (const one of list(manifests).map(object)) {
      const annotations = object(one['annotations']);
      const digest = text(one['digest']);
      const manifest = await read(blobPath({ digest }));
      if (digestOf(manifest) !== digest) throw damaged(path, `${digest} does not match its content`);
      if (text(annotations[ROLE]) === '') throw damaged(path, 'it was written by another program');
      const lacking = blobsOf(manifest).find(blob => places.get(blobPath(blob))?.size !== blob.size);
      if (lacking !== undefined) throw damaged(path, `${lacking.digest} is missing`);
      images.push({
        role: text(annotations[ROLE]),
        name: text(annotations[IMAGE_NAME_ANNOTATION]),
        type: text(one['mediaType']),
        text: manifest,
        read: (blob, from = 0) => {
          const { begin = 0, size = 0 } = places.get(blobPath(blob)) ?? {};
          return bytesOf(file, begin + from, size - from);
        },
      });
    }
    const digest = async (place: string): Promise<string | undefined> => {
      const found = places.get(place);
      return found && digestOfPart(file, found.begin, found.size);
    };
    return { images, files: [...places.keys()], read, digest, close: () => file.close() };
  } catch (error) {
    await file.close();
    throw error;
  }
}

/** The first bytes of compressed files (RFC 1952; the .xz file format). */
const COMPRESSED = { gzip: '1f8b', xz: 'fd377a585a00' };

/** An archive may have been compressed for its transport. It is whole, so another copy would not help. */
async function refuseCompressed(file: FileHandle, path: string): Promise<void> {
  const { buffer } = await file.read(Buffer.alloc(6), 0, 6, 0);
  const [program] =
    Object.entries(COMPRESSED).find(([, sign]) => buffer.toString('hex').startsWith(sign)) ?? [];
  if (program === undefined) return;
  throw new Failure({
    code: 'not-an-archive',
    message: `${path} is compressed with ${program}.`,
    hint: `If \`images save\` or \`bundle create\` has written it, decompress it first: ${program} -dc ${path} >NEW`,
  });
}

/**
 * Where each file of a tar archive begins, by its name. A signature covers these files only, so whatever `tar` could
 * unpack differently is listed under a name that no list of digests has.
 */
async function placesIn(file: FileHandle): Promise<ReadonlyMap<string, TarSpan>> {
  const places = new Map<string, TarSpan>();
  const header = Buffer.alloc(TAR_BLOCK);
  for (let at = 0; ;) {
    const { bytesRead } = await file.read(header, 0, TAR_BLOCK, at);
    if (bytesRead < TAR_BLOCK || header.every(byte => byte === 0)) return places;
    const size = octalAt(header, 124, 136);
    const begin = at + TAR_BLOCK;
    // tar continues after such a header.
    if (size === undefined || octalAt(header, 148, 156) !== checksumOf(header))
      return places.set(`(unreadable data at byte ${at})`, { begin, size: 0 });
    // Other formats have no directory at this offset.
    const folder = textAt(header, 257, 263) === 'ustar' ? textAt(header, 345, 500) : '';
    const name = `${folder === '' ? '' : `${folder}/`}${textAt(header, 0, 100)}`.replace(/^\.\//, '');
    const isFile = ['0', ''].includes(textAt(header, 156, 157));
    places.set(places.has(name) ? `${name} (again)` : isFile ? name : `${name} (not a file)`, {
      begin,
      size,
    });
    at = begin + Math.ceil(size / TAR_BLOCK) * TAR_BLOCK;
  }
}

/** Undefined for the other encodings of GNU tar, such as base 256. */
function octalAt(header: Buffer, from: number, to: number): number | undefined {
  const [, digits] = /^ *([0-7]+)[ \0]*$/.exec(header.toString('latin1', from, to)) ?? [];
  return digits === undefined ? undefined : Number.parseInt(digits, 8);
}

function textAt(header: Buffer, from: number, to: number): string {
  return header.toString('latin1', from, to).replace(/\0.*$/s, '');
}

function damaged(path: string, reason: string): Failure {
  return new Failure({
    code: 'not-an-archive',
    message: `${path} is not a complete archive: ${reason}.`,
    hint: 'Copy it here again and compare its sha256sum, or write it again.',
  });
}
