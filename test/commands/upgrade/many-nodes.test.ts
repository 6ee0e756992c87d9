import { setImmediate } from 'node:timers/promises';
import { beforeAll, expect, it } from 'vitest';
import { readDrains } from '../../../source/commands/upgrade/drains';
import { stayingPods } from '../../../source/commands/upgrade/node-checks';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import { EventStream } from '../../../source/engine/events';
import { withOverrides, type HostReader } from '../../../source/engine/host';
import { Redactor } from '../../../source/engine/redact';
import { NO_INPUTS } from '../../../source/inputs/load';
import type { Settings } from '../../../source/inputs/settings';
import { plainListener } from '../../../source/renderers/plain';
import { preflight } from '../../../source/run/preflight';
import { outdatedSite, type Site } from '../../bench/scale/sites';
import { MASTERS } from '../../fakes/etcd';

const args = { words: ['1.20.15'], ssh: {} };
let site: Site;
let settings: Settings;

beforeAll(async () => {
  site = await outdatedSite(10);
  ({ settings } = await upgradeRecipe.settings(site.master, args, NO_INPUTS));
}, 600_000);

it.each([
  ['the examination', (host: HostReader) => readDrains(host, { here: MASTERS[0], settings })],
  ['the check of their pods', (host: HostReader) => stayingPods(settings).run(host)],
])('%s reads eight workers at a time', async (_, read) => {
  let [asked, most] = [0, 0];
  const request: HostReader['request'] = async one => {
    if (!one.url.includes('/pods?')) return site.master.request(one);
    most = Math.max(most, (asked += 1));
    await setImmediate();
    asked -= 1;
    return site.master.request(one);
  };
  await read(withOverrides(site.master, { request }));
  expect(most).toBe(8);
});

it('a warning that all nodes share is printed once, with their names', async () => {
  let output = '';
  const stream = new EventStream({ redactor: new Redactor() });
  stream.add(plainListener(text => (output += text)));
  await preflight(await upgradeRecipe.checks(settings, site.others, args), site.master, stream);
  const lines = output.split('\n').filter(line => line.includes("not checked: the kubelet's settings"));
  expect(lines).toHaveLength(1);
  const names = /WARNING (.*?): /.exec(lines[0])[1].split(/, | and /);
  expect(names.sort()).toEqual(['this host', ...site.others.keys()].sort());
});
