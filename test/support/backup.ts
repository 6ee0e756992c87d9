import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { templateText } from '../../source/kubernetes/templates';

/** A stand-in for a snapshot: like etcd's, it ends with the SHA-256 of its content. */
export function snapshotBytes(content = 'the data of etcd'): Buffer {
  return Buffer.concat([Buffer.from(content), createHash('sha256').update(content).digest()]);
}

/** The archive that backup-files.sh makes on a master with these files and links. */
export function packed(
  files: Readonly<Record<string, string | Buffer | { readonly link: string }>>,
  { hostname = 'master1', snapshot = snapshotBytes(), rpm = 'package docker-ce is not installed' } = {},
): Buffer {
  const folder = mkdtempSync(join(tmpdir(), 'kube-el7-backup-'));
  const root = join(folder, 'root');
  try {
    mkdirSync(root);
    for (const [path, content] of Object.entries(files)) {
      mkdirSync(dirname(root + path), { recursive: true });
      if (typeof content === 'object' && 'link' in content) symlinkSync(root + content.link, root + path);
      else writeFileSync(root + path, content, { mode: path.endsWith('.crt') ? 0o644 : 0o600 });
    }
    writeFileSync(join(folder, 'saved.db'), snapshot);
    writeFileSync(join(folder, 'saved.json'), '{"hash":1,"revision":4711,"totalKey":9,"totalSize":4096}\n');
    writeFileSync(join(folder, 'rpm'), `#!/bin/sh\necho '${rpm}'\n`, { mode: 0o755 });
    const script = `set -u\nhostname() { echo ${hostname}; }\n${templateText('backup-files.sh')}\npack_files "$1"`;
    execFileSync('sh', ['-c', script, 'sh', join(folder, 'saved.tar')], {
      env: { ...process.env, ROOT: root, PATH: `${folder}:${process.env['PATH']}` },
    });
    return readFileSync(join(folder, 'saved.tar'));
  } finally {
    rmSync(folder, { recursive: true });
  }
}
