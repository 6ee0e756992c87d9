import { spawn, type ChildProcess } from 'node:child_process';
import { createHash } from 'node:crypto';
import {
  copyFileSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { vi } from 'vitest';
import type { MasterReport } from '../../source/kubernetes/masters/node';
import { appliedCopy, keyOf } from '../../source/kubernetes/masters/files';
import { mastersScripts } from '../../source/kubernetes/masters/objects';
import { sha256 } from '../../source/engine/digest';
import { SEALING } from '../../source/hosts/paths';
import { isPrivate, sealedKey } from '../../source/kubernetes/masters/sealed';
import { seal, wrapKey } from '../../source/pki/seal';
import { HOST_KEY, KEY } from '../fakes/sealing';
import { processesOf } from '../support/processes';

const fakeKubectl = new URL('fake-kubectl', import.meta.url).pathname;

/** The Secret's files in the order of its list, with their modes. */
const FILES: readonly (readonly [path: string, mode: number])[] = [
  ['/etc/kubernetes/pki/ca.crt', 0o644],
  ['/etc/kubernetes/pki/ca.key', 0o600],
  ['/etc/kubernetes/pki/etcd/peer.key', 0o600],
  ['/etc/kubernetes/admin.conf', 0o600],
  ['/etc/kubernetes/keepalived/start.sh', 0o700],
  ['/etc/kubernetes/manifests/keepalived.yaml', 0o600],
  ['/etc/kubernetes/manifests/kube-scheduler.yaml', 0o600],
  ['/etc/kubernetes/manifests/kube-apiserver.yaml', 0o600],
];

/** Programs whose starts are counted, unless the shell has them built in. */
const COUNTED = 'base64 cat chmod date dd grep ls mkdir mkfifo mv rm sed sha256sum sleep sort tail'.split(
  ' ',
);

/** Runs the script in a directory that stands for a host's root, with a fake kubectl. */
export class MasterTrial {
  readonly root = mkdtempSync(join(tmpdir(), 'make-master-'));
  readonly #cluster = join(this.root, 'cluster');
  /** The files written without a turn; the control plane waits if etcd has to start first. */
  readonly paths: readonly string[];
  output = '';
  /** Whether the next `store` seals the private files, and the public host key for which it wraps the sealing key. */
  sealed = true;
  admitted: string | undefined = HOST_KEY.publicKey;
  /** The files that extra flags name in the next `store`. */
  named: readonly string[] = [];
  #child: ChildProcess | undefined;
  #version = 0;

  constructor(
    readonly shell: string,
    readonly first = false,
  ) {
    this.paths = FILES.map(([path]) => path).filter(path => first || !path.includes('/manifests/kube-'));
    for (const path of ['cluster', 'bin', 'proc/net', 'var/lib/etcd', 'etc/kubernetes/manifests'])
      mkdirSync(join(this.root, path), { recursive: true });
    copyFileSync(fakeKubectl, join(this.root, 'bin/kubectl'));
    for (const name of COUNTED) {
      const text = `#!/bin/sh\necho ${name} >>"$CLUSTER/ran"\nPATH=\${PATH#*:} exec ${name} "$@"\n`;
      writeFileSync(join(this.root, 'bin', name), text, { mode: 0o755 });
    }
    this.write(`${SEALING}/host.key`, HOST_KEY.privateKey);
    this.#mountConfigMap();
    this.write('/proc/net/tcp', '');
    this.apiserver(true);
    writeFileSync(join(this.#cluster, 'node'), 'label kubernetes.io/hostname\nruntime own://1.6\n');
    this.store('one');
  }

  /** Writes the ConfigMap as the kubelet does: each key is a link through ..data to the directory of its version. */
  #mountConfigMap(): void {
    for (const [key, text] of Object.entries(mastersScripts())) {
      this.write(`scripts/..version1/${key}`, text);
      symlinkSync(`..data/${key}`, join(this.root, 'scripts', key));
    }
    symlinkSync('..version1', join(this.root, 'scripts/..data'));
  }

  /** Whether an apiserver listens on the host. */
  apiserver(listens: boolean): void {
    this.write('/proc/net/tcp6', listens ? ' 0: 00000000:192B 00000000:0000 0A 00000000:00000000\n' : '');
  }

  /** Makes `date -r` fail from now on, as if the file were removed at that moment. */
  loseAges(): void {
    const date = `#!/bin/sh\n[ "$1" = -r ] && exit 1\nPATH=\${PATH#*:} exec date "$@"\n`;
    writeFileSync(join(this.root, 'bin/date'), date, { mode: 0o755 });
  }

  /** Makes sha256sum fail for a file from now on, as after an I/O error. */
  makeUnreadable(path: string): void {
    const others = `for one; do shift; [ "$one" = '${this.root}${path}' ] && code=1 || set -- "$@" "$one"; done`;
    const text = `#!/bin/sh\n${others}\n[ "$#$code" = 01 ] || PATH=\${PATH#*:} sha256sum "$@" || exit\nexit \${code:-0}\n`;
    writeFileSync(join(this.root, 'bin/sha256sum'), text, { mode: 0o755 });
  }

  /** Runs shell commands in the host's root, once: right after the script has next given a file to a program. */
  after(program: string, path: string, commands: string): void {
    const once = `case " $* " in *' ${this.root}${path} '*) rm "$0" && cd '${this.root}' && ${commands} ;; esac`;
    const text = `#!/bin/sh\nPATH=\${PATH#*:}\n${program} "$@"\ncode=$?\n${once}\nexit $code\n`;
    writeFileSync(join(this.root, 'half'), text, { mode: 0o755 });
    renameSync(join(this.root, 'half'), join(this.root, 'bin', program));
  }

  /** Whether the apiserver listens but does not answer yet. */
  set starting(starting: boolean) {
    const path = join(this.#cluster, 'starting');
    if (starting) writeFileSync(path, '');
    else rmSync(path, { force: true });
  }

  /** What the Secret has for a path in a version. */
  content(path: string, version: string): string {
    return `${path}\n${version}\n`;
  }

  /** Stores a version of all files, and of etcd's manifests; `reverted`: after an upgrade to that version. */
  store(version: string, reverted?: string): string {
    const folder = mkdtempSync(join(this.#cluster, 'secret-'));
    const lines = [...this.named.map(path => [path, 0o600] as const), ...FILES]
      .map(([path, mode]) => {
        const key = keyOf(this.named.includes(path) ? appliedCopy(path) : path);
        const content = this.content(path, version);
        if (this.sealed && isPrivate(key))
          writeFileSync(join(folder, sealedKey(key)), seal(Buffer.from(content), Buffer.from(KEY)));
        else writeFileSync(join(folder, key), content);
        return `${createHash('sha256').update(content).digest('hex')} ${mode.toString(8)} ${key} ${path}\n`;
      })
      .join('');
    const set = (key: string, value: string) => {
      writeFileSync(join(folder, key), value);
    };
    set('files', lines);
    set('address', '10.0.0.2');
    if (this.sealed) set('sealing-id', sha256(KEY));
    if (this.sealed && this.admitted !== undefined)
      writeFileSync(join(folder, 'sealing-key'), wrapKey(Buffer.from(KEY), this.admitted));
    if (reverted !== undefined) set('taken-back', reverted);
    set('etcd-cluster.yaml', 'apiVersion: v1\nkind: PodERROR\nmetadata: {name: etcd-cluster}\n');
    if (!this.first) set('etcd-init.yaml', 'apiVersion: v1\nkind: PodERROR\nmetadata: {name: etcd-init}\n');
    symlinkSync(folder, `${folder}.new`);
    renameSync(`${folder}.new`, join(this.#cluster, 'secret'));
    this.#change();
    return createHash('sha256').update(lines).digest('hex');
  }

  /** Sets the version that the apiserver reports. */
  runs(gitVersion: string): void {
    const path = join(this.#cluster, 'kubernetes');
    writeFileSync(`${path}.new`, JSON.stringify({ major: '1', gitVersion }, undefined, 2));
    renameSync(`${path}.new`, path);
  }

  turn(text: string): void {
    writeFileSync(join(this.#cluster, 'turn'), text);
    this.#change();
  }

  /** Makes the watch deliver an outdated turn. */
  late(turn: string): void {
    this.write('cluster/late', `secret 1 ${Buffer.from(turn).toString('base64')}\n`);
  }

  #change(): void {
    this.#version += 1;
    const path = join(this.#cluster, 'version');
    writeFileSync(`${path}.new`, String(this.#version));
    renameSync(`${path}.new`, path);
  }

  /** Ends the watch of the Secret, as an apiserver does after its timeout. */
  endWatch(): void {
    writeFileSync(join(this.#cluster, 'end'), '');
  }

  /** Makes the current watch hang without events, as when the VIP has moved to another host. */
  deafen(): void {
    writeFileSync(join(this.#cluster, 'deaf'), '');
  }

  /** How many programs were started so far, kubectl among them. */
  get started(): number {
    return (this.text('cluster/ran') ?? '').split('\n').length - 1;
  }

  set away(away: boolean) {
    if (away) writeFileSync(join(this.#cluster, 'away'), '');
    else rmSync(join(this.#cluster, 'away'));
  }

  start(environment: Readonly<Record<string, string>> = {}): void {
    const [file = 'sh', ...words] = this.shell.split(' ');
    const child = spawn(file, [...words, join(this.root, 'scripts/make-master.sh')], {
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
      env: {
        ...{ PATH: `${join(this.root, 'bin')}:${process.env['PATH'] ?? ''}`, CLUSTER: this.#cluster },
        ...{ ROOT: this.root, WORK: join(this.root, 'run'), INTERVAL: '0.05', PAUSES: '0.05' },
        ...{ SETTLING: '0.25', HOLDING: '1', LEARNING: '0.25' },
        ...{ NODE: 'master2', HOST_IP: '10.0.0.2', ENDPOINT: 'https://10.0.0.100:6443' },
        ...{ LABELS: 'role/master role/control-plane', TAINTS: 'role/master' },
        ...{ CRI_SOCKETS: 'other=/run/wrong.sock own=/run/cri.sock', ...environment },
      },
    });
    child.stdout.on('data', (bytes: Buffer) => (this.output += bytes.toString()));
    child.stderr.on('data', (bytes: Buffer) => (this.output += bytes.toString()));
    child.once('close', () => {
      if (this.#child === child) this.#child = undefined;
    });
    this.#child = child;
  }

  /** Whether the script's first process has exited, which ends a container. */
  get exited(): boolean {
    return this.#child?.exitCode !== null;
  }

  /** Kills the script and all its child processes. */
  async kill(): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child?.pid === undefined) return;
    const ended = new Promise(resolve => child.once('close', resolve));
    process.kill(-child.pid, 'SIGKILL');
    await ended;
  }

  async remove(): Promise<void> {
    await this.kill();
    rmSync(this.root, { recursive: true, force: true });
  }

  /** Waits for a condition, and shows the script's output on a timeout. */
  until(condition: () => boolean): Promise<void> {
    return vi.waitFor(
      () => {
        if (!condition()) throw new Error(`it did not come to it:\n${this.output}`);
      },
      { timeout: 30_000, interval: 20 },
    );
  }

  /** Waits until the script has nothing to do and no timer, and returns how many programs it has started. */
  async idle(): Promise<number> {
    let before: string | undefined;
    await this.until(() => {
      const all = processesOf(this.#child?.pid ?? 0);
      // The fake kubectl polls files where the real one waits for the apiserver.
      const watches = all.filter(({ command }) => command.includes(' --watch ')).map(({ pid }) => pid);
      const own = all.filter(
        ({ pid, parent, state }) => state !== 'Z' && !watches.includes(pid) && !watches.includes(parent),
      );
      const waits =
        watches.length > 0 &&
        this.text('cluster/end') === undefined &&
        own.every(({ state, command }) => state === 'S' && !/\bsleep /.test(command));
      // /proc is not read at one moment. Two equal readings show that no process has run between them.
      const [last, now] = [before, waits ? JSON.stringify([own, this.started]) : undefined];
      before = now;
      return now !== undefined && now === last;
    });
    return this.started;
  }

  text(path: string): string | undefined {
    const file = join(this.root, path);
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
  }

  mode(path: string): number {
    return statSync(join(this.root, path)).mode & 0o777;
  }

  list(path: string): readonly string[] {
    return readdirSync(join(this.root, path)).sort();
  }

  /** Writes atomically: the script would restore a file that is still empty. */
  write(path: string, text: string): void {
    const file = join(this.root, path);
    mkdirSync(dirname(file), { recursive: true });
    const half = join(this.root, 'half');
    writeFileSync(half, text);
    renameSync(half, file);
  }

  /** Removes atomically: the script would restore a directory during its removal. */
  drop(path: string): void {
    const away = mkdtempSync(join(this.root, 'dropped-'));
    renameSync(join(this.root, path), join(away, 'it'));
    rmSync(away, { recursive: true });
  }

  /** File by file, as `rm -r` does. */
  removeFolder(path: string): void {
    rmSync(join(this.root, path), { recursive: true });
  }

  /** Whether all files have the content of this version. */
  has(version: string): boolean {
    return this.paths.every(path => this.text(path) === this.content(path, version));
  }

  /** What was done to the node: "taint KEY=:EFFECT", "patch JSON". */
  get done(): readonly string[] {
    return (this.text('cluster/done') ?? '').split('\n').filter(line => line !== '');
  }

  /** The last patch of the node. */
  get patch():
    | { readonly labels: object; readonly report: MasterReport; readonly socket: string | undefined }
    | undefined {
    const line = this.done.filter(one => one.startsWith('patch ')).at(-1);
    if (line === undefined) return undefined;
    const { metadata } = JSON.parse(line.slice('patch '.length)) as {
      metadata: { labels: object; annotations: Record<string, string> };
    };
    const text = metadata.annotations['kube-el7-install/master'] ?? '';
    const socket = metadata.annotations['kubeadm.alpha.kubernetes.io/cri-socket'];
    return { labels: metadata.labels, report: JSON.parse(text) as MasterReport, socket };
  }

  get report(): Partial<MasterReport> {
    return this.patch?.report ?? {};
  }
}
