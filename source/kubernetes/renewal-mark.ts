/** The annotation of a static pod with its mark. */
export const MARK_ANNOTATION = 'kube-el7-install/certificates';
const LINE = new RegExp(`^    ${MARK_ANNOTATION}: (\\S+)\\n`, 'm');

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

/** A manifest with another mark, with which the kubelet restarts its pod; its other lines stay as they are. */
export function withMark(manifest: string, mark: string): string {
  const line = `    ${MARK_ANNOTATION}: ${mark}\n`;
  const bare = manifest.replace(LINE, '');
  return /^  annotations:\n/m.test(bare)
    ? bare.replace(/^  annotations:\n/m, found => found + line)
    : bare.replace(/^metadata:\n/m, found => `${found}  annotations:\n${line}`);
}

/** The same as a script for sed, for a manifest that has annotations. */
export function markingScript(mark: string): string {
  return `\\|^    ${MARK_ANNOTATION}: |d; s|^  annotations:$|&\\n    ${MARK_ANNOTATION}: ${mark}|`;
}
