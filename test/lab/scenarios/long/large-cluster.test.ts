import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { HollowNodes } from '../../watch/hollow-nodes';
import { hollowWorkers } from '../hollow-workers';
import { namesOf } from '../masters';
import { installedCluster } from '../replaced';
import { changesOf, complaint, install } from '../support';

const WORKERS = 200;

describe(`three masters with stand-ins for ${String(WORKERS)} workers`, () => {
  const cluster = installedCluster({});
  const run = (options: string) => install(cluster().survivor(), options);
  let workers: HollowNodes | undefined;

  beforeAll(async () => {
    workers = await hollowWorkers(cluster().lab, cluster().survivor(), WORKERS);
  });
  afterAll(() => workers?.stop());

  test('are not changed by a second installation', async () => {
    const { lab, masters } = cluster();
    const again = await run(`--yes --output json --vip ${lab.vip.name} --masters ${namesOf(masters)}`);
    expect(complaint(again)).toBe('');
    expect(changesOf(again)).toEqual([]);
  });

  test("have the masters' nodes and pods in a support bundle, although the lists are cut", async () => {
    const [archive = ''] = (await run('support-bundle')).stdout.split('\n');
    const read = (name: string) =>
      cluster().survivor().succeed(`tar -xzOf ${archive} --wildcards '*/cluster/${name}.yaml'`);
    expect(await read('nodes')).toContain('the beginning is left out');
    expect((await read('control-plane-nodes')).match(/^kind: Node$/gm)).toHaveLength(3);
    expect((await read('masters-daemon')).match(/^kind: Pod$/gm)).toHaveLength(3);
  });

  test('replace a lost master', async () => {
    const since = Date.now();
    await cluster().lose({ master2: 'replaced' });
    await cluster().join('master2');
    expect(complaint(await cluster().putBack('master2'))).toBe('');
    await cluster().expectWhole('master2 of a large cluster', since);
  });
});
