import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, lstatSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { apiAccess } from '../../source/cluster/access';
import type { Command } from '../../source/engine/host';
import { Secret } from '../../source/engine/secret';
import { SshHost } from '../../source/hosts/ssh';
import { SETTLE } from '../../source/hosts/ssh-files';
import { SshConnection } from '../../source/hosts/ssh-connection';
import { script } from '../../source/hosts/ssh-line';
import { askApi } from '../../source/kubernetes/api/api';
import { FakeHost } from '../support/fake-host';
import { FakeSsh } from './fake-ssh';
import { temporaryDirectory } from '../support/temporary-directory';
import { until } from '../support/until';

const HOSTILE = [
  '',
  ' ',
  "it's",
  `'; touch /tmp/x; '`,
  '$(id)',
  '`id`',
  '$HOME',
  '"',
  '\\',
  "\\'",
  'a\nb',
  '*',
  '~',
  '!!',
  '-n',
  '&& false',
  '#',
  'é',
];

let ssh: FakeSsh;
let connection: SshConnection;
let host: SshHost;
let directory: string;

beforeEach(() => {
  // As with a proxy in /etc/profile.d.
  ssh = new FakeSsh('export https_proxy=http://proxy:3128; exec /bin/sh -c "$1"');
  directory = temporaryDirectory();
  connection = new SshConnection({ hostname: 'master2', address: '10.0.0.2', user: 'root' }, ssh.program);
  host = new SshHost(connection);
});

afterEach(async () => {
  await connection.close();
  ssh.remove();
});

function path(name: string): string {
  return join(directory, name);
}

describe('commands over ssh', () => {
  it('get their arguments unchanged', async () => {
    const { stdout } = await host.query({ file: 'printf', args: ['%s\\0', ...HOSTILE] });
    expect(stdout.split('\0').slice(0, -1)).toEqual(HOSTILE);
  });

  it('get their environment variables unchanged, and inherit no others', async () => {
    const env = Object.fromEntries(HOSTILE.map((value, at) => [`HOSTILE_${at}`, value]));
    for (const [name, value] of Object.entries(env)) {
      const { stdout } = await host.query({ file: 'printenv', args: [name], env });
      expect(stdout).toBe(`${value}\n`);
    }
    const marked = new SshHost(connection, { run: 'run-1' });
    const { stdout } = await marked.query({ file: 'env', args: [] });
    expect(stdout).toMatch(/^PATH=.*\nHOME=\/root\nLC_ALL=C\nKUBE_EL7_INSTALL_RUN=run-1\n$/);
  });

  it('run through sudo if the user is not root, which is asked once for many of them', async () => {
    ssh.provide('sudo', 'echo "$1 $2" >>"$0.log"; shift 2; exec "$@"');
    const admin = new SshConnection({ hostname: 'm2', address: '10.0.0.2', user: 'admin' }, ssh.program);
    const there = new SshHost(admin);
    await Promise.all(Array.from({ length: 200 }, (_, at) => there.stat(path(String(at)))));
    expect(readFileSync(join(ssh.directory, 'bin/sudo.log'), 'utf8')).toBe('-n --\n');
    expect((await there.query(script('echo $KUBE_EL7_INSTALL_LOGIN'))).stdout).toBe('admin\n');
    await admin.close();
  });

  it('are refused with a null byte, which would end the text that the shell reads', async () => {
    await expect(host.read(`x\0touch ${path('made')} #`)).rejects.toThrow('null byte');
    expect(await host.list(directory)).toEqual([]);
  });
});

describe('the connection', () => {
  it('has a few sessions for any number of commands, checks host keys, never prompts, and uses the given key', async () => {
    const keyed = new SshConnection(
      { hostname: 'm2', address: '10.0.0.2', user: 'admin', keyFile: '/root/key' },
      ssh.program,
    );
    ssh.refuse('sudo is not there');
    await keyed.run({ file: 'true', args: [] }, { timeoutMs: 60_000 }).catch(() => undefined);
    const [login = []] = ssh.calls;
    for (const word of ['BatchMode=yes', 'StrictHostKeyChecking=yes', 'IdentitiesOnly=yes', '/root/key']) {
      expect(login).toContain(word);
    }
    expect(login.slice(-3, -1)).toEqual(['admin@10.0.0.2', '--']);
    await keyed.close();

    ssh.accept();
    const echoed = Array.from({ length: 100 }, (_, at) => String(at));
    const results = await Promise.all(echoed.map(word => host.query({ file: 'printf', args: [word] })));
    expect(results.map(({ stdout }) => stdout)).toEqual(echoed);
    const masters = ssh.calls.slice(1);
    expect(masters.length).toBeLessThanOrEqual(7);
    const [socket] = masters[0]?.filter(word => word.startsWith('ControlPath=')) ?? [];
    const parent = join((socket ?? '').slice('ControlPath='.length), '..');
    expect(lstatSync(parent).mode & 0o777).toBe(0o700);
    await connection.close();
    expect(existsSync(parent)).toBe(false);
  });

  it.each([
    [
      'ssh-host-key',
      'No ED25519 host key is known for 10.0.0.2 and you have requested strict checking.\nHost key verification failed.\n',
      /is not in known_hosts/,
    ],
    [
      'ssh-host-key',
      '@@@@@@@\n@    WARNING: REMOTE HOST IDENTIFICATION HAS CHANGED!     @\n@@@@@@@\nHost key verification failed.\n',
      /different host key than before/,
    ],
    ['ssh-login', 'root@10.0.0.2: Permission denied (publickey,password).\n', /refuses the login of root/],
    ['ssh-unreachable', 'ssh: connect to host 10.0.0.2 port 22: No route to host\n', /cannot be reached/],
    ['ssh-unreachable', '/root/.ssh/config: line 3: Bad configuration option: x\n', /its own configuration/],
    ['ssh-unreachable', 'Unable to negotiate with 10.0.0.2: no matching cipher found.\n', /in common/],
    ['ssh-unreachable', 'ssh_exchange_identification: Connection closed by remote host\n', /closes ssh co/],
    ['ssh-unreachable', 'ssh: connect to host 10.0.0.2 port 22: Connection refused\n', /cannot be reached/],
  ])('that cannot be opened fails with %s', async (code, logLine, message) => {
    ssh.refuse(logLine);
    await expect(host.read('/etc/hosts')).rejects.toMatchObject({
      report: {
        code,
        message: expect.stringMatching(message) as string,
        hint: expect.stringContaining('ssh root@10.0.0.2') as string,
      },
    });
    ssh.accept();
    expect(await host.read(path('none'))).toBeUndefined();
  });

  it('is opened again if the host key is known only by the name, as `ssh NAME` leaves it', async () => {
    const byName = new FakeSsh(
      `[ "$alias" ] || { echo 'Host key verification failed.' >&2; exit 255; }; exec /bin/sh -c "$1"`,
    );
    const named = new SshConnection({ hostname: 'm2', address: '10.0.0.2' }, byName.program);
    const ask = () => named.run({ file: 'true', args: [] }, { timeoutMs: 60_000 });
    expect(await ask()).toMatchObject({ code: 0 });
    (await named.login.open()).stdin.end();
    expect(byName.calls.map(call => call.includes('HostKeyAlias=m2'))).toEqual([false, true, true]);
    await named.close();
    byName.remove();
  });

  it('that is closed after the host key was found by the name does not blame the key', async () => {
    const closing = new FakeSsh(
      `if [ "$alias" ]; then echo 'Connection closed by 10.0.0.2'; else echo 'Host key verification failed.'; fi >&2; exit 255`,
    );
    const named = new SshConnection({ hostname: 'm2', address: '10.0.0.2' }, closing.program);
    await expect(named.login.open()).rejects.toThrow('m2 closes ssh connections');
    await named.close();
    closing.remove();
  });

  it('distinguishes a missing local ssh from a missing remote sudo', async () => {
    const target = { hostname: 'm2', address: '10.0.0.2', user: 'admin' };
    const programless = new SshConnection(target, join(ssh.directory, 'none'));
    const ask = (one: SshConnection) => one.run({ file: 'true', args: [] }, { timeoutMs: 60_000 });
    await expect(ask(programless)).rejects.toMatchObject({ report: { code: 'ssh-program' } });
    ssh.provide('sudo', 'echo "bash: sudo: command not found" >&2; exit 127');
    const sudoless = new SshConnection(target, ssh.program);
    await expect(ask(sudoless)).rejects.toMatchObject({ report: { code: 'ssh-sudo' } });
    await Promise.all([programless.close(), sudoless.close()]);
  });

  it('fails with ssh-sudo if sudo requires a password', async () => {
    const admin = new SshConnection({ hostname: 'm2', address: '10.0.0.2', user: 'admin' }, ssh.program);
    ssh.provide('sudo', 'echo "sudo: a password is required" >&2; exit 1');
    await expect(admin.run({ file: 'true', args: [] }, { timeoutMs: 60_000 })).rejects.toMatchObject({
      report: { code: 'ssh-sudo', seen: ['sudo: a password is required'] },
    });
    await admin.close();
  });

  it('that is lost is distinguished from a program that exits with 255', async () => {
    expect((await host.query({ file: 'sh', args: ['-c', 'exit 255'] })).code).toBe(255);
    const logLine = 'echo "client_loop: send disconnect: Broken pipe" >&2; exit 255';
    expect((await host.query({ file: 'sh', args: ['-c', logLine] })).code).toBe(255);
    const waiting = host.query(script('echo "Permission denied" >&2; echo >"$1"; sleep 5', path('begun')));
    await until(() => existsSync(path('begun')));
    ssh.drop();
    await expect(waiting).rejects.toMatchObject({
      report: { code: 'ssh-unreachable', message: 'The connection to master2 (10.0.0.2) was lost.' },
    });
    expect(await host.list(directory)).toEqual(['begun']);
  });
});

describe('programs on another host', () => {
  it('get their input, and return output and exit code: 127 if missing, 124 on timeout', async () => {
    const command = { ...script('cat; echo b >&2; exit 7'), input: new Secret("in'put\n") };
    expect(await host.query(command)).toEqual({ code: 7, stdout: "in'put\n", stderr: 'b\n' });
    expect(ssh.calls.flat().join('\n')).not.toContain("in'put");
    expect((await host.query({ file: 'no-such-program', args: [] })).code).toBe(127);
    expect((await host.query({ file: 'sleep', args: ['1000'] }, { timeoutMs: 1000 })).code).toBe(124);
  });

  it('stream their output line by line', async () => {
    const seen: string[] = [];
    const command = { ...script('cat; echo b >&2; exit 3'), input: 'a\n', env: { X: "it's" } };
    const result = await host.execute(command, {
      timeoutMs: 60_000,
      onLine: (stream, line) => seen.push(`${stream} ${line}`),
    });
    expect(result).toEqual({ code: 3, stdout: 'a\n', stderr: 'b\n' });
    expect(seen.sort()).toEqual(['stderr b', 'stdout a']);
    expect((await host.execute({ file: 'sleep', args: ['1000'] }, { timeoutMs: 1000 })).code).toBe(124);
    expect((await host.execute({ file: 'no-such-program', args: [] }, { timeoutMs: 60_000 })).code).toBe(127);
  });

  it('run to completion if the connection is lost', async () => {
    const [go, done] = [path('go'), path('done')];
    const text = `echo begun; until [ -e "$1" ]; do sleep 0.05; done; seq 100000 && seq 100000 >&2 && touch "$2"`;
    const seen: string[] = [];
    const result = host.execute(script(text, go, done), {
      timeoutMs: 60_000,
      onLine: (_, line) => seen.push(line),
    });
    await until(() => seen.includes('begun'));
    await Promise.all([
      expect(result).rejects.toMatchObject({ report: { code: 'ssh-unreachable' } }),
      connection.close(),
    ]);
    writeFileSync(go, '');
    await until(() => existsSync(done));
  });

  it('do not hold up reads or other programs, and are left running when the run stops', async () => {
    const stop = new AbortController();
    const slow = Array.from({ length: 6 }, (_, at) =>
      host.execute(
        script('echo >"$1/$2"; until [ -e "$1/go" ]; do sleep 0.1; done; rm "$1/$2"', directory, `${at}`),
        {
          timeoutMs: 60_000,
          signal: stop.signal,
        },
      ),
    );
    await until(() => readdirSync(directory).length === 6);
    expect(await host.list(directory)).toHaveLength(6);
    stop.abort();
    expect((await Promise.all(slow)).map(({ code }) => code)).toEqual(slow.map(() => 130));
    await host.write(path('go'), Buffer.alloc(0), 0o600);
    await until(() => readdirSync(directory).length === 1);
  });

  it('do not get the late output of a daemon that an earlier one has left, or its unread input', async () => {
    const daemon = script('(sleep 0.3; echo late; echo late >&2; sleep 3) & echo started');
    const first = await host.execute({ ...daemon, input: 'x'.repeat(300_000) }, { timeoutMs: 60_000 });
    expect(first).toEqual({ code: 0, stdout: 'started\n', stderr: '' });
    expect(await host.query(script('sleep 0.5; cat; echo own'))).toEqual({
      code: 0,
      stdout: 'own\n',
      stderr: '',
    });
  });

  it("get a local program's output as their input", async () => {
    const command = { file: 'wc', args: ['-l'], piped: { file: 'seq', args: ['200000'] } };
    expect((await host.execute(command, { timeoutMs: 60_000 })).stdout).toBe('200000\n');
    expect((await host.query(script('echo next'))).stdout).toBe('next\n');
  });
});

describe('a look at a file', () => {
  it('may take any time while bytes arrive', async () => {
    const { code, stdout } = await connection.look(
      'for n in 1 2 3 4 5; do sleep 0.5; printf $n; done',
      '',
      2000,
    );
    expect([code, stdout.toString()]).toEqual([0, '12345']);
  });

  it('that stays silent ends, and those behind it are still answered', async () => {
    const [stuck, next] = await Promise.all([connection.look('sleep 5', '', 200), host.list(directory)]);
    expect([stuck.code, next]).toEqual([124, []]);
  });
});

describe('programs that an interrupted run left on another host', () => {
  const variable = `KUBE_EL7_TEST_${process.pid}`;
  const settle = (run: string, seconds: string) => host.query(script(SETTLE, variable, run, seconds));

  it('are waited for, unlike the programs of the current run', async () => {
    expect((await settle('new', '0')).code).toBe(0);
    const child = spawn('sh', ['-c', 'echo up; read line', 'begun'], {
      env: { PATH: '/bin', [variable]: 'old' },
    });
    await once(child.stdout, 'data');
    expect((await settle('old', '0')).code).toBe(0);
    const { code, stdout } = await settle('new', '0');
    expect([code, stdout]).toEqual([1, 'sh -c echo up; read line begun \n']);
    const waiting = settle('new', '600');
    child.stdin.end('\n');
    expect((await waiting).code).toBe(0);
    expect(child.exitCode).toBe(0);
  });

  it('cause ssh-busy if they keep running, and are checked again on the next call', async () => {
    let busy = true;
    const connectionOf = {
      target: connection.target,
      look: connection.look.bind(connection),
      run: (command: Command) => {
        const isSettling = command.args.some(word => word.includes('left()'));
        return Promise.resolve({ code: isSettling && busy ? 1 : 0, stdout: 'yum install\n', stderr: '' });
      },
    };
    const announced: string[] = [];
    const onLeftovers = (commands: readonly string[]) => () => void announced.push(...commands);
    const marked = new SshHost(
      { ...connectionOf, connect: connection.connect.bind(connection) },
      { run: 'new', onLeftovers },
    );
    await expect(marked.read('/x')).rejects.toMatchObject({
      report: { code: 'ssh-busy', seen: ['yum install'] },
    });
    busy = false;
    await marked.remove('/x');
    expect(announced).toEqual(['on master2: yum install']);
  });
});

it("a step on another master reads and changes the API through the installer's host", async () => {
  const here = new FakeHost()
    .respond(/./, () => ({ status: 200, headers: {}, body: '{}', roundTripMs: 1 }))
    .accept(() => undefined);
  const other = new SshHost(connection, {
    here: { host: here, files: new Map() },
    merge: one => here.merge(one),
  });
  const access = apiAccess({ hostname: 'master2', address: '10.0.0.2' });
  expect((await askApi(other, access, '/version')).kind).toBe('found');
  await other.merge({ url: 'https://10.0.0.2:6443/api/v1/nodes/master2', body: '{}' });
  expect(here.changes).toEqual([{ kind: 'merge', what: 'https://10.0.0.2:6443/api/v1/nodes/master2' }]);
});
