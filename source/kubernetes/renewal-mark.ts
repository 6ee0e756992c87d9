import { isDeepStrictEqual } from 'node:util';
import { object } from '../engine/json';
import { fromYaml } from './yaml';

/** The annotation of a static pod with its mark. */
export const MARK_ANNOTATION = 'kube-el7-install/certificates';
const LINE = new RegExp(`^ +${MARK_ANNOTATION}: ["']?([^\\s"']+)["']?\\r?\\n`, 'm');
/** The rest of a key's line, and then, without consuming it, the indentation of the next line with content. */
const BLOCK = ' *(?:#.*)?(\\r?\\n)(?=(?: *(?:#.*)?\\r?\\n)*( *))';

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
 * A manifest with another mark, with which the kubelet restarts its pod; its other lines stay as they are, however they are indented.
 * Unchanged if its metadata is not in block style, as in JSON.
 */
export function withMark(manifest: string, mark: string): string {
  const bare = manifest.replace(LINE, '');
  const metadata = new RegExp(`^metadata:${BLOCK}`, 'm');
  const [, end = '', indent = ''] = metadata.exec(bare) ?? [];
  const annotations = new RegExp(`^${indent}annotations:${BLOCK}`, 'm');
  const [, , next] = annotations.exec(bare) ?? [];
  const deeper = next !== undefined && next.length > indent.length ? next : indent + indent;
  const line = `${deeper}${MARK_ANNOTATION}: ${mark}${end}`;
  const marked =
    next === undefined
      ? bare.replace(metadata, found => `${found}${indent}annotations:${end}${line}`)
      : bare.replace(annotations, found => found + line);
  return isDeepStrictEqual(fromYaml(marked)?.[0], markedPod(manifest, mark)) ? marked : manifest;
}

function markedPod(manifest: string, mark: string): unknown {
  const pod = object(fromYaml(manifest)?.[0]);
  const metadata = object(pod['metadata']);
  const annotations = { ...object(metadata['annotations']), [MARK_ANNOTATION]: mark };
  return { ...pod, metadata: { ...metadata, annotations } };
}

/** The same as a script for sed, for a manifest that has annotations, and whose levels are indented equally. */
export function markingScript(mark: string): string {
  return `\\|^ *${MARK_ANNOTATION}: |d; s|^\\( *\\)annotations:[[:space:]]*\\(#.*\\)*$|&\\n\\1\\1${MARK_ANNOTATION}: ${mark}|`;
}
