import { chmodSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

/**
 * A stand-in for the program ssh: it hands the command line to a shell on this machine, as sshd does on another, and
 * records its arguments. If the file `refusal` exists, it is printed and the login fails. For -G, it prints nothing, like OpenSSH 6.
 */
export class FakeSsh {
  readonly directory = mkdtempSync(join(tmpdir(), 'fake-ssh-'));
  readonly program = join(this.directory, 'ssh');

  /** `login` is how the user's shell runs a line, $1. It sees the option HostKeyAlias in $alias. */
  constructor(login = 'exec /bin/sh -c "$1"') {
    writeFileSync(
      this.program,
      `#!/bin/sh
[ "$1" != -G ] || exit 255
for word; do
  printf '%s\\n' "$word" >>'${this.directory}/calls'
  case $word in ControlPath=*) socket=\${word#ControlPath=} ;; ControlMaster=*) master=\${master:-\${word#*=}} ;; HostKeyAlias=*) alias=$word ;; esac
  last=$word
done
printf -- '---\\n' >>'${this.directory}/calls'
case $1 in -O) rm -f "$socket"; exit 0 ;; esac
if [ -e '${this.directory}/refusal' ]; then cat '${this.directory}/refusal' >&2; exit 255; fi
[ "$master" = auto ] && : >"$socket"
echo $$ >>'${this.directory}/pids'
set -- "$last"
PATH='${this.directory}/bin:'$PATH
${login}
`,
    );
    chmodSync(this.program, 0o755);
  }

  /** The arguments of every call so far. */
  get calls(): readonly (readonly string[])[] {
    const path = join(this.directory, 'calls');
    if (!existsSync(path)) return [];
    return readFileSync(path, 'utf8')
      .split('---\n')
      .slice(0, -1)
      .map(call => call.split('\n').slice(0, -1));
  }

  /** Puts a program of that name first in the PATH of the other host. */
  provide(name: string, text: string): void {
    mkdirSync(join(this.directory, 'bin'), { recursive: true });
    writeFileSync(join(this.directory, 'bin', name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }

  /** Ends the sessions so far. */
  drop(): void {
    for (const pid of readFileSync(join(this.directory, 'pids'), 'utf8').trim().split('\n'))
      process.kill(Number(pid));
    rmSync(join(this.directory, 'pids'));
  }

  refuse(message: string): void {
    writeFileSync(join(this.directory, 'refusal'), message);
  }

  accept(): void {
    rmSync(join(this.directory, 'refusal'), { force: true });
  }

  remove(): void {
    rmSync(this.directory, { recursive: true });
  }
}
