import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { buildIn, isNewer, orderOf, type Build } from '../../engine/build';
import { run, removeDirectory, type Change, write } from '../../engine/change';
import { sha256 } from '../../engine/digest';
import { stamp } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { present, readText } from '../../hosts/ask';
import { flush, flushTree } from '../../hosts/flush';
import { KEPT_PROGRAM, KEPT_PROGRAM_MARK, LAUNCHER } from '../../hosts/paths';
import { templateText } from '../../kubernetes/templates';
import { packageRoot, programFile, thisBuild } from '../../package-root';

/** Whether the copy itself is running: then undo and reset keep it, because an interrupted one has to be continued. */
export const runsFromCopy = packageRoot.startsWith(`${KEPT_PROGRAM}/`);

/** Whether the launcher is ours: npm may have put a program there that has the same name. */
export function isLauncher(text: string): boolean {
  return text.startsWith('#!/bin/sh\n# Written by kube-el7-install');
}

/**
 * Copies this program and its Node.js, because nothing stays installed: an archive is removed, and npx runs from a cache.
 * A newer copy stays. The mark is "ORDER-COPIED CHECKSUM": renew-certificates.sh spreads the copy whose first word sorts last.
 * That of 0.1.0 is only the time of the copy, which sorts before every order: so its timers do not replace a later release either.
 */
export function keepProgram(build = thisBuild): Step {
  return step({
    id: 'keep-program',
    title: 'Keep a copy of this program, for systemd and for operators',
    probe: async host => {
      const made = await readText(host, KEPT_PROGRAM_MARK);
      const launcher = await readText(host, LAUNCHER);
      return { made, launcher, stays: await isBetter(host, buildIn(made), build), now: new Date() };
    },
    plan: ({ made, launcher, stays, now }) => {
      const sum = programSum();
      const content = templateText('launcher.sh');
      // A newer copy may need its own launcher.
      const isUsable = launcher === content || (launcher !== '' && (stays || !isLauncher(launcher)));
      const start: readonly Change[] = isUsable ? [] : [write(LAUNCHER, content, 0o755)];
      if (stays || made.trim().endsWith(` ${sum}`)) return start;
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
        write(KEPT_PROGRAM_MARK, `${orderOf(build)}-${stamp(now)} ${sum}\n`, 0o600),
        ...start,
      ];
    },
  });
}

/** Whether the kept copy is newer, or the same build from the archive, whose Node.js starts on every master. Only the archive has its own launcher. */
async function isBetter(host: HostReader, kept: Build | undefined, build: Build): Promise<boolean> {
  if (kept === undefined || isNewer(build, kept)) return false;
  if (isNewer(kept, build)) return true;
  const isArchive = async (folder: string) => (await host.stat(`${folder}/kube-el7-install`)) !== undefined;
  return (await isArchive(KEPT_PROGRAM)) && !(await isArchive(packageRoot));
}

/** Updates an existing copy of this program: an older one may not know the version that an upgrade records. */
export function refreshProgram(build = thisBuild): Step {
  const keep = keepProgram(build);
  return step<readonly Change[]>({
    id: keep.id,
    title: 'Update the kept copy of this program, if there is one',
    probe: async host => {
      // An interrupted run may have left only the new copy.
      const copies = await present(host, [KEPT_PROGRAM, `${KEPT_PROGRAM}.new`]);
      return copies.length === 0 ? [] : keep.plan(await keep.probe(host));
    },
    plan: changes => changes,
  });
}

/** Gives the host of this step the copy that `keepProgram` has made on the installer's host, unless it has one. The nightly timer updates it. */
export function sendProgram(): Step {
  return step({
    id: 'send-program',
    title: 'Copy this program',
    probe: host => present(host, [KEPT_PROGRAM_MARK, LAUNCHER]),
    plan: found => [
      found.includes(KEPT_PROGRAM_MARK)
        ? []
        : run(
            `Copy this program to ${KEPT_PROGRAM}`,
            {
              ...{ file: 'sh', args: ['-c', RECEIVE, 'sh', KEPT_PROGRAM] },
              piped: { file: 'sh', args: ['-c', SEND, 'sh', KEPT_PROGRAM] },
            },
            10 * 60_000,
          ),
      found.includes(LAUNCHER) ? [] : write(LAUNCHER, templateText('launcher.sh'), 0o755),
    ],
  });
}

/** The mark comes last: tar takes an archive that is cut off between two files as complete. */
const SEND = 'cd "$1" && exec tar -c $(ls | grep -vx made) made';
const RECEIVE = `set -e; umask 077
rm -rf "$1.new"; mkdir -p "$1.new"; tar -x -C "$1.new"; test -s "$1.new/made"
${flushTree('"$1.new"')}
rm -rf "$1"; mv "$1.new" "$1"; ${flush('"${1%/*}"')}`;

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
