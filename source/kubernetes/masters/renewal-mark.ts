import { isDeepStrictEqual } from 'node:util';
import { object } from '../../engine/json';
import { fromYaml, toYaml } from '../../formats/yaml';

/** The annotation of a static pod with its mark. */
export const MARK_ANNOTATION = 'kube-el7-install/certificates';
const LINE = new RegExp(`^ +${MARK_ANNOTATION}: ["']?([^\\s"']+)["']?\\r?\\n`, 'm');
/** The rest of a key's line, and then, without consuming it, the indentation of the next line with content. */
const BLOCK = ' *(?:#.*)?(\\r?\\n)(?=(?: *(?:#.*)?\\r?\\n)*( *))';
/** The key `metadata`, up to the next key at the top level. */
const METADATA = /^metadata:[^]*?\n(?=\w|(?![^]))/m;

/** The time of a mark, which `stamp` has written; undefined for any other text. */
export function timeOf(mark: string): Date | undefined {
  const [, ...parts] = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/.exec(mark.trim()) ?? [];
  const [year = 0, month = 0, ...rest] = parts.map(Number);
  const [day, hour, minute, second] = rest;
  return parts.length === 0 ? undefined : new Date(Date.UTC(year, month - 1, day, hour, minute, second));
}

/** When a static pod was last restarted for its certificates, by its manifest. */
export function markIn(manifest: string): string | undefined {
  return LINE.exec(manifest)?.[1];
}

/** The mark, for comparing two manifests. Empty if there is none, or if a wrong clock dated it more than an hour ahead. */
export function pastMarkIn(manifest: string): string {
  const mark = markIn(manifest) ?? '';
  return (timeOf(mark)?.getTime() ?? 0) > Date.now() + 60 * 60_000 ? '' : mark;
}

/**
 * A manifest with another mark, with which the kubelet restarts its pod. As little as possible is rewritten: one line,
 * or else the metadata, or else, as for JSON, the whole text. Unchanged if it has no metadata.
 */
export function withMark(manifest: string, mark: string): string {
  const pod = object(fromYaml(manifest)?.[0]);
  if (pod['metadata'] === undefined) return manifest;
  const before = object(pod['metadata']);
  const metadata = { ...before, annotations: { ...object(before['annotations']), [MARK_ANNOTATION]: mark } };
  const marked = { ...pod, metadata };
  const edits = [manifest, withLine(manifest, mark), manifest.replace(METADATA, () => toYaml({ metadata }))];
  const fits = (text: string) => markIn(text) === mark && isDeepStrictEqual(fromYaml(text)?.[0], marked);
  return edits.find(fits) ?? toYaml(marked);
}

/** For metadata in block style, however it is indented. */
function withLine(manifest: string, mark: string): string {
  const bare = manifest.replace(LINE, '');
  const metadata = new RegExp(`^metadata:${BLOCK}`, 'm');
  const [, end = '', indent = ''] = metadata.exec(bare) ?? [];
  const annotations = new RegExp(`^${indent}annotations:${BLOCK}`, 'm');
  const [, , next] = annotations.exec(bare) ?? [];
  const deeper = next !== undefined && next.length > indent.length ? next : indent + indent;
  const line = `${deeper}${MARK_ANNOTATION}: ${mark}${end}`;
  return next === undefined
    ? bare.replace(metadata, found => `${found}${indent}annotations:${end}${line}`)
    : bare.replace(annotations, found => found + line);
}

/** The same as a script for sed, for a manifest that has annotations, and whose levels are indented equally. */
export function markingScript(mark: string): string {
  return `\\|^ *${MARK_ANNOTATION}: |d; s|^\\( *\\)annotations:[[:space:]]*\\(#.*\\)*$|&\\n\\1\\1${MARK_ANNOTATION}: ${mark}|`;
}
