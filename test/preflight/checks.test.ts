import { describe, expect, it } from 'vitest';
import { checks } from '../../source/preflight';
import { settings as load } from '../inputs/load-settings';

const settings = await load({ vip: '10.0.0.100', masters: 'master1,master2,master3' });

describe('all checks', () => {
  it('have unique ids and titles', () => {
    const all = checks(settings);
    expect(new Set(all.map(check => check.id)).size).toBe(all.length);
    expect(new Set(all.map(check => check.title)).size).toBe(all.length);
  });

  it('skip etcd, the VIP, the masters and the control plane when a host is only prepared', () => {
    const ids = (purpose: 'install' | 'prepare') => checks(settings, purpose).map(check => check.id);
    expect(ids('install').filter(id => !ids('prepare').includes(id))).toEqual([
      'masters',
      'vip',
      'disk-latency',
      'home',
      'control-plane-version',
      'cluster-settings',
      'ca-rotation',
      'lost-objects',
      'edits',
      'etcd',
    ]);
  });

  it('skip the VIP if none is given', async () => {
    expect(checks(await load({})).map(check => check.id)).not.toContain('vip');
  });
});
