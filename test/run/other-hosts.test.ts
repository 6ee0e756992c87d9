import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { step } from '../../source/engine/step';
import { FIRST_JOIN_WORKER, JOIN_WORKER } from '../../source/hosts/paths';
import { openInstaller } from '../../source/run/installation';
import { askedOnce, otherHosts } from '../../source/run/other-hosts';
import { FakeHost } from '../support/fake-host';
import { settings as settingsOf } from '../inputs/load-settings';
import { runOn } from './leased-run';
import { fileStep, given, portsOn, recipeOf } from './ports';

const CA = '/site/ca.crt';

describe('other hosts', () => {
  it('are connected to only if ssh was requested', async () => {
    const settings = await settingsOf({ vip: 'vip.lab', masters: 'master1,master2' });
    expect((await otherHosts(settings, new FakeHost())).hosts.size).toBe(0);
    const others = await otherHosts({ ...settings, ssh: { user: 'root' } }, new FakeHost());
    expect([...others.hosts.keys()]).toEqual(['master2']);
    await others.close();
  });

  it('read the configured files and the join command from this host', async () => {
    const settings = await settingsOf({ vip: 'vip.lab', masters: 'master1,master2' });
    const here = new FakeHost({ [CA]: 'the CA', [JOIN_WORKER]: 'kubeadm join' });
    const registry = { ...settings.registry, caFile: CA };
    const { hosts } = await otherHosts({ ...settings, registry, ssh: { user: 'root' } }, here);
    expect((await hosts.get('master2')?.read(CA))?.toString()).toBe('the CA');
    expect((await hosts.get('master2')?.read(FIRST_JOIN_WORKER))?.toString()).toBe('kubeadm join');
  });

  it('have each file read once in a pass of checks, but programs asked again', async () => {
    const master2 = new FakeHost({ '/etc/hosts': 'names' }, 'master2').answer('date', 'today');
    const [read, query] = [vi.spyOn(master2, 'read'), vi.spyOn(master2, 'query')];
    const others = { hosts: new Map([['master2', master2]]), close: () => Promise.resolve() };
    const reader = askedOnce(others).get('master2');
    const date = { file: 'date', args: [] };
    for (let time = 0; time < 2; time += 1) {
      expect(String(await reader.read('/etc/hosts'))).toBe('names');
      expect((await reader.query(date)).stdout).toBe('today');
    }
    expect([read.mock.calls.length, query.mock.calls.length]).toEqual([1, 2]);
    await askedOnce(others).get('master2').read('/etc/hosts');
    expect([read.mock.calls.length, query.mock.calls.length]).toEqual([2, 2]);
  });

  it("leave a record here with the run's own way back", async () => {
    const stages = [
      { id: 'only', title: 'Only', steps: [{ ...fileStep('/etc/made', 'x'), host: 'master2' }] },
    ];
    const recipe = { ...recipeOf(), work: () => Promise.resolve({ stages, revertedBy: 'the way back' }) };
    const hosts = new Map([['master2', new FakeHost({}, 'master2')]]);
    const host = new FakeHost();
    const ports = portsOn(host, { others: () => Promise.resolve({ hosts, close: () => Promise.resolve() }) });
    await runOn(host, recipe, await settingsOf({}), ports);
    const undo = join(ports.directories.stateDirectory, 'undo');
    const [record = ''] = readdirSync(undo);
    expect(readFileSync(join(undo, record), 'utf8')).toContain('"revertedBy":"the way back"');
  });

  it('are passed to the checks, the plan and the run, and closed after each', async () => {
    const host = new FakeHost({ '/site/variables': 'DOCKER_REGISTRY=10.0.0.5:5000\n' });
    const master2 = new FakeHost({}, 'master2');
    const marks: (string | undefined)[] = [];
    let closed = 0;
    const others = (_: unknown, __: unknown, { run }: { run?: string | undefined }) => {
      marks.push(run);
      return Promise.resolve({
        hosts: new Map([['master2', master2]]),
        close: () => {
          closed += 1;
          return Promise.resolve();
        },
      });
    };
    const checked: (readonly string[])[] = [];
    const recipe = {
      ...recipeOf([], [step({ ...fileStep('/etc/made', 'x\n'), host: 'master2' })]),
      checks: (_: unknown, reached: ReadonlyMap<string, unknown>) => {
        checked.push([...reached.keys()]);
        return Promise.resolve([]);
      },
    };
    const { installer } = await openInstaller(given, recipe, portsOn(host, { others }));
    const loaded = await installer.settings({});
    if (!('settings' in loaded)) throw new Error('no settings');
    const listener = () => undefined;
    await installer.preflight(loaded.settings, listener);
    expect((await installer.plan(loaded.settings)).steps[0]?.changes).toHaveLength(1);
    const { signal } = new AbortController();
    const ask = () => Promise.resolve('quit');
    expect(await installer.run(loaded.settings, { listener, ask, signal })).toBe('succeeded');
    expect(checked).toEqual([['master2']]);
    expect(master2.text('/etc/made')).toBe('x\n');
    expect(host.changes).toEqual([]);
    expect(closed).toBe(3);
    expect(marks.map(mark => typeof mark)).toEqual(['undefined', 'undefined', 'string']);
  });
});
