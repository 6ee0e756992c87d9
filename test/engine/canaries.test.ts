import { describe, expect, it } from 'vitest';
import { changesOn } from '../../source/changes';
import { plan } from '../../source/engine/engine';
import { Secret } from '../../source/engine/secret';
import { watch } from '../../source/engine/watch';
import { FakeClock } from '../support/fake-clock';
import { FakeHost } from '../support/fake-host';
import { command, fileStep, markedStep, RunFixture, stage } from './run-fixture';

describe('observers', () => {
  it('report only changes during the run, and cannot make it fail', async () => {
    const fixture = new RunFixture();
    let up = 0;
    fixture.host.answer('up', (_, host) => {
      up += 1;
      if (up > 5) host.put('/done/wait', '');
      return { code: up > 5 ? 0 : 1 };
    });
    const wait = {
      kind: 'await',
      condition: { kind: 'command', title: 'it is up', command: { file: 'up', args: [] } },
      timeoutMs: 60_000,
    } as const;
    let observed = 0;
    const member = (healthy: boolean) =>
      ({ name: 'master1', address: '10.0.0.1', role: 'voter', healthy }) as const;
    const outcome = await fixture.run([stage(markedStep('wait', [wait]))], {
      observers: [
        { intervalMs: 1000, observe: () => Promise.reject(new Error('no')) },
        {
          intervalMs: 500,
          observe: () => {
            observed += 1;
            return Promise.resolve([{ type: 'member', member: member(observed > 3) }]);
          },
        },
      ],
    });
    expect(outcome).toBe('succeeded');
    expect(observed).toBeGreaterThan(5);
    expect(fixture.of('member').map(event => event.member.healthy)).toEqual([false, true]);
    expect(fixture.events.at(-1)?.type).toBe('run-finished');
  });

  it('poll at every fourth interval after 30 s of waiting, and at every one after progress', async () => {
    const [clock, over] = [new FakeClock(), new AbortController()];
    const seconds: number[] = [];
    const observe = () => {
      seconds.push(clock.elapsed() / 1000);
      if (clock.elapsed() >= 110_000) over.abort();
      return Promise.resolve([]);
    };
    const stillMs = () => clock.elapsed() - (clock.elapsed() < 95_000 ? 0 : 95_000);
    const options = { emit: () => undefined, clock, signal: over.signal, stillMs };
    await watch({ intervalMs: 10_000, observe }, new FakeHost(), options);
    expect(seconds).toEqual([0, 10, 20, 40, 80, 100, 110]);
  });
});

describe('secrets', () => {
  it('in changes, output and generated keys appear in no event, note or plan', async () => {
    const fixture = new RunFixture();
    const canary = 'canary-5f2b7d1e';
    fixture.host.answer('echo', (_, host) => {
      host.put('/done/echo', '');
      return {
        stdout: `password is ${canary}\n`,
        stderr: `base64 ${Buffer.from(canary).toString('base64')}\n`,
      };
    });
    const secretFile = { kind: 'write', path: '/s', content: new Secret(canary), mode: 0o600 } as const;
    const certificate = {
      kind: 'certificate',
      certificate: {
        certPath: '/ca.crt',
        keyPath: '/ca.key',
        commonName: 'ca',
        dnsNames: [],
        addresses: [],
        usage: 'ca',
        minutes: 10 * 1440,
      },
    } as const;
    const kubeconfig = {
      kind: 'write',
      path: '/kubeconfig',
      mode: 0o600,
      content: {
        template: 'key: {{key}}',
        files: { key: { path: '/ca.key', encoding: 'base64', secret: true } },
      },
    } as const;
    const stages = [
      stage(
        fileStep('files', [certificate, kubeconfig, secretFile]),
        markedStep(
          'echo',
          [{ ...command('echo'), command: { file: 'echo', args: [], input: new Secret(canary) } } as never],
          {
            after: ['files'],
          },
        ),
      ),
    ];
    const planned = await plan(stages, {
      host: fixture.host,
      changes: changesOn(fixture.host),
      redactor: fixture.redactor,
    });
    expect(await fixture.run(stages)).toBe('succeeded');
    const key = fixture.host.text('/ca.key') ?? '';
    const everything = JSON.stringify([planned, fixture.events, fixture.notes]);
    expect(fixture.host.text('/s')).toBe(canary);
    expect(everything).toContain('[secret]');
    for (const secret of [
      canary,
      Buffer.from(canary).toString('base64'),
      key.split('\n')[3],
      fixture.host.text('/kubeconfig')?.slice(5, 90),
    ]) {
      expect(secret).toBeTruthy();
      expect(everything).not.toContain(secret);
    }
  });
});
