import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { MasterStatus } from '../../../source/engine/event';
import { masters } from '../../../source/cluster/observers/masters';
import type { Settings } from '../../../source/inputs/settings';
import { MASTER, MastersHost } from '../../commands/install/masters-host';
import { lookedUpHost, settings as settingsOf } from '../../inputs/load-settings';

let settings: Settings;
let made: MastersHost;
let host: MastersHost;

beforeAll(async () => {
  settings = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2', host: lookedUpHost() });
  made = (await MastersHost.made(MASTER)).setNode('master1', '10.0.0.1');
}, 60_000);

beforeEach(() => {
  host = made.copy();
});

async function seen(): Promise<readonly MasterStatus[]> {
  const bodies = await masters(settings, MASTER).observe(host);
  return bodies.flatMap(body => (body.type === 'master' ? [body.master] : []));
}

const report = (more: object): object => ({
  ...{ digest: 'd', complete: true, missing: [], changed: [], etcd: 'wait' },
  ...{ did: 'started', at: '2026-11-23T09:00:00Z', ...more },
});

const annotated = (more: object): object => ({ 'kube-el7-install/master': JSON.stringify(report(more)) });

describe('the observed masters', () => {
  it('are not reported before there is a cluster', async () => {
    host.answering = false;
    expect(await seen()).toEqual([]);
  });

  it('are read without the nodes of the workers', async () => {
    await seen();
    const nodes = host.calls.flatMap(({ what }) => /\/nodes.*/.exec(what) ?? []);
    expect(nodes).toEqual(['/nodes/master1', '/nodes/master2']);
  });

  it('include a master that has not joined yet', async () => {
    expect(await seen()).toEqual([
      {
        name: 'master1',
        address: '10.0.0.1',
        joined: true,
        files: 'complete',
        apiserver: 'healthy',
        ready: true,
      },
      {
        ...{ name: 'master2', address: '10.0.0.2', joined: false, files: 'absent', apiserver: 'absent' },
        ...{ ready: false, lastError: 'not joined yet' },
      },
    ]);
  });

  it('report a deleted node if the apiserver answers but the node is missing', async () => {
    host.healthy.add('10.0.0.2');
    const [, other] = await seen();
    expect(other).toMatchObject({ joined: false, apiserver: 'healthy' });
    expect(other?.lastError).toContain('its node was deleted');
  });

  it.each([
    ['its files', {}, 'absent', 'it has no files yet'],
    [
      'a file that is missing',
      annotated({ complete: false, missing: ['/etc/a'] }),
      'incomplete',
      '/etc/a is missing',
    ],
    [
      'why it refuses',
      annotated({ complete: false, refused: 'another address' }),
      'incomplete',
      'another address',
    ],
    [
      'why etcd refuses',
      annotated({ etcd: "refused: etcd's data is gone" }),
      'complete',
      "refused: etcd's data is gone",
    ],
    ['its apiserver', annotated({}), 'complete', 'its apiserver does not answer yet'],
  ])('report the first thing that they wait for: %s', async (_, annotations, files, lastError) => {
    host.setNode('master2', '10.0.0.2', { annotations, ready: false });
    const [, second] = await seen();
    expect(second).toMatchObject({ joined: true, files, apiserver: 'absent', lastError });
  });

  it('report a silent kubelet rather than a missing apiserver', async () => {
    host.setNode('master2', '10.0.0.2', { annotations: annotated({}) });
    const node = host.objects.get('/api/v1/nodes/master2') as { status: { conditions: object[] } };
    node.status.conditions = [{ type: 'Ready', status: 'Unknown' }];
    expect((await seen())[1]?.lastError).toMatch(/^it does not report to the cluster any more/);
  });

  it('have no error once complete, unless the node is not Ready or a file was changed', async () => {
    host.healthy.add('10.0.0.2');
    host.setNode('master2', '10.0.0.2', { annotations: annotated({}) });
    expect((await seen())[1]).toEqual({
      ...{ name: 'master2', address: '10.0.0.2', joined: true, files: 'complete' },
      ...{ apiserver: 'healthy', ready: true },
    });
    host.setNode('master2', '10.0.0.2', { annotations: annotated({}), ready: false });
    expect((await seen())[1]?.lastError).toBe('cni is not ready');
    host.setNode('master2', '10.0.0.2', { annotations: annotated({ changed: ['/etc/b'] }) });
    expect((await seen())[1]?.lastError).toBe('/etc/b was changed by someone else');
  });
});
