import { beforeAll, describe, expect, it } from 'vitest';
import type { Cluster } from '../../source/cluster/cluster';
import type { ExaminedMember } from '../../source/cluster/diagnosis';
import { etcdAdd } from '../../source/steps/etcd/add';
import { etcdPromote } from '../../source/steps/etcd/start';
import { additionFor, type MembershipPlan } from '../../source/steps/masters/replacement';
import { readdFor } from './readd-for';
import { recordOf, recorded } from './recorded';

beforeAll(recorded);

/** The readd plan for the named masters, given a record and the conditions that were found. */
function readd(
  record: Cluster,
  named: readonly string[],
  found: Readonly<Record<string, Partial<ExaminedMember>>>,
): MembershipPlan {
  return readdFor(record, found, named);
}

const names = (masters: readonly { readonly hostname: string }[]): string =>
  masters.map(({ hostname }) => hostname).join(' ');

describe('the readd plan', () => {
  it('has the old and new address of a moved master, and lists this host first', () => {
    const moved = { condition: 'address-changed', newAddress: '10.0.0.11', outgoing: 'a1' } as const;
    const made = readd(recordOf(3, 1), ['master1'], { master1: moved });
    expect(names(made.healthyMasters)).toBe('master2 master3');
    expect(made.unavailable).toEqual([]);
    expect(made.pending).toEqual([
      {
        recorded: { hostname: 'master1', address: '10.0.0.1' },
        master: { hostname: 'master1', address: '10.0.0.11' },
        outgoing: 'a1',
      },
    ]);
    expect([...made.addressChanges]).toEqual([['10.0.0.1', '10.0.0.11']]);
    expect(made.here).toEqual({ hostname: 'master2', address: '10.0.0.2' });
    expect(made.settings.others).toEqual([
      { hostname: 'master1', address: '10.0.0.11' },
      { hostname: 'master3', address: '10.0.0.3' },
    ]);
  });

  it('has no address change if the address is the same', () => {
    const made = readd(recordOf(3), ['master3'], { master3: { condition: 'wiped', outgoing: 'a3' } });
    expect(made.addressChanges.size).toBe(0);
    expect(made.pending[0]?.master).toBe(made.pending[0]?.recorded);
  });

  it("follows the record's order, and replaces addresses of earlier attempts unless in use", () => {
    const made = readd(recordOf(3), ['master3', 'master2'], {
      master2: { condition: 'address-changed', newAddress: '10.0.0.12' },
      master3: {
        condition: 'address-changed',
        newAddress: '10.0.0.13',
        triedAddresses: ['10.0.0.9', '10.0.0.1'],
      },
    });
    expect(made.pending.map(({ master }) => `${master.hostname} ${master.address}`)).toEqual([
      'master2 10.0.0.12',
      'master3 10.0.0.13',
    ]);
    expect([...made.addressChanges]).toEqual([
      ['10.0.0.2', '10.0.0.12'],
      ['10.0.0.3', '10.0.0.13'],
      ['10.0.0.9', '10.0.0.13'],
    ]);
  });

  it('marks a failed master that is not re-added as away, and keeps its old address', () => {
    const made = readd(recordOf(5), ['master2'], {
      master2: { condition: 'absent', role: 'none' },
      master3: { condition: 'clock-off' },
      master4: { condition: 'address-changed', newAddress: '10.0.0.14', id: 'a4', outgoing: 'a4' },
      master5: { condition: 'absent', role: 'none', id: undefined as never },
    });
    expect([names(made.healthyMasters), names(made.unavailable), names(made.settings.others)]).toEqual([
      'master1 master3',
      'master4 master5',
      'master2 master3 master4 master5',
    ]);
    expect(made.addressChanges.size).toBe(0);
    expect(made.unavailableIds).toEqual(['a4']);
  });
});

describe('re-added etcd members', () => {
  it('join one at a time after the healthy ones; the quorum counts a voter that stays away', () => {
    const made = readd(recordOf(5), ['master2', 'master4'], {
      master2: { condition: 'wiped', outgoing: 'a2' },
      master4: { condition: 'never-started', role: 'none' },
      master5: { condition: 'corrupt', id: 'a5' },
    });
    const [second, fourth] = made.pending;
    if (second === undefined || fourth === undefined) throw new Error('nobody is due');
    expect(additionFor(made, fourth, true)).toMatchObject({
      master: { hostname: 'master1' },
      other: { hostname: 'master4' },
      before: [{ hostname: 'master1' }, { hostname: 'master3' }, { hostname: 'master2' }],
      leaving: ['a2', 'a5'],
    });
    expect(etcdAdd(additionFor(made, second, true)).title).toContain('quorum 2 of 3 stays');
    expect(etcdPromote(additionFor(made, second, true)).title).toContain('quorum 3 of 4, may lose 1');
    expect(additionFor(made, fourth, true).outgoing).toBeUndefined();
    expect(additionFor(made, second, false)).toMatchObject({ outgoing: 'a2', learners: false });
    expect(names(additionFor(made, second, true).before)).toBe('master1 master3');
    expect(names(additionFor(made, second, true).all)).toBe('master1 master3 master2 master4 master5');
  });
});
