import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { chmod, copyFile, mkdir, open, readdir, readFile, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { Advice } from '../../../engine/advice';
import type { HostReader } from '../../../engine/host';
import { ask, lines } from '../../../hosts/ask';
import { digestIn } from '../../../packages/downloads';
import { NOT_EXECUTABLE } from '../../../hosts/program';
import { CRICTL_VERSION, pluginsFor } from '../../../packages/official-binaries';
import { packageVersion } from '../../../versions/table';
import { fits } from '../../../steps/node/packages';
import type { PackageInputs, Program, ProgramName } from '../../../packages/rpm/specifications';

const NODE = /^kubernetes-(node|server)-.*\.tar\.gz$/;

/** The arguments that print a program's version, and the archives that contain it. `loopback` stands for all CNI plugins. */
const PROGRAMS: Readonly<Record<ProgramName, readonly [asked: readonly string[], archives: RegExp]>> = {
  kubelet: [['--version'], NODE],
  kubeadm: [['version'], NODE],
  kubectl: [['version', '--client'], NODE],
  loopback: [[], /^cni-(plugins-.*|amd64-v0\.5\.\d+)\.tgz$/],
  crictl: [['--version'], /^crictl-.*\.tar\.gz$/],
};
const NAMES = Object.keys(PROGRAMS) as readonly ProgramName[];
const MINUTES_10 = 10 * 60_000;

/** A program, with the downloaded file that it comes from. */
interface Candidate {
  readonly name: ProgramName;
  readonly path: string;
  readonly from: string;
}

/**
 * Finds the programs in a folder of downloads: release archives, or their contents. Returns all problems at once.
 * `work` is a folder for unpacked files. `version` defaults to the kubelet's version.
 */
export async function findPrograms(
  host: HostReader,
  folder: string,
  work: string,
  version?: string,
): Promise<PackageInputs | readonly Advice[]> {
  await rm(work, { recursive: true, force: true });
  const { candidates, problems, missing } = await candidatesIn(host, folder, work);
  const found: Partial<Record<ProgramName, Program>> = {};
  let wanted = version;
  for (const name of NAMES) {
    const faults: Advice[] = [];
    for (const candidate of candidates.filter(one => one.name === name)) {
      const program = await examined(host, candidate, `${work}/.${name}`, wanted);
      if ('version' in program) found[name] ??= program;
      else faults.push(program);
    }
    if (found[name] === undefined) problems.push(...faults);
    wanted ??= found.kubelet?.version;
  }
  problems.push(...downloads(folder, missing, wanted));
  const { kubelet, kubeadm, kubectl, loopback, crictl } = found;
  if (problems.length > 0 || !kubelet || !kubeadm || !kubectl || !loopback || !crictl) return problems;
  return { programs: { kubelet, kubeadm, kubectl, loopback, crictl }, plugins: await pluginsIn(loopback) };
}

/** All CNI plugins are in one folder, in which an operator may have other files. */
async function pluginsIn({ path }: Program): Promise<readonly string[]> {
  const plugins: string[] = [];
  for (const entry of await readdir(dirname(path), { withFileTypes: true })) {
    const file = join(dirname(path), entry.name);
    if (!entry.isFile() || !/^(?!kube|cri)[a-z-]+$/.test(entry.name)) continue;
    if (await isExecutable(file)) plugins.push(file);
  }
  return plugins;
}

/** Lists the candidate programs in a folder, and unpacks the valid archives. */
async function candidatesIn(host: HostReader, folder: string, work: string) {
  const candidates: Candidate[] = [];
  const problems: Advice[] = [];
  const missing = new Set(NAMES);
  for (const file of await filesBelow(folder, ['.'])) {
    const [from, base] = [join(folder, file), basename(file)];
    const names = NAMES.filter(name => name === base || PROGRAMS[name][1].test(base));
    if (names.length === 0) continue;
    const into = join(work, file);
    const fault =
      (await checksumFault(from)) ?? (isProgram(file) ? undefined : await unpack(host, from, into));
    if (fault !== undefined) {
      problems.push(fault);
      for (const name of names) missing.delete(name);
    } else if (isProgram(file)) candidates.push(candidate(from, from));
    else {
      const inside = (await filesBelow(into, ['.'])).filter(isProgram);
      candidates.push(...inside.map(one => candidate(join(into, one), from)));
    }
  }
  for (const { name } of candidates) missing.delete(name);
  return { candidates, problems, missing: [...missing] };
}

const AGAIN = 'Download it again.';

/** Unpacks an archive. Returns the reason if that fails. */
async function unpack(host: HostReader, archive: string, folder: string): Promise<Advice | undefined> {
  await mkdir(folder, { recursive: true });
  // The archive of a server has images too, which are large.
  const args = ['-xzf', archive, '-C', folder, '--no-same-owner', '--exclude=*.tar', '--exclude=*.tar.gz'];
  const { code, stderr } = await ask(host, 'tar', args, MINUTES_10);
  if (code === 0) return undefined;
  const isFull = /No space left|quota exceeded|Wrote only \d+ of/i.test(stderr);
  return {
    message: `${archive} cannot be unpacked: ${lines(stderr)[0] ?? ''}.`,
    fix: isFull ? `Free space on the file system of ${folder}, or put the output on another one.` : AGAIN,
  };
}

function isProgram(file: string): boolean {
  return Object.hasOwn(PROGRAMS, basename(file));
}

function candidate(path: string, from: string): Candidate {
  return { name: basename(path) as ProgramName, path, from };
}

/** Compares a download with the checksums beside it. */
async function checksumFault(path: string): Promise<Advice | undefined> {
  for (const kind of ['sha512', 'sha256'] as const) {
    const text = await readFile(`${path}.${kind}`, 'utf8').catch(() => undefined);
    if (text === undefined) continue;
    const digest = digestIn(text, kind);
    if (digest === undefined) {
      return {
        message: `${path}.${kind} is not a checksum: it may be a server's error page.`,
        fix: 'Download that file again, with `curl -fLO`. If the server does not have it, delete it: old releases have other kinds of checksums.',
      };
    }
    const hash = createHash(kind);
    for await (const piece of createReadStream(path)) hash.update(piece as Buffer);
    if (digest !== hash.digest('hex'))
      return { message: `${path} does not have the checksum in ${basename(path)}.${kind}.`, fix: AGAIN };
  }
  return undefined;
}

/** What is wrong with a program, or its version. It is run from a copy, because downloaded files are not executable. */
async function examined(
  host: HostReader,
  { name, path, from }: Candidate,
  copy: string,
  wanted: string | undefined,
): Promise<Program | Advice> {
  const what = path === from ? path : `${name} in ${from}`;
  if (!(await isExecutable(path))) {
    return { message: `${what} is not a program for x86_64.`, fix: 'Download the file for linux and amd64.' };
  }
  await mkdir(dirname(copy), { recursive: true });
  await copyFile(path, copy);
  await chmod(copy, 0o755);
  const { code, stdout, stderr } = await ask(host, copy, PROGRAMS[name][0]);
  if (code === NOT_EXECUTABLE) {
    const message = `${what} cannot be run in ${dirname(copy)} to read its version.`;
    return { message, fix: 'Put the output on a file system that is not mounted with noexec (see findmnt).' };
  }
  // CNI plugins before 0.8 do not print their version, but the name of their archive contains it.
  const archive = name === 'loopback' ? basename(from, '.tgz') : '';
  const [, version] =
    /(?:\bv|version )(\d+\.\d+\.\d+[\w.+-]*)/.exec(`${stdout}\n${stderr}\n${archive}`) ?? [];
  if (version === undefined) {
    const message = `${what} does not report its version: ${lines(stderr)[0] ?? 'it prints nothing'}`;
    return { message, fix: 'Download it again, as a release archive if there is one.' };
  }
  if (version.includes('-')) {
    return { message: `${what} is version ${version}, not a release.`, fix: downloadOf(name, wanted) };
  }
  const right =
    name === 'crictl'
      ? undefined
      : name === 'loopback'
        ? pluginsFor(wanted).pattern
        : programVersion(name, wanted);
  if (right === undefined || fits(version, right)) return { path, version };
  const or = name === 'loopback' ? '' : `, or use --kube-version ${version}`;
  return {
    message: `${what} has version ${version}, not ${right}.`,
    fix: `${downloadOf(name, wanted)}${or}`,
  };
}

/** Whether a file is a program for this architecture (ELF: e_machine), or a script. */
async function isExecutable(path: string): Promise<boolean> {
  const file = await open(path);
  const begin = Buffer.alloc(20);
  await file.read(begin, 0, begin.length, 0).finally(() => file.close());
  const kind = begin.toString('latin1', 0, 4);
  return kind.startsWith('#!') || (kind === '\x7fELF' && begin.readUInt16LE(18) === 62);
}

/** The version of one of Kubernetes' programs for a version of Kubernetes. */
function programVersion(name: ProgramName, kubernetes: string | undefined): string | undefined {
  return kubernetes && packageVersion(name, kubernetes);
}

/** Where a program can be downloaded. */
function downloadOf(name: ProgramName, kubernetes?: string): string {
  if (name === 'loopback') {
    const { best } = pluginsFor(kubernetes);
    // The plugins have had a project of their own since 0.6.
    const project = best.startsWith('0.5.') ? 'cni' : 'plugins';
    return `Download cni-plugins for linux and amd64 from https://github.com/containernetworking/${project}/releases/tag/v${best}`;
  }
  if (name === 'crictl') {
    return `Download crictl for linux and amd64 from https://github.com/kubernetes-sigs/cri-tools/releases/tag/v${CRICTL_VERSION}`;
  }
  return `Download https://dl.k8s.io/v${programVersion(name, kubernetes) ?? 'VERSION'}/kubernetes-node-linux-amd64.tar.gz`;
}

/** The missing programs as problems, one for each archive to download. */
function downloads(folder: string, missing: readonly ProgramName[], kubernetes: string | undefined) {
  return [...new Set(missing.map(name => downloadOf(name, kubernetes)))].map(fix => {
    const names = missing.filter(name => downloadOf(name, kubernetes) === fix).join(', ');
    return { message: `${folder} has no ${names.replace('loopback', 'CNI plugins')}.`, fix };
  });
}

/** Lists the named files and the files in the named folders, with paths relative to `root`. */
export async function filesBelow(root: string, names: readonly string[]): Promise<readonly string[]> {
  const found = await Promise.all(
    names.map(async name => {
      const kind = await stat(join(root, name)).catch(() => undefined);
      if (kind?.isDirectory() !== true) return kind === undefined ? [] : [name];
      return filesBelow(
        root,
        (await readdir(join(root, name))).map(one => `${name}/${one}`),
      );
    }),
  );
  return found.flat().sort();
}
