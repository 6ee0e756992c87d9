import { PARTS } from './metadata';

/** An entry of repomd.xml with its indentation, or a comment, which may contain one. */
const ENTRY = /<!--[^]*?-->|[ \t]*<data\s[^>]*?(?:\/>|>[^]*?<\/data\s*>)\r?\n?/g;
/** The entries that list packages, also as a database or in zchunk. */
const PACKAGE_LIST = new RegExp(
  `^\\s*<data[^>]*\\stype\\s*=\\s*["'](?:${PARTS.join('|')})(?:_db)?(?:_zck)?["']`,
);
const REVISION = /<revision>[^<]*<\/revision>/;
const END = /<\/repomd\s*>/;

function packageLists(repomd: string): readonly string[] {
  return (repomd.match(ENTRY) ?? []).filter(entry => PACKAGE_LIST.test(entry));
}

/** The files in repodata that list packages, by their paths in the repository. */
export function packageListFiles(repomd: string): readonly string[] {
  return packageLists(repomd).flatMap(
    entry => /\shref\s*=\s*["'](repodata\/\w[\w.-]*)["']/.exec(entry)?.[1] ?? [],
  );
}

/** A repomd.xml with the package lists and the revision of a newer one, and all its other bytes; undefined if it is incomplete. */
export function withPackageLists(repomd: string, newer: string): string | undefined {
  if (!END.test(repomd)) return undefined;
  return repomd
    .replace(ENTRY, entry => (PACKAGE_LIST.test(entry) ? '' : entry))
    .replace(REVISION, old => REVISION.exec(newer)?.[0] ?? old)
    .replace(END, end => `${packageLists(newer).join('')}${end}`);
}
