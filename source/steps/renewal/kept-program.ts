import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { run, removeDirectory, type Change, write } from '../../engine/change';
import { sha256 } from '../../engine/digest';
import { stamp } from '../../engine/format';
import { step, type Step } from '../../engine/step';
import { ask, present, readText } from '../../hosts/ask';
import { flush, flushTree } from '../../hosts/flush';
import { KEPT_PROGRAM, LAUNCHER } from '../../hosts/paths';
import { templateText } from '../../kubernetes/templates';
import { packageRoot, product, programFile } from '../../package-root';
import { compareVersions } from '../../versions/table';

/** The time and checksum of the kept program. renew-certificates.sh uses the time to decide which of two masters has the newer one. */
export const MADE = `${KEPT_PROGRAM}/made`;

/** Whether the copy itself is running: then undo and reset keep it, because an interrupted one has to be continued. */
export const runsFromCopy = packageRoot.startsWith(`${KEPT_PROGRAM}/`);

/** Whether the launcher is ours: npm may have put a program there that has the same name. */
export function isLauncher(text: string): boolean {
  return text.startsWith('#!/bin/sh\n# Written by kube-el7-install');
}

/** Copies this program and its Node.js, because nothing stays installed: an archive is removed, and npx runs from a cache. */
export function keepProgram(): Step {
  return step({
    id: 'keep-program',
    title: 'Keep a copy of this program, for systemd and for operators',
    probe: async host => ({
      made: await readText(host, MADE),
      launcher: await readText(host, LAUNCHER),
      now: new Date(),
    }),
    plan: ({ made, launcher, now }) => {
      const sum = programSum();
      const content = templateText('launcher.sh');
      const start: readonly Change[] =
        launcher === content || (launcher !== '' && !isLauncher(launcher))
          ? []
          : [write(LAUNCHER, content, 0o755)];
      if (made.trim().endsWith(` ${sum}`)) return start;
      return [
        run(
          `Copy this program to ${KEPT_PROGRAM}`,
          ['sh', '-c', COPY, 'sh', process.execPath, packageRoot, KEPT_PROGRAM],
          10 * 60_000,
          {
            undo: [
              made === ''
                ? removeDirectory(KEPT_PROGRAM)
                : { kind: 'stays', what: `the new copy in ${KEPT_PROGRAM}` },
            ],
          },
        ),
        write(MADE, `${stamp(now)} ${sum}\n`, 0o600),
        ...start,
      ];
    },
  });
}

/** Updates an existing copy of this program, unless the copy is newer: an older program may not know the version that an upgrade records. */
export function refreshProgram(): Step {
  const keep = keepProgram();
  const versionIn = (text: string): string => /\d+\.\d+\.\d+/.exec(text)?.[0] ?? '0';
  return step<readonly Change[]>({
    id: keep.id,
    title: 'Update the kept copy of this program, if there is one',
    probe: async host => {
      // An interrupted run may have left only the new copy.
      if ((await present(host, [KEPT_PROGRAM, `${KEPT_PROGRAM}.new`])).length === 0) return [];
      const changes = keep.plan(await keep.probe(host));
      if (changes.length === 0) return [];
      const { stdout } = await ask(host, 'sh', [`${KEPT_PROGRAM}/templates/launcher.sh`, '--version']);
      const order = compareVersions(versionIn(stdout), versionIn(product));
      // Only the archive has this launcher, and a Node.js that starts on every master.
      const [kept, own] = await Promise.all(
        [KEPT_PROGRAM, packageRoot].map(one => host.stat(`${one}/kube-el7-install`)),
      );
      return order > 0 || (order === 0 && kept !== undefined && own === undefined) ? [] : changes;
    },
    plan: changes => changes,
  });
}

/** Root's own copy: the files may belong to the user who unpacked them. `made` stays, because undo would otherwise remove it. */
const COPY = `set -e; umask 077
rm -rf "$3.new"; mkdir -p "$3.new/runtime/bin"
cp "$1" "$3.new/runtime/bin/node"; cp -r "$2/dist" "$2/templates" "$3.new"
for one in "$2/kube-el7-install" "$2/variables.external" "$3/made"; do [ ! -f "$one" ] || cp "$one" "$3.new"; done
${flushTree('"$3.new"')}
rm -rf "$3"; mv "$3.new" "$3"; ${flush('"${3%/*}"')}`;

/** The checksum of this program. It includes all templates, because the program reads them when it runs. */
export function programSum(templates = join(packageRoot, 'templates')): string {
  const files = [programFile, ...filesBelow(templates).sort()];
  return sha256(Buffer.concat(files.map(file => readFileSync(file))));
}

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap(entry => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? filesBelow(path) : entry.isFile() ? [path] : [];
  });
}
