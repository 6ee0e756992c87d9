import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  copyFileSync,
  utimesSync,
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { fillTemplate } from '../../../source/kubernetes/templates';
import { temporaryDirectory } from '../../support/temporary-directory';
import { installedShells } from '../../support/shells';

const CHECK = resolve('templates/keepalived-check.sh');
/** Missing shells are skipped. So is busybox: it would run its built-in `sleep` instead of the fake. */
const SHELLS = installedShells('dash', 'sh', 'bash');
const OTHERS = ['10.0.0.2', '10.0.0.3'];
/** curl's exit codes: connection refused, HTTP error, timeout, invalid certificate. */
const [REFUSED, ILL, SLOW, INVALID] = [7, 22, 28, 60];
/** What curl 7.29 prints for plain HTTP without an answer: with a connection, and without one. */
const [BUSY, SILENT] = [' connected=79,0.000', ' connected=0,0.000'];

let folder: string;

beforeEach(() => {
  folder = temporaryDirectory();
  for (const name of ['bin', 'work', 'answers']) mkdirSync(join(folder, name));
  // The answers of an apiserver, one per line; the last one repeats.
  program(
    'curl',
    `for word; do url=$word; done
     file="${folder}/answers/$(echo "$url" | cut -d/ -f3)"
     case $url in http:*) cat "$file" 2>/dev/null || echo '${BUSY}'; exit "$(cat "$file.code" 2>/dev/null || echo 0)" ;; esac
     host=\${url#https://}; file="${folder}/answers/\${host%%:*}"
     echo "$*" >>"${folder}/asked"
     read -r answer <"$file" 2>/dev/null || exit 28
     if [ "$(wc -l <"$file")" -gt 1 ]; then sed -i 1d "$file"; fi
     [ "$answer" -lt 400 ] || { printf %s "$answer"; exit 22; }
     exit "$answer"`,
  );
  program('sleep', `echo "sleep $*" >>"${folder}/asked"`);
  program('ip', 'echo "2: eth0    inet 10.0.0.1/24"');
  writeFileSync(join(folder, 'work', 'own'), '10.0.0.1\n');
  for (const one of OTHERS) answers(one, 0);
});

function program(name: string, script: string): void {
  const path = join(folder, 'bin', name);
  writeFileSync(path, `#!/bin/sh\n${script}\n`);
  chmodSync(path, 0o755);
}

/** What an apiserver answers from now on, as curl's codes, or an HTTP status from 400 on. */
function answers(address: string, ...codes: readonly number[]): void {
  writeFileSync(join(folder, 'answers', address), codes.map(code => `${code}\n`).join(''));
}
const own = (...codes: readonly number[]): void => {
  answers('10.0.0.1', ...codes);
};

/** The curl and sleep commands that ran since the last call. */
function ran(): readonly string[] {
  const path = join(folder, 'asked');
  const lines = existsSync(path) ? readFileSync(path, 'utf8').trim().split('\n') : [];
  rmSync(path, { force: true });
  return lines;
}

/** Whether the check tells keepalived that this master may hold the VIP. */
function check(shell: string, others = OTHERS, script = CHECK): boolean {
  const { status, stderr } = spawnSync(shell, [script, ...others], {
    env: { PATH: `${join(folder, 'bin')}:/usr/bin:/bin`, WORK: join(folder, 'work') },
    encoding: 'utf8',
  });
  expect(stderr).toBe('');
  return status === 0;
}

describe.each(SHELLS)("keepalived's check, in %s", shell => {
  const may = (): boolean => check(shell);
  /** Runs one successful check of the local apiserver. */
  const wasWell = (): void => {
    own(0);
    expect(may()).toBe(true);
    ran();
  };

  it('tells the watchdog that it has started', () => {
    writeFileSync(join(folder, 'work', 'unchecked'), '\n');
    wasWell();
    expect(readFileSync(join(folder, 'work', 'unchecked'), 'utf8')).toBe('');
  });

  it('sends one request to a healthy apiserver, and verifies its certificate', () => {
    wasWell();
    expect(may()).toBe(true);
    expect(ran()).toEqual([
      '--silent --fail --max-time 4 --output /dev/null --write-out %{http_code} --noproxy * --cacert /etc/kubernetes/pki/ca.crt https://10.0.0.1:6443/healthz',
    ]);
  });

  it('ends keepalived once its interface has been created anew', async () => {
    const keepalived = spawn('sleep', ['600']);
    onTestFinished(() => void keepalived.kill('SIGKILL'));
    const index = join(folder, 'ifindex');
    writeFileSync(join(folder, 'work', 'started'), `${keepalived.pid} template configuration\n`);
    writeFileSync(join(folder, 'work', 'indexes'), `4 ${index}\n`);
    wasWell();
    writeFileSync(index, '4\n');
    expect(may()).toBe(true);
    writeFileSync(index, '9\n');
    expect(may()).toBe(false);
    expect(await once(keepalived, 'exit')).toEqual([null, 'SIGTERM']);
  });

  it('fails once if the VIP is gone and keepalived does not watch it', () => {
    writeFileSync(join(folder, 'work', 'unwatched'), '10.0.0.100\n');
    wasWell();
    expect(may()).toBe(true);
    program('ip', '');
    expect([may(), may()]).toEqual([false, true]);
  });

  it('releases the VIP after three refused connections if another master is healthy', () => {
    wasWell();
    own(REFUSED);
    answers('10.0.0.2', REFUSED);
    expect(may()).toBe(false);
    const lines = ran();
    expect(lines.filter(line => line.startsWith('sleep'))).toEqual(['sleep 1', 'sleep 1']);
    expect(lines.filter(line => line.includes('10.0.0.')).every(line => line.includes('--cacert'))).toBe(
      true,
    );
  });

  it.each([
    ['keeps the VIP', 401, 'etcd_server_has_leader 1', 0, 0],
    ['keeps it without the metrics', 401, '', REFUSED, 56],
    ['releases it without its apiserver', REFUSED, 'etcd_server_has_leader 1', 0, 0],
    ['releases it without a leader', 401, 'etcd_server_has_leader 0', 0, 0],
    ['releases it if etcd hangs', 401, '', SLOW, 0],
    ['releases it without etcd', 401, '', REFUSED, REFUSED],
    ['releases it while its apiserver starts', 403, 'etcd_server_has_leader 1', 0, 0],
  ])('with --anonymous-auth=false, %s', (outcome, apiserver, page, metrics, clients) => {
    wasWell();
    for (const one of OTHERS) answers(one, 401);
    own(apiserver);
    writeFileSync(join(folder, 'answers', '127.0.0.1:2381'), page);
    answers('127.0.0.1:2381.code', metrics);
    answers('10.0.0.1:2379.code', clients);
    expect([may(), may(), may()].at(-1)).toBe(outcome.startsWith('keeps'));
  });

  it.each([
    ['no', 0, false],
    ['no', 1, true],
    ['yes', 0, true],
  ])(
    'asks etcd too unless /healthz needs a quorum: %s, has_leader %i',
    (healthzNeedsQuorum, leader, keeps) => {
      const script = join(folder, 'check.sh');
      writeFileSync(script, fillTemplate('keepalived-check.sh', { healthzNeedsQuorum }));
      wasWell();
      writeFileSync(join(folder, 'answers', '127.0.0.1:2381'), `etcd_server_has_leader ${leader}`);
      expect([1, 2, 3].map(() => check(shell, OTHERS, script))).toEqual([true, true, keeps]);
    },
  );

  it('keeps the VIP if one of the three tries succeeds', () => {
    wasWell();
    own(REFUSED, REFUSED, 0);
    expect(may()).toBe(true);
  });

  it.each([
    ['does not answer in time', SLOW],
    ['says that it is not well', ILL],
  ])('releases the VIP only after three checks in a row in which the apiserver %s', (_name, code) => {
    wasWell();
    own(code);
    expect([may(), may(), may()]).toEqual([true, true, false]);
    own(0);
    expect(may()).toBe(true);
    own(code);
    expect([may(), may()]).toEqual([true, true]);
    own(0);
    expect(may()).toBe(true);
    own(code);
    expect([may(), may(), may()]).toEqual([true, true, false]);
  });

  it('keeps the VIP while all masters are unhealthy, or if there is no other master', () => {
    wasWell();
    for (const one of OTHERS) answers(one, SLOW);
    for (const code of [SLOW, ILL, REFUSED]) {
      own(code);
      expect([may(), may(), may(), may(), may()]).toEqual([true, true, true, true, true]);
      expect(check(shell, [])).toBe(true);
    }
  });

  it.each([
    ['has no leader, and no master answers', `etcd_server_has_leader 0\n${BUSY}`, SILENT, false],
    ['is blocked, and no master answers', SILENT, SILENT, false],
    ['has no leader, but a master accepts connections', `etcd_server_has_leader 0\n${BUSY}`, BUSY, true],
    ['has a leader, as before the others join', `etcd_server_has_leader 1\n${BUSY}`, SILENT, true],
    ['is only busy', BUSY, SILENT, true],
  ])('decides without a healthy apiserver by its etcd, which %s', (_name, etcd, kubelet, keeps) => {
    wasWell();
    for (const one of ['10.0.0.1', ...OTHERS]) answers(one, SLOW);
    const plain = { '127.0.0.1:2381': etcd, '10.0.0.2:10250': SILENT, '10.0.0.3:10250': kubelet };
    for (const [name, text] of Object.entries(plain)) writeFileSync(join(folder, 'answers', name), text);
    expect([may(), may(), may(), may(), check(shell, [])]).toEqual([true, true, keeps, keeps, true]);
  });

  it('releases the VIP at once if the host has lost its address and reaches no other master', () => {
    wasWell();
    for (const one of ['10.0.0.1', ...OTHERS]) answers(one, SLOW);
    program('ip', 'exit 1');
    expect(may()).toBe(true);
    program('ip', '');
    expect(may()).toBe(false);
    expect(check(shell, [])).toBe(true);
  });

  it('releases the VIP if no certificate is valid because the clock here is behind', () => {
    const script = join(folder, 'check.sh');
    copyFileSync(CHECK, script);
    const writtenIn = (year: number): boolean => {
      utimesSync(script, new Date(year, 0), new Date(year, 0));
      return check(shell, OTHERS, script);
    };
    own(INVALID);
    for (const one of OTHERS) answers(one, INVALID);
    expect([writtenIn(2020), writtenIn(2037)]).toEqual([true, false]);
    for (const one of OTHERS) answers(one, SLOW);
    expect(writtenIn(2037)).toBe(true);
  });

  it.each([
    ['refuses the VIP without its apiserver and etcd', REFUSED, 0, false],
    ['refuses it without its apiserver, although its etcd has a leader', REFUSED, 1, false],
    ['refuses it while its apiserver waits for etcd', SLOW, 0, false],
    ['keeps it if its etcd has a leader', SLOW, 1, true],
    ['keeps it if its own certificate is invalid too', INVALID, 0, true],
  ])("if the others' certificates are invalid here, %s", (_, apiserver, leader, keeps) => {
    own(apiserver);
    for (const one of OTHERS) answers(one, INVALID);
    writeFileSync(join(folder, 'answers', '127.0.0.1:2381'), `etcd_server_has_leader ${leader}`);
    expect(may()).toBe(keeps);
  });

  it('keeps the VIP if all apiservers recover at the same time', () => {
    wasWell();
    own(SLOW, SLOW, SLOW, 0);
    expect([may(), may(), may()]).toEqual([true, true, true]);
  });

  it('fails until the apiserver is healthy for the first time, unless all are unhealthy', () => {
    own(ILL);
    expect(may()).toBe(false);
    own(REFUSED);
    expect(may()).toBe(false);
    expect(ran().filter(line => line.startsWith('sleep'))).toEqual([]);
    for (const one of OTHERS) answers(one, REFUSED);
    expect(may()).toBe(true);
    own(0);
    expect(may()).toBe(true);
  });

  it('fails on a master without an apiserver while another one answers slowly', () => {
    const slow = `case "$*" in *http:*) echo '${BUSY}'; exit ;; *10.0.0.1:*) exit ${REFUSED} ;; esac
      until [ "$1" = --max-time ]; do shift; done; [ "$2" -gt 5 ] || exit ${SLOW}`;
    program('curl', slow);
    expect(may()).toBe(false);
    writeFileSync(join(folder, 'work', 'state'), 'well\n');
    expect(may()).toBe(true);
  });

  it('passes again after three healthy answers in a row', () => {
    wasWell();
    own(REFUSED);
    expect(may()).toBe(false);
    own(0, 0, REFUSED);
    expect(may()).toBe(false);
    own(0);
    ran();
    expect(may()).toBe(true);
    expect(ran().filter(line => line.includes('10.0.0.1'))).toHaveLength(3);
    expect(may()).toBe(true);
    expect(ran()).toHaveLength(1);
  });
});
