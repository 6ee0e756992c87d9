import { beforeAll, describe, expect, it } from 'vitest';
import { examine } from '../../source/diagnosis/examine';
import { readRecord } from '../../source/cluster/record/record';
import { internalAddress } from '../../source/kubernetes/masters/node';
import { stopMember } from '../../source/steps/masters/remove-old-member';
import { KEPT_KUBEADM_CONFIG, KUBEADM_CONFIG } from '../../source/hosts/paths';
import { installed, type Installed } from '../commands/readd/installed';
import { ReaddHost } from '../commands/readd/readd-host';
import { verdictCheck, recoveryWork } from '../commands/readd/recovery';

const GIVEN = { command: 'readd-member' } as never;
const SECOND_CARD = '172.16.0.3';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** master3's node reports the address of its second network card; its etcd keeps the old one. */
function twoCards(name = 'master3', host = new ReaddHost(made)): ReaddHost {
  host.nodes.set(name, SECOND_CARD);
  return host;
}

const list = (...addresses: readonly string[]) => ({
  metadata: { name: 'master3' },
  status: { addresses: addresses.map(address => ({ type: 'InternalIP', address })) },
});

describe('a node that reports another address', () => {
  it('keeps its etcd member while that is healthy at the recorded address', async () => {
    const host = twoCards();
    const found = await examine(host);
    expect(found).toMatchObject({ verdict: 'wait', readd: [] });
    expect(found?.members[2]).toMatchObject({ condition: 'node-address', healthy: true });
    expect(found?.members[2]).not.toHaveProperty('outgoing');
    expect(found?.summary).toContain('its etcd is healthy at 10.0.0.3, but its node reports 172.16.0.3');
    expect(found?.hint).toContain('--node-ip=10.0.0.3');
    expect((await verdictCheck(GIVEN).run(host)).at(-1)).toMatchObject({ level: 'fatal' });
    expect((await recoveryWork(host, GIVEN)).stages).toEqual([]);
  });

  it('also keeps its member if it is this host, or if its etcd is unhealthy but answers', async () => {
    expect(await examine(twoCards('master1'))).toMatchObject({
      verdict: 'wait',
      hint: expect.stringContaining('--node-ip=10.0.0.1') as string,
    });
    const full = { status: 503, headers: {}, roundTripMs: 1, body: '{"health":"false"}' };
    const host = twoCards().respond('https://10.0.0.3:2381/health', full);
    expect((await examine(host))?.members[2]).not.toHaveProperty('outgoing');
  });

  it('does not block the re-adding of another master', async () => {
    const found = await examine(twoCards('master3', new ReaddHost(made).empty('master2')));
    expect(found).toMatchObject({ verdict: 'readd', readd: ['master2'] });
    expect(found?.hint).toContain('master3 is left unchanged');
  });

  it('is re-added if nothing answers at the recorded address', async () => {
    expect(await examine(new ReaddHost(made).replace('master3', SECOND_CARD))).toMatchObject({
      verdict: 'readd',
      readd: ['master3'],
    });
  });

  it('does not have its etcd stopped if that has become healthy since the diagnosis', async () => {
    const host = twoCards();
    const record = await readRecord(host);
    const [here, second, third] = record?.masters ?? [];
    if (record === undefined || here === undefined || second === undefined || third === undefined)
      throw new Error('no record');
    const pending = { recorded: third, master: { ...third, address: SECOND_CARD }, outgoing: '162' };
    const outgoing = (await examine(host))?.members[2]?.id ?? '';
    const readd = {
      settings: record.settings,
      here,
      healthyMasters: [here, second],
      unavailable: [],
      unavailableIds: [],
      alarms: [],
      pending: [],
      addressChanges: new Map(),
    };
    const step = stopMember(readd, { ...pending, outgoing });
    const observed = await step.probe(host);
    expect(() => step.plan(observed)).toThrow(/is healthy at 10\.0\.0\.3/);
  });
});

describe('the address at which a member is checked', () => {
  it.each<[string, ReturnType<typeof list>, string | undefined]>([
    ['the recorded address, whatever comes before it', list('fd00::3', SECOND_CARD, '10.0.0.3'), '10.0.0.3'],
    ['the first IPv4 address', list('fd00::3', '10.0.0.13', SECOND_CARD), '10.0.0.13'],
    ['nowhere else, where there are IPv6 ones alone', list('fd00::3'), undefined],
    ['nowhere else, where there is none', list(), undefined],
  ])('%s', (_, node, address) => {
    expect(internalAddress(node, '10.0.0.3')).toBe(address);
  });

  it('is the recorded one if its node is deleted or the API does not answer', async () => {
    const gone = new ReaddHost(made);
    gone.nodes.delete('master3');
    expect((await examine(gone))?.verdict).toBe('whole');
    const silent = twoCards().respond(/6443/, { error: 'connect ECONNREFUSED' });
    expect((await examine(silent))?.verdict).toBe('whole');
  });

  it('is found even if the record has the host name in upper case', async () => {
    const host = twoCards();
    for (const path of [KUBEADM_CONFIG, KEPT_KUBEADM_CONFIG]) {
      const text = host.text(path);
      if (text !== undefined) host.put(path, text.replaceAll('- master3', '- MASTER3'));
    }
    const found = await examine(host);
    expect(found?.members.map(({ name, condition }) => [name, condition])[2]).toEqual([
      'master3',
      'node-address',
    ]);
  });
});
