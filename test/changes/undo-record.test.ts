import { createHash } from 'node:crypto';
import {
  appendFileSync,
  closeSync,
  ftruncateSync,
  openSync,
  readFileSync,
  statSync,
  writeSync,
} from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { changesOn } from '../../source/changes';
import { inversesOf } from '../../source/changes/undo/look';
import { nextToUndo, readUndoRuns } from '../../source/changes/undo/read';
import { UndoFiles, UndoRecord } from '../../source/changes/undo/undo-record';
import type { PerformableChange } from '../../source/engine/change';
import { LocalHost } from '../../source/hosts/local';
import { UNDO } from '../../source/hosts/paths';
import { restorePath } from '../../source/commands/undo/steps/restore-path';
import { dockerRuntime } from '../../source/runtime/docker';
import { FakeHost } from '../support/fake-host';
import { recordOn } from '../commands/undo/undoable';
import { temporaryDirectory } from '../support/temporary-directory';

const silent = { output: () => undefined, note: () => undefined, secret: () => undefined };
const header = { v: 1, run: 'run1', command: 'install', time: '2026-11-25T18:00:00Z', others: [] } as const;
const write: PerformableChange = { kind: 'write', path: '/etc/x/a', content: 'new\n', mode: 0o600 };

async function inverses(host: FakeHost, change: PerformableChange) {
  return (await inversesOf(host, change, dockerRuntime)).map(({ inverse }) => inverse);
}

describe('the inverse of a change', () => {
  it('for a write is the absence of new paths, or the former content and mode of the file', async () => {
    const host = new FakeHost();
    expect(await inverses(host, write)).toMatchObject([
      { kind: 'path', path: '/etc', former: { was: 'absent' } },
      { kind: 'path', path: '/etc/x', former: { was: 'absent' } },
      { kind: 'path', path: '/etc/x/a', former: { was: 'absent' } },
    ]);
    host.put('/etc/x/a', 'old\n', 0o640);
    const [found] = await inversesOf(host, write, dockerRuntime);
    expect(found).toMatchObject({ inverse: { former: { was: 'file', mode: 0o640 } } });
    expect(found?.bytes?.toString()).toBe('old\n');
  });

  it('for a service is whether it was active and enabled', async () => {
    const host = new FakeHost().answer(
      /^systemctl show /,
      'LoadState=loaded\nActiveState=activating\nUnitFileState=disabled\nMainPID=0\n',
    );
    expect(await inverses(host, { kind: 'service', unit: 'kubelet.service', action: 'restart' })).toEqual([
      { kind: 'unit', unit: 'kubelet.service', active: true, file: 'disabled' },
    ]);
  });

  it('for a command without an undo is a note that its effect stays', async () => {
    const command = { file: 'true', args: [] };
    const run = { kind: 'run', title: 'Do it', command, timeoutMs: 1 } as const;
    expect(await inverses(new FakeHost(), run)).toEqual([{ kind: 'stays', what: 'Do it', implied: true }]);
    expect(await inverses(new FakeHost(), { ...run, undo: [] })).toEqual([]);
  });

  it('for a new cluster does not restore the temporary file of a step that runs in parallel', async () => {
    const half = '/etc/kubernetes/pki/etcd/.ca.key.0ae1491b568e.new';
    const sites = '/etc/kubernetes/pki/.ca.key.new';
    const host = new FakeHost({ [half]: 'a key', [sites]: "the site's" });
    const found = await inverses(host, { ...write, path: '/etc/kubernetes/manifests/etcd-init.yaml' });
    const restored = found.flatMap(one => (one.kind === 'path' && one.former.was === 'file' ? one.path : []));
    expect(restored).toEqual([sites]);
  });

  it("for a new cluster removes the cluster and restores the site's own files", async () => {
    const files = { '/etc/kubernetes/pki/ca.crt': "the site's", '/var/lib/kubelet/config.json': '{}' };
    const host = new FakeHost(files);
    const manifest = { ...write, path: '/etc/kubernetes/manifests/etcd-init.yaml' };
    const found = await inverses(host, manifest);
    expect(found[0]).toEqual({ kind: 'cluster', finished: false });
    for (const path of Object.keys(files)) {
      expect(found).toContainEqual({ kind: 'path', path, former: { was: 'file', kept: '', mode: 0o644 } });
    }
    host.put('/var/lib/kube-el7-install/join-worker', 'kubeadm join');
    expect(await inverses(host, manifest)).toContainEqual({ kind: 'cluster', finished: true });
  });
});

describe('an undo record', () => {
  it('is written before the change is made, and only once per target', async () => {
    const host = new FakeHost({ '/etc/x/a': 'old\n' });
    const record = recordOn(host, 'run1');
    const fails = new FakeHost();
    fails.adopt(host);
    host.write = () => Promise.reject(new Error('killed'));
    const changes = changesOn(host, { record });
    await expect(changes.perform(write, silent)).rejects.toThrow('killed');
    const [run] = await readUndoRuns(host);
    expect(run?.entries).toMatchObject([{ n: 1, inverse: { path: '/etc/x/a', former: { kept: '1' } } }]);
    expect(host.text(`${UNDO}/run1/1`)).toBe('old\n');
    await expect(changes.perform(write, silent)).rejects.toThrow('killed');
    expect((await readUndoRuns(host))[0]?.entries).toHaveLength(1);
  });

  it('of a cluster saves the files that existed before, not those that kubeadm created', async () => {
    const host = new FakeHost({ '/etc/kubernetes/pki/ca.crt': "the site's" });
    const changes = changesOn(host, { record: recordOn(host, 'run1') });
    host.answer('kubeadm init phase certs all', () => (host.put('/etc/kubernetes/pki/ca.key', 'made'), {}));
    const command = { file: 'kubeadm', args: ['init', 'phase', 'certs', 'all'] };
    const run = { kind: 'run', title: 'Make', command, timeoutMs: 1, undo: [{ kind: 'cluster' }] } as const;
    await changes.perform(run, silent);
    await changes.perform({ ...write, path: '/etc/kubernetes/manifests/etcd-init.yaml' }, silent);
    const [found] = await readUndoRuns(host);
    const files = found?.entries.filter(
      ({ inverse }) => inverse.kind === 'path' && inverse.former.was === 'file',
    );
    expect(files?.map(({ inverse }) => 'path' in inverse && inverse.path)).toEqual([
      '/etc/kubernetes/pki/ca.crt',
    ]);
  });

  it('that cannot be written prevents the change', async () => {
    const host = new FakeHost();
    const full = () => Promise.reject(new Error('ENOSPC'));
    const record = new UndoRecord({ append: full, keep: full, copy: full }, header, dockerRuntime);
    await expect(changesOn(host, { record }).perform(write, silent)).rejects.toMatchObject({
      report: { code: 'undo-not-written' },
    });
    expect(host.changes).toEqual([]);
  });

  it('of a reset has only its header, and saves no files', async () => {
    const host = new FakeHost({ '/etc/x/a': 'canary\n' });
    await changesOn(host, { record: recordOn(host, 'run1', 'reset') }).perform(write, silent);
    const [run] = await readUndoRuns(host);
    expect(run).toMatchObject({ command: 'reset', entries: [] });
    expect(host.modes().map(([path]) => path)).not.toContain(`${UNDO}/run1/1`);
  });

  it('saves a large file without reading it into memory, and restores it exactly', async () => {
    const directory = temporaryDirectory();
    const path = join(directory, 'large');
    const size = 40 * 2 ** 20;
    const file = openSync(path, 'w', 0o640);
    ftruncateSync(file, size);
    writeSync(file, 'the end', size - 7);
    closeSync(file);
    const host = new LocalHost();
    const read = vi.spyOn(host, 'read');
    const undo = join(directory, 'undo');
    const record = new UndoRecord(new UndoFiles(undo, 'run1'), header, dockerRuntime);
    await changesOn(host, { record }).perform({ ...write, path }, silent);
    expect(read).not.toHaveBeenCalled();
    const kept = join(undo, 'run1/1');
    expect(statSync(kept)).toMatchObject({ size, mode: 0o100600 });

    const wrote = [createHash('sha256').update('new\n').digest('hex')];
    const wanted = { path, former: { was: 'file', kept: '1', mode: 0o640 }, kept, wrote } as const;
    const changes = await restorePath(host, wanted, join(directory, 'aside'));
    expect(changes).toMatchObject([
      { title: `Restore the previous ${path} from ${kept}` },
      { title: 'Sync it to disk' },
      { title: `Restore ${path}` },
    ]);
    for (const change of changes) await changesOn(host).perform(change as PerformableChange, silent);
    expect(statSync(path).mode & 0o7777).toBe(0o640);
    expect(await restorePath(host, wanted, join(directory, 'aside'))).toEqual([]);
    expect(read.mock.calls.flat()).not.toContain(kept);
  });

  it('refuses to save a large file of another host, and prevents the change', async () => {
    const host = new FakeHost({ '/etc/x/a': Buffer.alloc(2 ** 20 + 1) });
    await expect(
      changesOn(host, { record: recordOn(host, 'run1'), place: 'worker1' }).perform(write, silent),
    ).rejects.toMatchObject({
      report: {
        code: 'undo-not-written',
        seen: ['/etc/x/a on worker1 has 2 MiB, which is too large to save here. Move it elsewhere first.'],
      },
    });
    expect(host.changes).toEqual([]);
  });

  it('is readable only by its owner, and a truncated line is skipped', async () => {
    const directory = temporaryDirectory();
    const files = new UndoFiles(join(directory, 'undo'), 'run1');
    const host = new FakeHost({ '/etc/x/a': 'secret\n' });
    await changesOn(host, { record: new UndoRecord(files, header, dockerRuntime) }).perform(write, silent);
    await files.close();
    const path = join(directory, 'undo/run1.jsonl');
    expect([path, join(directory, 'undo/run1/1')].map(one => statSync(one).mode & 0o777)).toEqual([
      0o600, 0o600,
    ]);
    expect(statSync(join(directory, 'undo')).mode & 0o777).toBe(0o700);
    appendFileSync(path, '{"n":2,"step":"cut sh');
    const text = readFileSync(path, 'utf8');
    expect(text).not.toContain('secret');
    const read = new FakeHost({ [`${UNDO}/run1.jsonl`]: text, [`${UNDO}/nonsense.jsonl`]: 'not json\n' });
    expect(await readUndoRuns(read)).toMatchObject([{ run: 'run1', undone: false, entries: [{ n: 1 }] }]);
  });

  it.each([0, 1])('is complete if change %i is retried after a full disk has cut its line', async failing => {
    const directory = temporaryDirectory();
    const path = join(directory, 'run1.jsonl');
    const files = new UndoFiles(directory, 'run1');
    const changes = changesOn(new FakeHost(), { record: new UndoRecord(files, header, dockerRuntime) });
    const handle = await open(directory);
    await handle.close();
    const paths = ['/a', '/b'];
    for (const [at, one] of paths.entries()) {
      const perform = () => changes.perform({ ...write, path: one }, silent);
      if (at === failing) {
        const spy = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'writeFile');
        spy.mockImplementationOnce(line => {
          appendFileSync(path, (line as string).slice(0, 20));
          return Promise.reject(new Error('ENOSPC'));
        });
        await expect(perform()).rejects.toMatchObject({ report: { code: 'undo-not-written' } });
        spy.mockRestore();
      }
      await perform();
    }
    await files.close();
    const [run] = await readUndoRuns(new FakeHost({ [`${UNDO}/run1.jsonl`]: readFileSync(path) }));
    expect(run?.entries.map(({ inverse }) => inverse)).toMatchObject(paths.map(one => ({ path: one })));
  });

  const entry = { n: 1, step: 'one', title: 'One', inverse: { kind: 'cluster', finished: false } };
  const recordOf = (...lines: readonly object[]) =>
    new FakeHost({ [`${UNDO}/run1.jsonl`]: [header, ...lines].map(line => JSON.stringify(line)).join('\n') });

  it.each([
    ['"inverse.kind" is not', { ...entry, inverse: { kind: 'snapshot', volume: 'hunter2' } }],
    ['"inverse.finished" is not boolean', { ...entry, inverse: { kind: 'cluster', finished: 'hunter2' } }],
    ['"inverse" is missing', { n: 1, step: 'one', title: 'One' }],
    [
      '"inverse.former.kept" is missing',
      { ...entry, inverse: { kind: 'path', path: '/x', former: { was: 'file', mode: 1 } } },
    ],
    ['"n" is not', { ...entry, n: -1 }],
  ])('with a complete but invalid line is rejected with the line number: %s', async (wrong, line) => {
    const refused = await readUndoRuns(recordOf(entry, line)).catch((error: unknown) => error);
    expect(refused).toMatchObject({
      report: {
        code: 'undo-unreadable',
        message: expect.stringContaining(`${UNDO}/run1.jsonl, line 3: ${wrong}`) as string,
      },
    });
    expect(JSON.stringify(refused)).not.toContain('hunter2');
  });

  it('with a repeated header, as after a full disk, is still read', async () => {
    const [{ entries } = { entries: [] }] = await readUndoRuns(recordOf(entry, header, { ...entry, n: 2 }));
    expect(entries.map(({ n }) => n)).toEqual([1, 2]);
  });

  it('of another version is ignored if it is already undone', async () => {
    const host = recordOf({ ...entry, inverse: { kind: 'snapshot' } }).put(`${UNDO}/run1.undone`, '');
    expect(nextToUndo(await readUndoRuns(host))).toBeUndefined();
  });

  it('of a later version is read if it only adds fields', async () => {
    const runs = await readUndoRuns(
      recordOf({ ...entry, why: 'x', inverse: { ...entry.inverse, since: 1 } }),
    );
    expect(nextToUndo(runs)).toMatchObject({
      cluster: true,
      targets: [{ inverse: { finished: false, since: 1 } }],
    });
  });
});
