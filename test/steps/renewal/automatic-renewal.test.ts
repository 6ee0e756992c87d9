import { appendFileSync, cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { renewalSteps } from '../../../source/steps/renewal/automatic-renewal';
import { LAUNCHER } from '../../../source/hosts/paths';
import type { NodeObject } from '../../../source/kubernetes/api/api';
import { packageRoot } from '../../../source/package-root';
import { settings as settingsOf } from '../../inputs/load-settings';
import { FakeHost } from '../../support/fake-host';
import { apply } from '../../support/apply';
import { MASTERS } from '../../commands/install/etcd-host';
import { node } from '../../fakes/api';
import { keepProgram, programSum } from '../../../source/steps/renewal/kept-program';

const TOLD = { vip: '10.0.0.100', masters: 'master1,master2,master3' };
const RENEWAL = 'kube-el7-install/renewal';
const UNIT = '/etc/systemd/system/kube-el7-install-renewal';

/** Three masters by their annotations, and a worker that somebody has given one, too. */
function cluster(answers: Readonly<Record<string, string | undefined>>): FakeHost {
  const annotations = new Map<string, string | undefined>(Object.entries({ ...answers, worker1: 'x' }));
  return new FakeHost({ [`${UNIT}.timer`]: 'x', [`${UNIT}.service`]: 'x' })
    .answer(/^systemctl /)
    .answer(/^sh -c /)
    .answer(/^systemctl show /, 'ActiveState=active\nUnitFileState=enabled\n')
    .answer(/^kubectl .* annotate node /, ({ args }) => {
      const value = args.at(-1)?.split('=')[1];
      for (const name of args.filter(word => annotations.has(word))) annotations.set(name, value);
      return {};
    })
    .respond(/\/api\/v1\/nodes$/, () => {
      const items = [...annotations].map(([name, text]) => {
        const one = node(name, '10.0.0.1') as NodeObject;
        const own = text === undefined ? {} : { [RENEWAL]: text };
        return { ...one, metadata: { ...one.metadata, annotations: own } };
      });
      return { status: 200, headers: {}, body: JSON.stringify({ items }), roundTripMs: 1 };
    });
}

const annotated = (host: FakeHost): readonly string[] =>
  host.executed.filter(line => line.includes('annotate')).map(line => line.replace(/^.* node /, ''));

it.each([
  ['', true],
  ['#!/bin/sh\n# Written by kube-el7-install: an older one\n', true],
  ['#!/usr/bin/env node\n', false],
])('writes the launcher over %j only if it is missing or ours: %s', async (before, written) => {
  const host = new FakeHost(before === '' ? {} : { [LAUNCHER]: before }).answer(/^sh -c /);
  await apply([keepProgram()], host);
  expect(host.text(LAUNCHER)?.includes('exec env') ?? false).toBe(written);
  expect(await apply([keepProgram()], host)).toEqual([]);
});

it('gives a copy of the program the same sum, and another one if any template differs', () => {
  const copy = mkdtempSync(join(tmpdir(), 'templates-'));
  onTestFinished(() => rmSync(copy, { recursive: true }));
  cpSync(join(packageRoot, 'templates'), copy, { recursive: true });
  const names = readdirSync(copy, { recursive: true }).filter(name => name.includes('.'));
  expect(names).toContain('make-master/etcd.sh');
  mkdirSync(join(copy, 'backup'));
  expect(programSum(copy)).toBe(programSum());
  for (const name of names) {
    const before = programSum(copy);
    appendFileSync(join(copy, name), '# newer\n');
    expect(programSum(copy), name).not.toBe(before);
  }
});

it('disables automatic renewal on this host and on the masters that have it', async () => {
  const settings = await settingsOf({ ...TOLD, text: 'DOCKER_REGISTRY=r:5000\nCERTIFICATE_RENEWAL=no\n' });
  const host = cluster({ master1: 'T 0 -', master2: 'T 0 -', master3: undefined });
  await apply(Object.values(renewalSteps(settings, MASTERS[0])).flat(), host);
  expect(annotated(host)).toEqual([`master1 master2 --overwrite ${RENEWAL}=off`]);
  expect(host.text(`${UNIT}.timer`)).toBeUndefined();
});

it('enables automatic renewal again, also on masters where it was disabled', async () => {
  const host = cluster({ master1: 'off', master2: 'off', master3: 'T 0 -' });
  const settings = await settingsOf(TOLD);
  await apply(Object.values(renewalSteps(settings, MASTERS[0])).flat(), host);
  expect(annotated(host)).toEqual([`master1 master2 --overwrite ${RENEWAL}-`]);
  expect(host.text(`${UNIT}.timer`)).toContain('OnCalendar=*-*-* 01:30:00\n');
  // A timer that fires at once would find it still disabled, and remove itself.
  const started = host.executed.indexOf('systemctl restart kube-el7-install-renewal.timer');
  expect(started).toBeGreaterThan(host.executed.findIndex(line => line.includes(' annotate ')));
});

it('lets a check that was missed while the host was off wait for its address', async () => {
  const host = cluster({});
  await apply(renewalSteps(await settingsOf(TOLD), MASTERS[0]).early, host);
  expect(host.text(`${UNIT}.timer`)).toContain('Persistent=true\n');
  expect(host.text(`${UNIT}.service`)).toMatch(/^After=network-online\.target\n[^]*^\[Service\]/m);
});
