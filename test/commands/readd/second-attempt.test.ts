import { beforeAll, describe, expect, it } from 'vitest';
import { readRecord } from '../../../source/cluster/record/record';
import { examine } from '../../../source/diagnosis/examine';
import { KEEPALIVED_MANIFEST } from '../../../source/hosts/paths';
import { apply, momentsOf, type Before } from '../../support/apply';
import { installed, type Installed } from './installed';
import { ReaddHost } from './readd-host';
import { recoveryWork } from './recovery';

const FIRST_TRY = '10.0.0.13';

let made: Installed;
/** The cluster before the first change of each step, in a run that replaces master3 by a host at FIRST_TRY. */
const before = new Map<string, ReaddHost>();

async function mend(host: ReaddHost, each?: Before): Promise<readonly string[]> {
  const { stages } = await recoveryWork(host, { command: 'readd-member' } as never);
  const steps = stages
    .flatMap(stage => stage.steps)
    .filter(({ id }) => !['etcdctl', 'verify-cluster'].includes(id));
  return apply(steps, host, each);
}

beforeAll(async () => {
  made = await installed();
  const host = new ReaddHost(made).replace('master3', FIRST_TRY);
  const moments = await momentsOf(
    () => host.copy(),
    each => mend(host, each),
  );
  for (const moment of [...moments].reverse()) before.set(moment.step, moment.host);
}, 120_000);

function interruptedAt(step: string): ReaddHost {
  const host = before.get(step);
  if (host === undefined) throw new Error(`${step} changes nothing`);
  return host.copy();
}

/** After a restore: etcd has only this master. */
function restored(): ReaddHost {
  const host = new ReaddHost(made);
  host.members = host.members.slice(0, 1);
  const status = { conditions: [{ type: 'Ready', status: 'True' }] };
  const body = JSON.stringify({ items: [{ metadata: { name: 'keepalived-master1' }, status }] });
  return host.respond(/component%3Dkeepalived/, { status: 200, headers: {}, roundTripMs: 1, body });
}

async function expectReplaced(host: ReaddHost, address: string): Promise<void> {
  expect(await examine(host)).toMatchObject({ verdict: 'whole' });
  expect((await readRecord(host))?.masters.at(-1)).toEqual({ hostname: 'master3', address });
  expect(host.secrets.get('master3')?.get('files')).toContain(KEEPALIVED_MANIFEST);
  const stale = ['10.0.0.3', FIRST_TRY].filter(one => one !== address);
  const naming = [...host.secrets].flatMap(([name, values]) =>
    [...values]
      .filter(([key, text]) => key !== 'addresses' && text.split(/[^\d.]+/).some(one => stale.includes(one)))
      .map(([key]) => `${name}: ${key}`),
  );
  expect(naming).toEqual([]);
}

describe('an interrupted replacement whose host is replaced again', () => {
  it.each([
    ['etcd-add-master3', '10.0.0.23'],
    ['etcd-add-master3', '10.0.0.3'],
    ['masters-keepalived-master3', '10.0.0.23'],
    ['masters-keepalived-master3', '10.0.0.3'],
  ])(
    'before %s, by a host at %s: no stored file has an earlier address',
    async (step, address) => {
      const host = interruptedAt(step).replace('master3', address);
      await mend(host);
      await expectReplaced(host, address);
    },
    60_000,
  );

  it('keeps its healthy member if the original host comes back and takes over the node', async () => {
    const host = interruptedAt('cluster-status');
    host.nodes.set('master3', '10.0.0.3');
    await expect(mend(host)).rejects.toMatchObject({ report: { code: 'member-well' } });
    expect(host.members).toHaveLength(3);
  });

  it('at the same new address, after it became a voter: that member is removed too', async () => {
    const host = interruptedAt('cluster-status').empty('master3');
    const lost = host.members.find(({ url }) => url.includes(FIRST_TRY));
    expect(await mend(host)).toContain('masters-remove-master3');
    expect(host.members.map(({ id }) => id)).not.toContain(lost?.id);
    await expectReplaced(host, FIRST_TRY);
  }, 60_000);
});

describe('two masters that are replaced together', () => {
  it('both store the latest address if one of the new hosts is replaced again', async () => {
    const host = restored().replace('master2', '10.0.0.12').replace('master3', FIRST_TRY);
    const failing = mend(host, (_, { id }) => {
      if (id === 'etcd-add-master3') throw new Error('master3 is lost');
    });
    await expect(failing).rejects.toThrow('master3 is lost');
    await mend(host.replace('master3', '10.0.0.23'));
    await expectReplaced(host, '10.0.0.23');
  }, 60_000);
});

describe('a new host with the recorded address of another lost master', () => {
  it('is refused with both names if the two have exchanged their addresses', async () => {
    const host = restored().replace('master2', '10.0.0.3').replace('master3', '10.0.0.2');
    const found = await examine(host);
    expect(found).toMatchObject({ verdict: 'wait', readd: [] });
    expect(found?.summary).toMatch(/^master2 .* 10\.0\.0\.3, .* master3\.$/);
    expect(found?.hint).toContain('`kube-el7-install reset`');
    expect(await mend(host)).toEqual([]);
  });

  it('is replaced by a second run if the other one has a free address', async () => {
    const host = restored().replace('master2', '10.0.0.3').replace('master3', '10.0.0.13');
    for (const name of ['master3', 'master2']) {
      expect((await examine(host))?.readd).toEqual([name]);
      await mend(host);
    }
    expect((await readRecord(host))?.masters.map(({ address }) => address)).toEqual([
      '10.0.0.1',
      '10.0.0.3',
      '10.0.0.13',
    ]);
    expect(await examine(host)).toMatchObject({ verdict: 'whole' });
  }, 120_000);
});
