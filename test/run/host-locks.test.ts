import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { remove } from '../../source/engine/change';
import { holderOf, takeLock } from '../../source/engine/lock';
import { LocalHost } from '../../source/hosts/local';
import { HostLocks } from '../../source/run/host-locks';
import { FakeClock } from '../support/fake-clock';
import { fileStep } from './ports';

const STEP = { ...fileStep('/x', ''), host: 'master3', lease: 'host-lock' } as const;
const LOCKED = { report: { code: 'locked' } };

/** The lock of master3, in a temporary directory, and runs on other masters that want it. */
function master3() {
  const directory = mkdtempSync(join(tmpdir(), 'lock-'));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const hosts = new Map([['master3', new LocalHost({ name: 'master3' })]]);
  const runOn = (here: string) => {
    const locks = new HostLocks(here, hosts, new FakeClock(), directory);
    return { change: () => locks.mayChange(STEP, remove('/x')), release: () => locks.release() };
  };
  return { directory, runOn };
}

it("keeps the host's own runs and those of other masters out, until it is released", async () => {
  const { directory, runOn } = master3();
  const first = runOn('master1');
  await first.change();
  await expect(takeLock(directory, new FakeClock())).rejects.toMatchObject(LOCKED);
  await expect(runOn('master2').change()).rejects.toMatchObject({
    report: { code: 'locked', hint: expect.stringContaining('on master1') as unknown },
  });
  await first.release();
  expect(readdirSync(directory)).toEqual([]);
});

it("is refused during the host's own run, whose lock stays", async () => {
  const { directory, runOn } = master3();
  await takeLock(directory);
  const run = runOn('master1');
  await expect(run.change()).rejects.toMatchObject(LOCKED);
  await run.release();
  expect([readdirSync(directory).length, (await holderOf(directory))?.pid]).toEqual([1, process.pid]);
});

it('is taken over from a killed run of the same master, and from a claim whose process has ended', async () => {
  const { directory, runOn } = master3();
  await runOn('master1').change();
  writeFileSync(join(directory, `0123-${process.pid}-1`), 'master2\n');
  const before = await holderOf(directory);
  await runOn('master1').change();
  const after = await holderOf(directory);
  expect([typeof after?.pid, after?.pid === before?.pid]).toEqual(['number', false]);
});
