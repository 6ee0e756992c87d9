import { expect, it } from 'vitest';
import { clusterStatus } from '../../source/steps/stored-files/cluster-status';
import { openInstaller } from '../../source/run/installation';
import { check, fatal, ok } from '../../source/engine/check';
import type { HostReader } from '../../source/engine/host';
import type { Recipe } from '../../source/installer';
import { askMember } from '../../source/cluster/etcd/answers';
import { MASTERS } from '../commands/install/etcd-host';
import { installed } from '../commands/readd/installed';
import { ReaddHost } from '../commands/readd/readd-host';
import { given, portsOn, recipeOf } from './ports';

const [FIRST, SECOND] = MASTERS;

it('one lost answer changes neither a check, nor the choice of steps, nor what a step does', async () => {
  const made = await installed();
  const host = new ReaddHost(made);
  const request = host.request.bind(host);
  const asked = new Set<string>();
  host.request = one => {
    if (asked.has(one.url) || !/\/health$|kubeadm-config$/.test(one.url)) return request(one);
    asked.add(one.url);
    return Promise.resolve({ error: 'no answer within 5 s' });
  };
  const isWell = async (reader: HostReader) => (await askMember(reader, SECOND)).healthy;
  const recipe: Recipe = {
    ...recipeOf(),
    command: 'masters add',
    settings: () => ({ settings: made.settings }),
    checks: () => [
      check('healthy', 'Well', async reader => ((await isWell(reader)) ? ok('yes') : fatal('no', 'Wait.'))),
    ],
    work: async (settings, reader) => ({
      stages: (await isWell(reader))
        ? [{ id: 'only', title: 'Only', steps: [clusterStatus(settings, FIRST)] }]
        : [],
    }),
  };
  const { installer } = await openInstaller(given, recipe, portsOn(host));
  const listener = () => undefined;

  expect(await installer.preflight(made.settings, listener)).toMatchObject({ fatal: 0 });
  asked.clear();
  expect((await installer.plan(made.settings)).steps[0]?.changes).toHaveLength(1);
  asked.clear();
  const { signal } = new AbortController();
  await installer.run(made.settings, { listener, signal, ask: () => Promise.resolve('quit') });
  expect(host.executed).toEqual([expect.stringContaining('patch configmap kubeadm-config')]);
});
