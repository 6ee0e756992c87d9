import { describe, expect, it } from 'vitest';
import type { Diagnosis } from '../../source/cluster/diagnosis';
import { examinedMember, gone, lost, refused, replaced, snapshot, whole } from './support/diagnoses';
import { FakeInstaller } from './support/fake-installer';
import { Opened } from './support/opened';
import { puttingBack } from './support/putting-back';

interface At {
  readonly columns?: number;
  readonly rows?: number;
  readonly env?: Readonly<Record<string, string>>;
}

function examining(at: At, ...diagnoses: FakeInstaller['diagnoses']): Opened {
  const installer = new FakeInstaller();
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
  installer.diagnoses = diagnoses;
  installer.events = puttingBack();
  return new Opened({ ...at, installer, opening: { kind: 'recovery' }, offers: {} });
}

it('offers to set up a new host over ssh, if a master is gone', async () => {
  const screens = await examining({}, gone).sees('n new host by ssh');
  screens.press('n');
  await screens.until(() => screens.installer.calls.some(call => call.startsWith('open ')));
  expect(screens.installer.calls).toContain('open {"command":"readd-member","ssh":{}}');
});

describe.each([
  [80, 24],
  [120, 40],
])('recovery at %i by %i', (columns, rows) => {
  const file = (name: string) => `frames/recovery-${name}-${columns}x${rows}.txt`;

  it('shows which snapshot it is reading', async () => {
    const screens = examining({ columns, rows }, () => new Promise(() => undefined));
    await screens.sees('Checking every etcd member');
    screens.installer.onProgress?.('Verifying snapshot 2 of 7');
    await screens.sees('Verifying snapshot 2 of 7');
    expect(screens.frame).toContain('etcd has no quorum');
  });

  it('shows each phase of replacing a member: host down, new host joined, run, summary', async () => {
    let answer: (found: Diagnosis) => void = () => undefined;
    const first = new Promise<Diagnosis>(resolve => {
      answer = resolve;
    });
    const screens = examining({ columns, rows }, () => first, gone, replaced, whole);
    await screens.sees('Checking every etcd member');
    await expect(screens.frame).toMatchFileSnapshot(file('asking'));
    answer(gone);
    await screens.sees('master2 is unavailable');
    await expect(screens.frame).toMatchFileSnapshot(file('gone'));
    screens.press('y');
    await screens.sees('y has no effect yet');
    await expect(screens.frame).toMatchFileSnapshot(file('gone-y'));
    screens.press('r');
    await screens.until(() => screens.installer.calls.filter(call => call === 'examine').length === 2);
    screens.press('r');
    await screens.sees('master2 can be replaced now');
    await expect(screens.frame).toMatchFileSnapshot(file('replaced'));
    screens.press('y');
    await screens.until(() => screens.installer.calls.includes('run'));
    screens.play(event => event.type === 'output');
    await screens.sees('12 behind');
    await expect(screens.frame).toMatchFileSnapshot(file('run'));
    screens.play();
    await screens.sees('master2 is back: 3 voters, quorum 2, may lose 1');
    await expect(screens.frame).toMatchFileSnapshot(file('end'));
    screens.press('r');
    await screens.sees('All members are healthy');
    await expect(screens.frame).toMatchFileSnapshot(file('whole'));
    screens.press('q');
    expect(await screens.exit).toBe(0);
  });

  it('explains a refused repair and how to make it possible, and does not run it', async () => {
    const screens = await examining({ columns, rows }, refused).sees('Refused:');
    await expect(screens.frame).toMatchFileSnapshot(file('refused'));
    screens.press('y');
    await screens.sees('y has no effect: too few members would be left');
    expect(screens.installer.calls).not.toContain('run');
    screens.press('q');
    expect(await screens.exit).toBe(130);
    expect(screens.terminal.scrollback).toContain('master2  voter   10.160.24.12');
  });

  it('copes with long names, long addresses and long reasons', async () => {
    const long: Diagnosis = {
      ...refused,
      members: [
        examinedMember('ip-10-160-24-11.eu-central-1.compute.internal', 'healthy', {
          role: 'leader',
          address: '10.160.24.11',
        }),
        examinedMember('ip-10-160-24-12.eu-central-1.compute.internal', 'corrupt', {
          address: 'fd00:1234:5678:9abc:def0:1234:5678:9abc',
          detail: `panic: ${'page 4711 already freed, '.repeat(12)}file /var/lib/etcd/member/snap/db`,
        }),
        examinedMember('m3', 'absent', { role: 'none', detail: 'it is not an etcd member' }),
      ],
    };
    const screens = await examining({ columns, rows }, long).sees('Refused:');
    await expect(screens.frame).toMatchFileSnapshot(file('long'));
  });

  it("of a lost quorum has its own screen, and starts only after the cluster's name is typed", async () => {
    const screens = await examining({ columns, rows }, lost).sees('etcd has no quorum');
    await expect(screens.frame).toMatchFileSnapshot(file('lost'));
    screens.press('down');
    await screens.sees('revision 4711 (');
    await expect(screens.frame).toMatchFileSnapshot(file('lost-snapshot'));
    screens.press('enter', '10.160.24.1', 'enter');
    await screens.sees('"10.160.24.1" is wrong');
    await expect(screens.frame).toMatchFileSnapshot(file('lost-wrong'));
    screens.press('00');
    await screens.sees('enter BEGIN');
    await expect(screens.frame).toMatchFileSnapshot(file('lost-armed'));
    expect(screens.installer.calls).not.toContain('preflight');
    screens.press('enter');
    await screens.until(() => screens.installer.calls.includes('run'));
    expect(screens.installer.calls).toContain(
      `open ${JSON.stringify({ command: 'readd-member', snapshot: snapshot.id, acceptDataLoss: true })}`,
    );
    screens.play();
    await screens.sees('The cluster is restored');
    await expect(screens.frame).toMatchFileSnapshot(file('lost-end'));
  });
});

describe('recovery', () => {
  it('refreshes automatically, and shows the age of the result', async () => {
    const screens = await examining({}, gone, replaced).sees('master2 is unavailable');
    expect(screens.frame).toContain('checked 0 s ago');
    screens.pass(6000);
    await screens.sees('master2 can be replaced now');
  });

  it('names every master that can be replaced, even with long names', async () => {
    const names = [212, 213].map(last => `ip-172-31-100-${last}.eu-central-1.compute.internal`);
    const screens = examining({ columns: 80 }, { ...replaced, readd: names });
    await screens.sees('can be replaced now');
    const text = screens.frame.replace(/\s+/g, ' ');
    expect(text).toContain(`▲ ${names.join(' and ')} can be replaced now`);
  });

  it('keeps the last result if a refresh fails, and shows the error', async () => {
    const screens = await examining({}, gone, () => Promise.reject(new Error('no more'))).sees(
      'master2 is unavailable',
    );
    screens.press('r');
    await screens.sees('The members could not be checked: no more');
    expect(screens.frame).toContain('EHOSTUNREACH');
  });

  it('shows the exact commands, and runs them only after the checks', async () => {
    const screens = await examining({}, replaced).sees('master2 can be replaced now');
    screens.press('c');
    await screens.sees(/\d+ stages, \d+ changes/);
    expect(screens.installer.calls).not.toContain('preflight');
    expect(screens.frame).toContain('plan: replace master2');
    screens.press('b');
    await screens.sees('master2 can be replaced now');
    screens.press('c');
    await screens.sees('y run it');
    screens.press('y');
    await screens.until(() => screens.installer.calls.includes('run'));
    expect(screens.installer.calls).toContain('preflight');
  });

  it('shows only the commands with enter, until the repair is chosen with the arrows', async () => {
    const screens = await examining({}, replaced).sees('▸ c Show the commands');
    await screens.press('enter').sees('plan: replace master2');
    await screens.press('enter', 'enter').settled();
    expect(screens.installer.calls).not.toContain('preflight');
    await screens.press('b').sees('▸ c Show the commands');
    await screens.press('down').sees('▸ y Replace master2');
    await screens.press('enter').until(() => screens.installer.calls.includes('run'));
  });

  it('starts no restore with enter alone', async () => {
    const screens = await examining({}, lost).sees('etcd has no quorum');
    await screens.press('enter', 'enter', 'enter').sees('nothing was typed');
    expect(screens.installer.calls.filter(call => call !== 'examine')).toEqual([]);
  });

  it('scrolls a long list of sources with the arrows', async () => {
    const sources = [1, 2, 3, 4, 5].map(revision => ({ ...snapshot, id: `/root/${revision}.db`, revision }));
    const screens = await examining({}, { ...lost, sources }).sees('(1 of 5)');
    expect(screens.frame).not.toContain('/root/4.db');
    await screens.press('up').sees(/\(5 of 5\)[^]*▸ .*5\.db/);
    await screens.press('enter').sees(/From .*5\.db/);
  });

  it('shows fatal findings of the checks, and does not run', async () => {
    const screens = await examining({}, replaced).sees('master2 can be replaced now');
    screens.installer.preflights = ['preflight-fatal'];
    screens.press('y');
    await screens.sees('2 fatal');
    await screens.press('enter').settled();
    expect(screens.installer.calls).not.toContain('run');
    screens.press('b');
    await screens.sees('master2 can be replaced now');
  });

  it('reports that the host is not a master', async () => {
    await examining({}, undefined).sees('This host is not a master');
  });

  it('leaves the screen of a lost quorum as soon as members are back', async () => {
    const screens = await examining({}, lost, whole).sees('etcd has no quorum');
    screens.press('enter', '10.160.24.10');
    await screens.sees('10.160.24.10▏');
    screens.pass(6000);
    await screens.sees('All members are healthy');
    await screens.press('0', 'enter').settled();
    expect(screens.installer.calls).not.toContain('preflight');
  });

  it('does not start a restore from its plan: y asks for the name of the cluster', async () => {
    const screens = await examining({}, lost).sees('etcd has no quorum');
    screens.press('c');
    await screens.sees(/\d+ stages, \d+ changes/);
    screens.press('y');
    await screens.sees("type the cluster's name");
    expect(screens.installer.calls).not.toContain('preflight');
    screens.press('escape');
    await screens.sees('newest first');
  });

  it('does not reuse an installer that accepts data loss to replace a member', async () => {
    const screens = await examining({}, lost, replaced).sees('etcd has no quorum');
    screens.press('c');
    await screens.sees(/\d+ stages, \d+ changes/);
    screens.press('b', 'r');
    await screens.sees('master2 can be replaced now');
    screens.press('y');
    await screens.until(() => screens.installer.calls.includes('run'));
    const opened = screens.installer.calls.filter(call => call.startsWith('open'));
    expect(opened[opened.length - 1]).toBe('open {"command":"readd-member"}');
  });

  it('is drawn in ASCII with LANG=C', async () => {
    const screens = await examining({ env: { LANG: 'C' } }, replaced).sees('master2 can be replaced now');
    expect(screens.frame).toMatch(/^[\x20-\x7e\n]*$/);
    await expect(screens.frame).toMatchFileSnapshot('frames/recovery-replaced-ascii.txt');
    const other = await examining({ env: { LANG: 'C' } }, lost).sees('etcd has no quorum');
    expect(other.frame).toMatch(/^[\x20-\x7e\n]*$/);
    await expect(other.frame).toMatchFileSnapshot('frames/recovery-lost-ascii.txt');
  });
});
