import { annotationIn, withFirstAnnotation } from '../../formats/static-pod';

/** The annotation with a static pod's mark: the time at which it was last restarted for its certificates. */
export const MARK_ANNOTATION = 'kube-el7-install/certificates';

/** The time of a mark, which `stamp` has written; undefined for any other text. */
export function timeOf(mark: string): Date | undefined {
  const [, ...parts] = /^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/.exec(mark.trim()) ?? [];
  const [year = 0, month = 0, ...rest] = parts.map(Number);
  const [day, hour, minute, second] = rest;
  return parts.length === 0 ? undefined : new Date(Date.UTC(year, month - 1, day, hour, minute, second));
}

/** When a static pod was last restarted for its certificates, by its manifest. */
export function markIn(manifest: string): string | undefined {
  return annotationIn(manifest, MARK_ANNOTATION);
}

/** The mark, for comparing two manifests. Empty if there is none, or if a wrong clock dated it more than an hour ahead. */
export function pastMarkIn(manifest: string): string {
  const mark = markIn(manifest) ?? '';
  return (timeOf(mark)?.getTime() ?? 0) > Date.now() + 60 * 60_000 ? '' : mark;
}

/** A manifest with another mark, with which the kubelet restarts its pod. Unchanged if it has no metadata. */
export function withMark(manifest: string, mark: string): string {
  return withFirstAnnotation(manifest, MARK_ANNOTATION, mark);
}

/** Whether a manifest differs only by the mark with which its pod was restarted. */
export function isMarked(manifest: string, live: string): boolean {
  const mark = markIn(live);
  return mark !== undefined && withMark(manifest, mark) === live;
}

/** `withMark` as a script for sed on another master. The manifest must have annotations in block style, and equally indented levels. */
export function markingScript(mark: string): string {
  return `\\|^ *${MARK_ANNOTATION}: |d; s|^\\( *\\)annotations:[[:space:]]*\\(#.*\\)*$|&\\n\\1\\1${MARK_ANNOTATION}: ${mark}|`;
}
