import type { CommandResult, FileStat } from '../engine/host';
import { flush } from './flush';

/** The exit code of a script if the path does not exist. */
export const ABSENT = 44;

const KINDS: Readonly<Record<string, FileStat['kind']>> = {
  '8': 'file',
  '4': 'directory',
  a: 'link',
};

/** The error messages of EL7's coreutils, and Node's codes for them. */
const REASONS: readonly (readonly [RegExp, string])[] = [
  [/No space left on device/, 'ENOSPC'],
  [/Disk quota exceeded/, 'EDQUOT'],
  [/Read-only file system/, 'EROFS'],
  [/Permission denied/, 'EACCES'],
  [/Operation not permitted/, 'EPERM'],
  [/Is a directory|cannot overwrite directory/, 'EISDIR'],
  [/Not a directory/, 'ENOTDIR'],
  [/File exists/, 'EEXIST'],
];

/** $1 is the path. These three are looks: the shell there runs them itself. */
export const READ = `[ -e "$1" ] || return ${ABSENT}; cat <"$1"`;

export const STAT = `[ -e "$1" ] || [ -L "$1" ] || return ${ABSENT}; stat -c '%f %s' -- "$1"`;

export const LIST = `[ -d "$1" ] || return ${ABSENT}; find -H "$1" -mindepth 1 -maxdepth 1 -printf '%f\\0'`;

const DURABLE = flush('"$d"');

/** Creates the parent directory if necessary; t is a temporary name next to the path that the kubelet and systemd ignore. */
const BESIDE = `
set -e
d=\${1%/*}; [ -n "$d" ] || d=/
n=\${1##*/}
[ -d "$d" ] || { umask 022; mkdir -p "$d"; }
for old in "$d/.$n."*.new; do
  r=\${old#"$d/.$n."}; r=\${r%.new}
  case $r in *[!0-9a-f]* | '') ;; ????????????) rm -f "$old" ;; esac
done
umask 077
`;

/** $2 is the mode, $3 a random word, $4 the length; the content is the input. */
export const WRITE = `${BESIDE}
t="$d/.$n.$3.new"
trap 'rm -f "$t"' EXIT
dd of="$t" bs=65536 conv=fsync,excl status=none
[ "$(stat -c %s "$t")" = "$4" ] || { echo "$t is cut short" >&2; exit 1; }
chmod "$2" "$t"
mv -fT "$t" "$1"
trap - EXIT
${DURABLE}`;

/** $2 is the target, $3 a random word. */
export const LINK = `${BESIDE}
t="$d/.$n.$3.new"
trap 'rm -f "$t"' EXIT
ln -s -- "$2" "$t"
mv -fT "$t" "$1"
trap - EXIT
${DURABLE}`;

/** $2 is the mode. */
export const DIRECTORY = `set -e; d=$1; umask 022; mkdir -p "$1"; chmod "$2" "$1"; d=$(dirname "$1"); ${DURABLE}`;

export const REMOVE = `set -e; [ -e "$1" ] || [ -L "$1" ] || exit 0; rm -f "$1"; d=$(dirname "$1"); ${DURABLE}`;

/** Waits for this user's programs of other runs than $2, which are marked with the variable $1, for $3 seconds at most; then prints them. */
export const SETTLE = `
left() {
  for f in $(grep -lzs "^$1=" /proc/[0-9]*/environ); do
    grep -qzxsF "$1=$2" "$f" && continue
    grep -qs "^Uid:.$(id -u)[^0-9]" "\${f%environ}status" || continue
    tr '\\0' ' ' 2>/dev/null <"\${f%environ}cmdline" && echo
  done
}
n=0
while found=$(left "$1" "$2" | grep .); do
  [ "$n" -lt "$3" ] || { printf '%s\\n' "$found"; exit 1; }
  n=$((n + 1))
  sleep 1
done
exit 0
`;

/** Parses "81a4 12": the type and mode in hexadecimal, from stat. */
export function parseStat(printed: string): FileStat {
  const [raw = '', size = ''] = printed.trim().split(' ');
  return {
    kind: KINDS[raw.slice(0, -3)] ?? 'other',
    mode: parseInt(raw, 16) & 0o7777,
    size: Number(size),
  };
}

/** An error like those of Node's file functions, so that it gets the same explanation. */
export function fileError(
  host: string,
  path: string,
  syscall: 'read' | 'write',
  { code, stderr }: Pick<CommandResult, 'code' | 'stderr'>,
): Error {
  const reason = REASONS.find(([pattern]) => pattern.test(stderr))?.[1] ?? 'EIO';
  const lastLine = stderr.trim().split('\n').at(-1) ?? '';
  const message = `${path} on ${host}: ${lastLine === '' ? `exit code ${code}` : lastLine}`;
  return Object.assign(new Error(message), { code: reason, syscall, path });
}
