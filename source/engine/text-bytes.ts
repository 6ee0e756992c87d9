import { decode } from 'whatwg-encoding';

/** The text of a file that an operator has saved: in UTF-8, or as its byte order mark says. Its lines end in line feeds. */
export function decoded(bytes: Buffer): string {
  return decode(bytes, 'UTF-8').replace(/\r\n?/g, '\n');
}

/** Where bytes that are not UTF-8 are kept in a string: as lone surrogates, like Python's surrogateescape (PEP 383). */
const ESCAPE = 0xdc00;

/** Decodes a file so that `bytesOf` returns the same bytes, also if it is in GBK or Latin-1, as an old fstab may be. */
export function textOf(bytes: Buffer): string {
  const text = bytes.toString('utf8');
  if (!text.includes('\ufffd') || Buffer.from(text).equals(bytes)) return text;
  return bytes
    .toString('latin1')
    .replace(/[\x80-\xff]/g, one => String.fromCharCode(ESCAPE + one.charCodeAt(0)));
}

/** Encodes a text as UTF-8, except for the bytes that `textOf` has kept. */
export function bytesOf(text: string): Buffer {
  return Buffer.concat(
    text
      .split(/([\udc80-\udcff])/u)
      .map((part, index) => (index % 2 === 0 ? Buffer.from(part) : Buffer.of(part.charCodeAt(0) - ESCAPE))),
  );
}
