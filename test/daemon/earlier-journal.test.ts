import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { readRecording } from '../../source/commands/replay';
import { statusOf } from '../../source/daemon/status';
import { openJournal } from '../../source/engine/journal';
import { folder } from './places';

const FILE = 'test/fixtures/runs/install-0.1.0.jsonl.gz';
const lines = gunzipSync(readFileSync(FILE)).toString().trim().split('\n');

function stateWith(some: readonly string[]): string {
  const state = folder();
  writeFileSync(join(state, 'journal.jsonl'), `${some.join('\n')}\n`);
  return state;
}

describe('the journal of version 0.1.0', () => {
  it('is replayed without a skipped line', async () => {
    const read = await readRecording(FILE);
    expect('recording' in read && [read.recording.events.length, read.recording.skipped]).toEqual([484, 0]);
  });

  it('shows how its run ended', async () => {
    expect((await statusOf(folder(), stateWith(lines))).run?.outcome).toBe('succeeded');
  });

  it('is continued if its run was interrupted, with the file that it was writing', async () => {
    const path = '/etc/kubernetes/manifests/etcd-init.yaml';
    const last = lines.findIndex(
      line => line.includes('"change-started"') && line.includes(`"title":"${path}"`),
    );
    const state = stateWith(lines.slice(0, last + 1));
    expect((await statusOf(folder(), state)).state).toBe('cut-off');
    const journal = await openJournal(state);
    await journal.close();
    expect(journal.resumed).toBe(true);
    expect(journal.unfinished).toContainEqual({ path });
  });
});
