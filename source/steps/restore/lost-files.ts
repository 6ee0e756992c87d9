import { posix } from 'node:path';
import { write } from '../../engine/change';
import { desiredStep, type Desired } from '../../changes/desired';
import { storedText, ETCD_MANIFEST_KEY, type StoredMaster } from '../../cluster/record/stored';
import { withOverrides, type HostReader } from '../../engine/host';
import { Secret } from '../../engine/secret';
import type { Step } from '../../engine/step';
import { ETCD_CLUSTER_MANIFEST, CONTROL_PLANE_MANIFESTS } from '../../hosts/paths';
import { waitingText } from './manifests';

/** A file of a lost master, as it is written on its new host. */
export interface LostFile {
  readonly path: string;
  readonly text: string;
  readonly mode: number;
}

/** All files of a master. Its control plane waits until etcd is restored. */
export function filesOf({ files, values }: StoredMaster): readonly LostFile[] {
  const text = (key: string): string => storedText({ values }, key);
  return [
    ...files.map(({ key, path, mode }) => ({
      path,
      text: CONTROL_PLANE_MANIFESTS.includes(path) ? waitingText(text(key)) : text(key),
      mode: Number.parseInt(mode, 8),
    })),
    { path: ETCD_CLUSTER_MANIFEST, text: text(ETCD_MANIFEST_KEY), mode: 0o600 },
  ];
}

/** The host as it will be with these files. */
export function withFiles(host: HostReader, files: readonly LostFile[]): HostReader {
  const found = new Map(files.map(file => [file.path, file]));
  return withOverrides(host, {
    read: path => {
      const file = found.get(path);
      return file === undefined ? host.read(path) : Promise.resolve(Buffer.from(file.text));
    },
    stat: path => {
      const file = found.get(path);
      if (file === undefined) return host.stat(path);
      return Promise.resolve({ kind: 'file', mode: file.mode, size: Buffer.byteLength(file.text) });
    },
    list: async path => {
      const below = files.filter(file => posix.dirname(file.path) === path);
      const there = await host.list(path);
      if (there === undefined && below.length === 0) return undefined;
      return [...new Set([...(there ?? []), ...below.map(file => posix.basename(file.path))])].sort();
    },
  });
}

/**
 * Writes the lost master's files to this host.
 * It then counts as a master whose etcd is lost, and an interrupted restore resumes as on such a master.
 */
export function writeFiles(hostname: string, files: readonly LostFile[]): Step {
  return desiredStep(
    { id: 'lost-master-files', title: `Write the files of ${hostname}` },
    files.map(({ path, text, mode }): Desired => write(path, new Secret(text), mode)),
  );
}
