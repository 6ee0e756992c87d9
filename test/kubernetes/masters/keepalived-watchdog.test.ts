import type { ChildProcess } from 'node:child_process';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { startScript } from '../../support/container-script';
import { temporaryDirectory } from '../../support/temporary-directory';

const [APISERVER, ETCD] = [6443, 2379];

let folder: string;
let keepalived: ChildProcess;

const path = (name: string): string => join(folder, name);
const textOf = (file: string): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');
const eventually = (read: () => unknown) => expect.poll(read, { timeout: 60_000, interval: 20 });
const ends = () => eventually(() => keepalived.signalCode).toBe('SIGTERM');

/** Writes the kernel's table for a host without IPv6. Connections to both ports remain, as after a crash. */
function listen(...ports: readonly number[]): void {
  const row = (state: string) => (port: number) =>
    `   0: 00000000:${port.toString(16).toUpperCase().padStart(4, '0')} 00000000:0000 ${state} 00000000:00000000\n`;
  const rows = [...[22, ...ports].map(row('0A')), ...[APISERVER, ETCD].map(row('06'))];
  writeFileSync(path('next'), `  sl  local_address rem_address   st tx_queue rx_queue\n${rows.join('')}`);
  renameSync(path('next'), path('net/tcp'));
}

/** Starts a stand-in for keepalived that never runs its check. */
async function start(shell: string, { template = '    unicast_peer {\n', fakes = {} } = {}): Promise<void> {
  folder = temporaryDirectory();
  for (const name of ['bin', 'disk', 'net', '12']) mkdirSync(path(name));
  writeFileSync(path('12/stat'), '12 (keepalived) S 1 1\n');
  copyFileSync('templates/keepalived-start.sh', path('start.sh'));
  writeFileSync(path('disk/template'), template);
  const programs = {
    ip: 'case "$*" in *addr*) echo "2: eth0 inet 10.0.0.2/24 x" ;; *) echo "10.0.0.100 dev eth0" ;; esac',
    curl: '',
    ...fakes,
    keepalived: '[ $1 = --version ] || read -r _',
  };
  for (const [name, text] of Object.entries(programs))
    writeFileSync(path(`bin/${name}`), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  listen(APISERVER, ETCD);
  keepalived = startScript(
    shell,
    ['start.sh', '10.0.0.100', '10.0.0.2', 'disk/template', 'keepalived.conf'],
    {
      cwd: folder,
      env: { PATH: 'bin:/usr/bin:/bin', WORK: '.', PROC: '.', EVERY: '0.05', POSIXLY_CORRECT: '1' },
    },
  );
  await eventually(() => existsSync(path('unchecked'))).toBe(true);
}

/** Waits for more rounds than the watchdog needs to decide. `mark` is what each round finds: a check empties the file. */
async function goesOn(mark = 'unchecked'): Promise<void> {
  for (let round = 0; round < 9; round++) {
    await eventually(() => textOf(path('unchecked'))).toBe('\n');
    writeFileSync(path('unchecked'), mark);
  }
  expect(keepalived.signalCode).toBeNull();
}

describe.each(['dash', 'bash'])("keepalived's watchdog, in %s", shell => {
  it('ends keepalived if a disk fails', async () => {
    await start(shell);
    rmSync(path('disk'), { recursive: true });
    await ends();
  });

  it('lets a single master keep the VIP', async () => {
    await start(shell, { template: '    mcast_src_ip 10.0.0.2\n' });
    rmSync(path('disk'), { recursive: true });
    await goesOn();
  });

  it.each([APISERVER, ETCD])('without checks, keeps the VIP until only port %i is open', async port => {
    await start(shell);
    await goesOn('');
    await goesOn();
    listen(port);
    await ends();
  });

  it('ends keepalived if the directory that it has mounted stays empty', async () => {
    await start(shell);
    await goesOn('');
    rmSync(path('disk/template'));
    await ends();
  });

  it('ends keepalived if its check hangs', async () => {
    await start(shell);
    await goesOn('');
    writeFileSync(path('12/stat'), '12 (check-apiserver) D 11 12\n');
    await ends();
  });

  it('leaves the decision to a check that runs', async () => {
    await start(shell, {
      fakes: { mkfifo: 'exit 1', sleep: ': >unchecked; echo >>checks; exec /bin/sleep 0.05' },
    });
    listen();
    const checks = () => textOf(path('checks')).length;
    await eventually(checks).toBeGreaterThan(checks() + 9);
  });

  it('does not miss a check that has never reported', async () => {
    await start(shell);
    listen();
    await goesOn();
  });
});
