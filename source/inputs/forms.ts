/**
 * The forms in which people type and paste values. Each function returns the canonical text of a value that has one meaning.
 * Any other value comes back without its blanks and quotes at most, so that its validator can name the cause.
 */
import { homeOf } from '../hosts/paths';
import { addressNumber, aligned, networkText, parseNetwork } from './ipv4';

export type Form = (text: string) => string;

/** Soft hyphens, zero-width characters and marks of the text direction. */
const INVISIBLE = /[\u00ad\u061c\u200b-\u200f\u202a-\u202e\u2060-\u206f\ufeff]/g;

/** Characters that documents, chats and input methods put in the place of ASCII, with what they stand for. */
const LOOKALIKES: readonly (readonly [RegExp, string])[] = [
  [/[\u201c-\u201f\u00ab\u00bb\u2033]/g, '"'],
  [/[\u2018-\u201b\u2032\u2039\u203a\u00b4]/g, "'"],
  [/[\u2010-\u2015\u2212]/g, '-'],
  [/\u3001/g, ','],
  [/\u3002/g, '.'],
  [INVISIBLE, ''],
];

/** A text as somebody who pasted it meant it, also with full-width characters. */
export function asciiOf(text: string): string {
  if (!/[^\x00-\x7f]/.test(text)) return text;
  return LOOKALIKES.reduce((result, [sign, ascii]) => result.replace(sign, ascii), text).normalize('NFKC');
}

/** The text without the characters at its ends that match. A pattern that ends in `+$` would take quadratic time. */
export function trimmed(text: string, atStart: RegExp, atEnd = atStart): string {
  let [start, end] = [0, text.length];
  while (start < end && atStart.test(text.charAt(start))) start += 1;
  while (start < end && atEnd.test(text.charAt(end - 1))) end -= 1;
  return text.slice(start, end);
}

/** A value in ASCII and with single blanks, without quotes around it or a separator after it. Mail programs put a URL in angle brackets. */
export const plain: Form = text =>
  trimmed(asciiOf(text).replace(/\s+/g, ' '), /[ "'`]/, /[ "'`,;]/).replace(/^<(\w+:\/\/[^<>]*)>$/, '$1');

/** A word in which letter case means nothing. */
export const keyword: Form = text => plain(text).toLowerCase();

export const yesNo: Form = text => {
  const word = keyword(text);
  if (/^(y|yes|true|on|1|enabled?)$/.test(word)) return 'yes';
  return /^(n|no|false|off|0|disabled?)$/.test(word) ? 'no' : plain(text);
};

/** A name in which any character may count: only blanks and a pair of quotes around it are dropped. */
export const literal: Form = text => {
  const bare = text.replace(INVISIBLE, '').trim();
  const isQuoted = bare.length > 1 && /^(""|'')$/.test(asciiOf(bare.charAt(0) + bare.slice(-1)));
  return isQuoted ? bare.slice(1, -1).trim() : bare;
};

/** A path on this host, also below ~ or as a file URL. */
export const path: Form = text => {
  const bare = literal(text);
  const [, inUrl] = /^file:\/\/(?:localhost)?(\/.*)$/i.exec(bare) ?? [];
  if (inUrl === undefined) return bare.replace(/^~(?=\/|$)/, () => homeOf(process.env));
  try {
    return decodeURIComponent(inUrl);
  } catch {
    return inUrl;
  }
};

/** What precedes a version: a label of kubectl or kubeadm, the name of a package or an image, a tag's path, rpm's epoch. */
const BEFORE_VERSION =
  /^(?:(?:client|server|kubeadm|git) ?)?(?:version ?:? ?"?)?(?:\S*\/)?(?:(?:kube[a-z-]*|k8s)(?:-amd64|\.x86_64)?[ :=_-]?)?(?:\d:)?(?:v\.? ?)?/;
/** What follows it: the release of a package, and its architecture. A pre-release or a vendor's build is another version. */
const AFTER_VERSION = /(?:-\d+(?:\.\d+)*(?:\.el\d\w*)?)?(?:\.x86_64)?(?:\.rpm)?[./]?$/;
const VERSION = new RegExp(`${BEFORE_VERSION.source}(\\d+\\.\\d+\\.\\d+)${AFTER_VERSION.source}`);

/** A version of Kubernetes as rpm, kubectl, kubeadm and tags have it. The client and the server must have the same. */
export const version: Form = text => {
  const word = keyword(text);
  const labelled = [
    ...word.matchAll(/(?:gitversion": ?"|gitversion: ?"?|(?:client|server) version: )(v\d[^\s",]*)/g),
  ];
  const [only = word, ...others] = new Set(labelled.map(([, one]) => one));
  const meant = others.length > 0 ? undefined : VERSION.exec(only)?.[1];
  return meant ?? plain(text);
};

/** A number without a sign, also with a decimal comma or with its digits in groups. 1,000 and 1.000 have two meanings. */
function numberIn(text: string): number {
  const digits = text.replace(/^\+/, '').replace(/(?<=\d)[ _'](?=\d{3}(?!\d))/g, '');
  if (/^[1-9]\d{0,2}[.,]\d{3}$/.test(digits)) return NaN;
  return /^(\d+([.,]\d+)?|[.,]\d+)$/.test(digits) ? Number(digits.replace(',', '.')) : NaN;
}

export const integer: Form = text => {
  const number = numberIn(plain(text));
  return Number.isSafeInteger(number) ? String(number) : plain(text);
};

/** A factor, such as 10x or 0,5. */
export const factor: Form = text =>
  keyword(text)
    .replace(/^x ?| ?[x\u00d7]$/g, '')
    .replace(/^(\d*)[.,](\d{1,2})$/, (_, whole: string, part: string) => `${whole || '0'}.${part}`);

export const MS = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;

/** A month has no fixed length. A year has 365 days, as for kubeadm. */
const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(ms|msecs?|millis|milliseconds?)$/, MS.ms],
  [/^(s|secs?|seconds?)$/, MS.s],
  [/^(m|mins?|minutes?)$/, MS.m],
  [/^(h|hrs?|hours?)$/, MS.h],
  [/^(d|days?)$/, MS.d],
  [/^(w|wks?|weeks?)$/, 7 * MS.d],
  [/^(y|yrs?|years?)$/, 365 * MS.d],
];

/** The milliseconds of "2s", "1.5 hours" or "1m30s"; a number alone has the given unit. NaN for any other text. */
export function millisecondsIn(text: string, unit: number): number {
  const parts = keyword(text).split(/([a-z]+)/);
  if (parts.length === 1) return numberIn(parts[0] ?? '') * unit;
  if (parts.pop() !== '') return NaN;
  let sum = 0;
  for (let at = 0; at < parts.length; at += 2) {
    const length = UNITS.find(([name]) => name.test(parts[at + 1] ?? ''))?.[1] ?? NaN;
    sum += numberIn(parts[at]?.trim() ?? '') * length;
  }
  return Number(sum.toFixed(3));
}

/** A time as a whole number of a unit, which `suffix` follows. */
export function duration(unit: number, suffix = ''): Form {
  return text => {
    const number = millisecondsIn(text, unit) / unit;
    return Number.isSafeInteger(number) ? `${number}${suffix}` : plain(text);
  };
}

/** The validity of certificates: days, or else minutes with an m. A capital M may mean months. */
export const validity: Form = text => {
  const bare = plain(text);
  if (/^[1-9]\d*m$|\d ?M$/.test(bare)) return bare;
  const days = millisecondsIn(bare, MS.d) / MS.d;
  if (Number.isSafeInteger(days)) return String(days);
  return /[a-z]/i.test(bare) ? duration(MS.m, 'm')(bare) : bare;
};

/** The time between snapshots: "6h". */
export const interval: Form = text =>
  duration(
    MS.h,
    'h',
  )(
    keyword(text)
      .replace(/^hourly$/, '1h')
      .replace(/^daily$/, '24h'),
  );

/** A DNS domain, also with the dot of the root or of a suffix. */
export const domain: Form = text => keyword(text).replace(/^\.(?=\w)|(?<=\w)\.$/g, '');

/** An IPv4 network, also with a netmask or, as `ip addr` prints it, with the address of a host in it. */
export const network: Form = text => {
  const [, address = '', length = ''] =
    /^([\d.]+)(?: ?\/ ?| (?:netmask )?(?=255\.))([\d.]+)$/.exec(keyword(text)) ?? [];
  const mask = addressNumber(length);
  const meant = parseNetwork(`${address}/${mask === undefined ? length : 32 - Math.log2(2 ** 32 - mask)}`);
  return meant === undefined ? plain(text) : networkText(aligned(meant));
};

/** The address of a DNS server. */
export const dnsServer: Form = text => plain(text).replace(/(?<=\d)(:53|\/32)$/, '');

/** A quantity of bytes with the suffix of Kubernetes: 500MiB is 500Mi, and 1 GB is 1G. Its own m, a thousandth, stays. */
function bytes(quantity: string): string {
  const [, number, prefix = '', binary = '', byte = ''] = /^([\d.]+)([kmgt])(i?)(b?)$/i.exec(quantity) ?? [];
  if (number === undefined || `${prefix}${binary}${byte}` === 'm') return quantity;
  return number + (binary === '' ? prefix.toUpperCase().replace('K', 'k') : `${prefix.toUpperCase()}i`);
}

/** The kubelet's list of resources, also as its flag or its configuration has it. */
export const resources: Form = text =>
  plain(text)
    .replace(/^--system-reserved[= ]|^\{|\}$|["']/g, '')
    .replace(/ ?[=:] ?/g, '=')
    .replace(/(?<=\d) (?=(?:m|[kmgt]i?b?)(?:[ ,;]|$))/gi, '')
    .split(/[ ,;]+/)
    .filter(part => part !== '')
    .map(part => {
      const [, name = '', quantity] = /^([^=]*)=(.*)$/.exec(part) ?? [];
      if (quantity === undefined) return part;
      return `${name.toLowerCase()}=${/memory|storage/i.test(name) ? bytes(quantity) : quantity}`;
    })
    .join(',');

/** A URL; an absolute path is that of a file. */
export const url: Form = text => {
  const file = path(text).replace(/^file:\/(?!\/)/i, '/');
  if (!file.startsWith('/') || file.startsWith('//'))
    return plain(text).replace(/^[a-z]+(?=:\/\/)/i, keyword);
  const given = literal(text);
  return (
    /^file:\/\//i.test(given)
      ? `file${given.slice(4)}`
      : `file://${file.replace(/[%#?]/g, encodeURIComponent)}`
  ).replace(/ /g, '%20');
};

/** The URL of a yum repository, also by its metadata. */
export const repository: Form = text => url(text).replace(/\/repodata(?:\/[^/]*)?$/, '');

/** The name of an image, also as skopeo and podman have it. */
export const image: Form = text => plain(text).replace(/^(?:docker|https):\/\//i, '');
