import { spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { etcdManifests } from '../../source/kubernetes/etcd/manifests';
import { settings } from '../inputs/load-settings';
import { CONNECTED, HEADER, LISTENING } from './sockets';
import { temporaryDirectory } from '../support/temporary-directory';
import { NODE_SHELLS } from '../support/shells';

const SCRIPT = join(__dirname, '../../templates/swap-etcd.sh');
const MASTERS = [
  { hostname: 'master1', address: '10.0.0.1' },
  { hostname: 'master2', address: '10.0.0.2' },
];
let directory: string;
let init: string;
let cluster: string;
let waiting: string;
const at = (name: string): string => join(directory, 'manifests', name);

beforeEach(async () => {
  directory = temporaryDirectory();
  mkdirSync(join(directory, 'manifests'));
  mkdirSync(join(directory, 'net'));
  sockets(CONNECTED);
  const made = etcdManifests(await settings({}), MASTERS, 1);
  init = (made.init ?? '').replace('kind: PodERROR', 'kind: Pod');
  waiting = made.cluster;
  cluster = waiting.replace('kind: PodERROR', 'kind: Pod');
  writeFileSync(at('etcd-init.yaml'), init, { mode: 0o600 });
  writeFileSync(at('etcd-cluster.yaml'), waiting, { mode: 0o600 });
  writeFileSync(at('kube-apiserver.yaml'), 'kind: Pod\n');
});

function sockets(text: string): void {
  writeFileSync(join(directory, 'net/tcp'), HEADER);
  writeFileSync(join(directory, 'net/tcp6'), text);
}

function environment(vip = ''): NodeJS.ProcessEnv {
  return { ...process.env, MANIFESTS: join(directory, 'manifests'), NET: join(directory, 'net'), VIP: vip };
}

/** The addresses of the host, as the kernel lists them. */
function addresses(...all: readonly string[]): void {
  const entries = all.map(one => `           |-- ${one}\n              /32 host LOCAL\n`).join('');
  writeFileSync(join(directory, 'net/fib_trie'), `Local:\n  +-- 0.0.0.0/0 3 0 5\n${entries}`);
}

function swap(
  [program = '', ...args]: readonly string[],
  vip = '',
): { status: number | null; stdout: string } {
  const script = readFileSync(SCRIPT, 'utf8');
  const { status, stdout } = spawnSync(program, [...args, '-c', script], {
    env: environment(vip),
    encoding: 'utf8',
  });
  return { status, stdout };
}

/** Starts the script in the background with -x, so that the trace shows which checks have run. */
function startTrial(
  [program = '', ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  heard: (text: string) => unknown,
) {
  const child = spawn(program, [...args, '-x', '-c', readFileSync(SCRIPT, 'utf8')], { env });
  child.stderr.on('data', (bytes: Buffer) => void heard(bytes.toString()));
  return { child, ended: new Promise<number | null>(resolve => child.on('close', resolve)) };
}

function expectSwapped(): void {
  expect(readdirSync(join(directory, 'manifests')).sort()).toEqual([
    'etcd-cluster.yaml',
    'kube-apiserver.yaml',
  ]);
  expect(readFileSync(at('etcd-cluster.yaml'), 'utf8')).toBe(cluster);
  expect(statSync(at('etcd-cluster.yaml')).mode & 0o777).toBe(0o600);
}

describe.each(NODE_SHELLS.map(shell => [shell, shell.split(' ')] as const))(
  'swap-etcd.sh in %s',
  (_, shell) => {
    it('replaces the init pod with the cluster pod', () => {
      expect(swap(shell).status).toBe(0);
      expectSwapped();
    });

    it('changes nothing on a second run', () => {
      swap(shell);
      const before = statSync(at('etcd-cluster.yaml'));
      expect(swap(shell).status).toBe(0);
      expectSwapped();
      const after = statSync(at('etcd-cluster.yaml'));
      expect([after.ino, after.mtimeMs]).toEqual([before.ino, before.mtimeMs]);
    });

    it('reaches the same result wherever it was interrupted', () => {
      const hidden = (): void => {
        rmSync(at('etcd-init.yaml'));
        writeFileSync(at('.etcd-init.yaml'), init);
      };
      const cuts: readonly (() => void)[] = [
        hidden,
        () => {
          hidden();
          writeFileSync(at('.etcd-cluster.yaml'), cluster.slice(0, 40));
        },
        () => {
          hidden();
          writeFileSync(at('etcd-cluster.yaml'), cluster, { mode: 0o600 });
        },
        // Somebody has put the init pod back in between.
        () => {
          writeFileSync(at('etcd-cluster.yaml'), cluster, { mode: 0o600 });
        },
      ];
      for (const cut of cuts) {
        writeFileSync(at('etcd-init.yaml'), init, { mode: 0o600 });
        writeFileSync(at('etcd-cluster.yaml'), waiting, { mode: 0o600 });
        cut();
        expect(swap(shell).status).toBe(0);
        expectSwapped();
      }
    });

    it('waits while the init pod listens, and briefly restores its manifest if the kubelet does not stop it', async () => {
      sockets(LISTENING);
      let traced = '';
      const env = { ...environment(), ENDING: '20', SETTLE: '10' };
      const { ended } = startTrial(shell, env, text => (traced += text));
      const looks = (): number => traced.match(/^\+ grep -q '?:094/gm)?.length ?? 0;
      const shown = (): boolean => existsSync(at('etcd-init.yaml'));
      await expect.poll(looks, { timeout: 20_000 }).toBeGreaterThanOrEqual(4);
      // Like a kubelet of 1.22 to 1.26 that has only just started (kubernetes#112814).
      for (const there of [false, true, false]) await expect.poll(shown, { timeout: 20_000 }).toBe(there);
      expect(readFileSync(at('etcd-cluster.yaml'), 'utf8')).toBe(waiting);
      sockets(CONNECTED);
      expect(await ended).toBe(0);
      expectSwapped();
    }, 60_000);

    it.each([
      ['does not exist', undefined],
      ['is empty', ''],
      ['is something else', 'kind: ConfigMap\n'],
    ])('changes nothing if the manifest of the cluster pod %s', (_name, text) => {
      if (text === undefined) rmSync(at('etcd-cluster.yaml'));
      else writeFileSync(at('etcd-cluster.yaml'), text);
      const { status, stdout } = swap(shell);
      expect(status).toBe(1);
      expect(stdout).toMatch(/nothing is changed/);
      expect(readFileSync(at('etcd-init.yaml'), 'utf8')).toBe(init);
    });
  },
);

describe.each(NODE_SHELLS.map(shell => [shell, shell.split(' ')] as const))(
  'VIP handover of a swap in %s',
  (_, shell) => {
    const VIP = '10.0.0.100';
    const MANIFEST = 'kind: Pod\nmetadata: {name: keepalived}\n';
    let child: ReturnType<typeof spawn>;
    let ended: Promise<number | null>;
    let output = '';

    beforeEach(() => {
      output = '';
      writeFileSync(at('keepalived.yaml'), MANIFEST, { mode: 0o600 });
      addresses('10.0.0.1', VIP);
      sockets(LISTENING);
    });

    const begin = (more: NodeJS.ProcessEnv = {}): void => {
      ({ child, ended } = startTrial(shell, { ...environment(VIP), ...more }, text => (output += text)));
    };
    const until = (condition: () => boolean): Promise<void> =>
      expect.poll(condition, { timeout: 20_000 }).toBe(true);
    /** How often the script has checked for the VIP on this host. */
    const looks = (): number => output.match(/^\+ grep -q -e '?-- 10\.0\.0\.100/gm)?.length ?? 0;
    const handed = (): boolean => existsSync(at('.keepalived.yaml')) && !existsSync(at('keepalived.yaml'));

    it('stops keepalived, then etcd, and restores keepalived once etcd listens again', async () => {
      begin();
      for (const look of [2, 4]) {
        await until(() => looks() >= look);
        expect(handed()).toBe(true);
        expect(existsSync(at('etcd-init.yaml'))).toBe(true);
      }
      addresses('10.0.0.1');
      await until(() => !existsSync(at('etcd-init.yaml')));
      sockets(CONNECTED);
      await until(() => readFileSync(at('etcd-cluster.yaml'), 'utf8') === cluster);
      const sought = (): number => output.match(/^\+ grep -q '?:094\[B\] /gm)?.length ?? 0;
      for (const look of [2, 4]) {
        await until(() => sought() >= look);
        expect(handed()).toBe(true);
      }
      sockets(LISTENING);
      expect(await ended).toBe(0);
      expect(readFileSync(at('keepalived.yaml'), 'utf8')).toBe(MANIFEST);
      rmSync(at('keepalived.yaml'));
      expectSwapped();
    }, 60_000);

    it('restores keepalived on SIGTERM, or on the next run after SIGKILL', async () => {
      begin();
      await until(handed);
      child.kill('SIGTERM');
      expect(await ended).not.toBe(0);
      expect(readFileSync(at('keepalived.yaml'), 'utf8')).toBe(MANIFEST);
      begin();
      await until(handed);
      child.kill('SIGKILL');
      await ended;
      expect(handed()).toBe(true);
      addresses('10.0.0.1');
      sockets(CONNECTED);
      begin();
      await until(() => readFileSync(at('etcd-cluster.yaml'), 'utf8') === cluster);
      sockets(LISTENING);
      expect(await ended).toBe(0);
      rmSync(at('keepalived.yaml'));
      expectSwapped();
    }, 60_000);

    it('keeps a keepalived manifest that somebody else has restored', async () => {
      writeFileSync(at('.keepalived.yaml'), 'older\n');
      addresses('10.0.0.1');
      sockets(CONNECTED);
      begin();
      await until(() => readFileSync(at('etcd-cluster.yaml'), 'utf8') === cluster);
      sockets(LISTENING);
      expect(await ended).toBe(0);
      expect(readFileSync(at('keepalived.yaml'), 'utf8')).toBe(MANIFEST);
      expect(existsSync(at('.keepalived.yaml'))).toBe(false);
    }, 60_000);

    it('leaves keepalived alone if this host does not hold the VIP, or no VIP is given', () => {
      sockets(CONNECTED);
      const before = statSync(at('keepalived.yaml')).ino;
      for (const [vip, own] of [
        [VIP, '10.0.0.1'],
        [VIP, '10.0.0.10'],
        [VIP, '10.0.0.1001'],
        ['', VIP],
      ] as const) {
        addresses(own);
        writeFileSync(at('etcd-init.yaml'), init, { mode: 0o600 });
        writeFileSync(at('etcd-cluster.yaml'), waiting, { mode: 0o600 });
        const { status, stdout } = swap(shell, vip);
        expect(status).toBe(0);
        expect(stdout).not.toContain('keepalived');
        expect(statSync(at('keepalived.yaml')).ino).toBe(before);
      }
    });
  },
);
