import { describe, expect, it } from 'vitest';
import { ssh } from '../../source/preflight/ssh';
import { check, fatal, ok, warning, type Finding } from '../../source/engine/check';
import type { EventBody } from '../../source/engine/event';
import type { HostReader } from '../../source/engine/host';
import { applyEvent } from '../../source/engine/view/run';
import { EMPTY_RUN } from '../../source/engine/view/run-types';
import { plainListener } from '../../source/renderers/plain';
import { events } from './events';

const SELINUX = warning('SELinux is enforcing', 'It is set to permissive.');
const END = { type: 'preflight-finished', fatal: 0, warnings: 3 } as const;

function here(...findings: Finding[]): EventBody {
  return { type: 'check-finished', id: 'selinux', title: 'SELinux', findings };
}

/** The event of the real check of another host, which is a stand-in that knows only its name. */
async function there(hostname: string, ...found: Finding[]): Promise<EventBody> {
  const query = () => Promise.resolve({ code: 0, stdout: hostname, stderr: '' });
  const host = { query } as unknown as HostReader;
  const theirs = [check('any', 'Any', () => Promise.resolve(found))];
  const remote = ssh(host, { hostname, address: '10.0.0.2' }, theirs);
  return { type: 'check-finished', id: remote.id, title: remote.title, findings: await remote.run(host) };
}

function plain(bodies: readonly EventBody[]): readonly string[] {
  let text = '';
  const listener = plainListener(more => (text += more));
  for (const event of events(bodies)) listener(event);
  return [...text.matchAll(/check (.*: (?:WARNING|FATAL) .*)/g)].map(([, line = '']) => line);
}

function onScreens(bodies: readonly EventBody[]): readonly string[] {
  const { checks } = events(bodies).reduce(applyEvent, EMPTY_RUN);
  return checks.flatMap(({ title, findings = [] }) =>
    findings.flatMap(({ level, message }) =>
      level === 'ok' ? [] : `${title}: ${level.toUpperCase()} ${message}`,
    ),
  );
}

describe.each([
  ['plain output', plain],
  ["the screens' state", onScreens],
])('%s', (_, shown) => {
  it('has a shared finding once, under the check of this host, whichever host is first', async () => {
    const bodies = [await there('m2', SELINUX), here(SELINUX), await there('m3', SELINUX), END];
    expect(shown(bodies)).toEqual(['SELinux: WARNING this host, m2 and m3: SELinux is enforcing']);
  });

  it('names only the hosts that share a finding, and keeps those of one host', async () => {
    const others = [await there('m2', SELINUX, fatal('no disk', 'Add one.')), await there('m3', SELINUX)];
    expect(shown([here(ok('disabled')), ...others, END])).toEqual([
      'm2, over ssh: FATAL m2: no disk',
      'Other hosts, over ssh: WARNING m2 and m3: SELinux is enforcing',
    ]);
  });

  it.each([{ fix: 'Reboot.' }, { level: 'fatal' }, { confirm: true }] as const)(
    'keeps findings apart that differ in %j',
    async other => {
      expect(shown([here(SELINUX), await there('m2', { ...SELINUX, ...other }), END])).toHaveLength(2);
    },
  );

  it('has the findings of checks that were interrupted', () => {
    const end = { type: 'run-finished', outcome: 'interrupted', changed: 0, unchanged: 0, ms: 1 } as const;
    expect(shown([here(SELINUX), end])).toEqual(['SELinux: WARNING SELinux is enforcing']);
  });
});
