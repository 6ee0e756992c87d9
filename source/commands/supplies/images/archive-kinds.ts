import { Failure } from '../../../engine/failure';
import { inlineShell } from '../../../engine/shell';

const OURS = '`images save` or `bundle create`';
const NAME_OURS = `Name the file that ${OURS} has written.`;

function refused(message: string, hint: string): Failure {
  return new Failure({ code: 'not-an-archive', message, hint });
}

/** Only for a file that is cut or changed: another copy of an intact file does not help. */
export function incomplete(path: string, reason: string): Failure {
  return refused(
    `${path} is not a complete archive: ${reason}.`,
    'Copy it here again and compare its sha256sum, or write it again.',
  );
}

export function notAFile(path: string): Failure {
  return refused(`${path} is not a regular file.`, NAME_OURS);
}

/** The first bytes of compressed files, by the program that decompresses them with -dc. */
const COMPRESSED = { gzip: '1f8b', xz: 'fd377a585a00', bzip2: '425a68', zstd: '28b52ffd', lz4: '04224d18' };

const EXTRACT = `If it contains the file that ${OURS} has written, extract that first:`;

/** Other formats, by the bytes at an offset. */
const FORMATS: readonly { at: number; bytes: string; what: string; hint: (path: string) => string }[] = [
  {
    at: 0,
    bytes: '504b0304',
    what: 'a zip archive',
    hint: path => `${EXTRACT} ${inlineShell`unzip ${path}`}`,
  },
  {
    at: 0,
    bytes: '377abcaf271c',
    what: 'a 7z archive',
    hint: path => `${EXTRACT} ${inlineShell`7za x ${path}`}`,
  },
  { at: 0, bytes: 'edabeedb', what: 'an RPM package', hint: () => NAME_OURS },
  { at: 16, bytes: 'edda0ced', what: 'a database such as a snapshot of etcd', hint: () => NAME_OURS },
  { at: 0x8001, bytes: '4344303031', what: 'an ISO image', hint: () => `Mount it. ${NAME_OURS}` },
];

/** How much of a file `notTar` needs. */
export const HEAD_BYTES = 0x8006;

/** Names a file that does not begin with a tar header. */
export function notTar(path: string, head: Buffer): Failure {
  const has = (bytes: string, at = 0): boolean => head.toString('hex', at, at + bytes.length / 2) === bytes;
  const [program] = Object.entries(COMPRESSED).find(([, bytes]) => has(bytes)) ?? [];
  if (program !== undefined) {
    const hint = `If ${OURS} has written it, decompress it first: ${inlineShell`${program} -dc ${path} >NEW`}`;
    return refused(`${path} is compressed with ${program}.`, hint);
  }
  const format = FORMATS.find(({ bytes, at }) => has(bytes, at));
  if (format !== undefined) return refused(`${path} is ${format.what}.`, format.hint(path));
  if (head.every(byte => byte === 0))
    return incomplete(path, head.length === 0 ? 'it is empty' : 'it begins with zeros');
  // Our archives begin with the name of a blob.
  if (head.toString('latin1', 0, 6) === 'blobs/')
    return incomplete(path, 'its first header is cut or damaged');
  const isPage = /^\s*<(?:!doctype html|html)/i.test(head.toString('latin1', 0, 256));
  return refused(`${path} is ${isPage ? 'a web page, not' : 'not'} a tar archive.`, NAME_OURS);
}

/** An archive of images from another program, which does not say what each image is for. */
export function ofAnotherProgram(path: string, what: string): Failure {
  return refused(
    `${path} is ${what}; it was not written by ${OURS}.`,
    'Write one with `kube-el7-install images save FILE`. Or push these images with the program that saved them, under the names in `kube-el7-install images list`.',
  );
}

/** Names a tar archive that has no index of images, by its files. */
export function withoutIndex(path: string, files: readonly string[]): Failure {
  if (files.includes('manifest.json')) return ofAnotherProgram(path, 'an archive of `docker save`');
  // The index follows the blobs, and a copy that was stopped may end in zeros.
  if (files[0]?.startsWith('blobs/sha256/') === true) return incomplete(path, 'index.json is missing');
  const inner = files.find(name => name.endsWith('.tar'));
  const some = inner ?? files.find(name => !name.endsWith(')')) ?? files[0] ?? '';
  return refused(
    `${path} is a tar archive of other files, such as ${some}.`,
    inner === undefined ? NAME_OURS : `${EXTRACT} ${inlineShell`tar xf ${path}`}`,
  );
}

export function imagesOnly(path: string): Failure {
  return refused(
    `${path} is an archive of \`images save\`, not a bundle: it has only images.`,
    `Copy them to your registry: ${inlineShell`kube-el7-install images load ${path}`}. Or write a bundle with \`bundle create\`.`,
  );
}
