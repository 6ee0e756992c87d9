import { describe, expect, it } from 'vitest';
import { keepalivedIn } from '../../../source/cluster/record/membership-change';
import { configurationHash, keepalivedFiles } from '../../../source/kubernetes/masters/keepalived';
import type { Settings } from '../../../source/inputs/settings';
import { settings as settingsOf } from '../../inputs/load-settings';

const MASTERS = [1, 2, 3].map(at => ({ hostname: `master${at}`, address: `10.0.0.${at}` }));

function withVip(more: Parameters<typeof settingsOf>[0]): Promise<Settings> {
  return settingsOf({ vip: '10.0.0.100', ...more });
}

const version2 = { text: 'DOCKER_REGISTRY=10.0.0.5:5000\nVRRP_VERSION=2\n' };

function files(settings: Settings, masters = MASTERS, index = 0): ReadonlyMap<string, string> {
  return new Map(
    keepalivedFiles(settings, masters, index).map(({ path, content }) => {
      if (typeof content === 'string') return [path, content];
      return [path, 'template' in content ? content.template : '[secret]'];
    }),
  );
}

const configuration = (settings: Settings, masters = MASTERS, index = 0): string =>
  files(settings, masters, index).get('/etc/kubernetes/keepalived/keepalived.conf.template') ?? '';
const manifest = (settings: Settings, masters = MASTERS, index = 0): string =>
  files(settings, masters, index).get('/etc/kubernetes/manifests/keepalived.yaml') ?? '';

describe("keepalived's files", () => {
  it('are as they were looked at and tried with keepalived 2.2.7', async () => {
    const folder = '../../fixtures/rendered/keepalived';
    const three = await withVip({ masters: 'master1,master2,master3' });
    await expect(configuration(three, MASTERS, 1)).toMatchFileSnapshot(`${folder}/version-3-master2.conf`);
    await expect(manifest(three, MASTERS, 1)).toMatchFileSnapshot(`${folder}/master2.yaml`);
    const signed = await withVip({ ...version2, masters: 'master1,master2,master3' });
    await expect(configuration(signed, MASTERS, 1)).toMatchFileSnapshot(`${folder}/version-2-master2.conf`);
    const single = configuration(await withVip({}), MASTERS.slice(0, 1));
    await expect(single).toMatchFileSnapshot(`${folder}/single.conf`);
  });

  it.each([
    ['1.13.12', 'no'],
    ['1.14.0', 'yes'],
  ])('tell the check whether /healthz of %s needs a quorum: %s', async (version, needs) => {
    const settings = await withVip({ text: `DOCKER_REGISTRY=10.0.0.5:5000\nKUBE_VERSION=${version}\n` });
    const check = files(settings).get('/etc/kubernetes/keepalived/check-apiserver.sh');
    expect(check).toContain(`\nhealthz_needs_quorum=${needs}\n`);
  });

  it('have VRRP_INTERVAL in seconds', async () => {
    const patient = await withVip({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\nVRRP_INTERVAL=1500\n' });
    expect(configuration(patient)).toContain('advert_int 1.5\n');
  });

  it('give every master a unique priority, and all other masters as peers', async () => {
    const settings = await withVip({ masters: 'master1,master2,master3' });
    const all = MASTERS.map((_, index) => configuration(settings, MASTERS, index));
    const priorities = all.map(text => Number(/priority (\d+)/.exec(text)?.[1]));
    expect(new Set(priorities).size).toBe(3);
    expect(priorities.every(one => one > 0 && one < 255)).toBe(true);
    for (const [index, { address }] of MASTERS.entries()) {
      const text = all[index] ?? '';
      const peers = /unicast_peer \{([^}]*)\}/.exec(text)?.[1]?.trim().split(/\s+/);
      expect(text).toContain(`unicast_src_ip ${address}\n`);
      expect(peers).toEqual(MASTERS.map(other => other.address).filter(other => other !== address));
    }
  });

  it('refer to the password only by its file, and keep it out of the manifest', async () => {
    const settings = await withVip({ ...version2, masters: 'master1,master2' });
    const [first] = keepalivedFiles(settings, MASTERS.slice(0, 2), 0);
    expect(first?.content).toMatchObject({
      files: { password: { path: '/var/lib/kube-el7-install/keepalived-password', secret: true } },
    });
    expect(first?.mode).toBe(0o600);
    expect(manifest(settings)).not.toContain('password');
  });

  it('change the manifest, which restarts the pod, if the configuration changes', async () => {
    const before = manifest(await withVip({}));
    const after = manifest(await withVip({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\nVIP_ROUTER_ID=7\n' }));
    expect(after).not.toBe(before);
    expect(manifest(await withVip({}))).toBe(before);
  });

  it('are not written if a load balancer carries the VIP, or if there is no VIP', async () => {
    expect(keepalivedFiles(await withVip({ platform: 'aws' }), MASTERS, 0)).toEqual([]);
    expect(keepalivedFiles(await settingsOf({}), MASTERS, 0)).toEqual([]);
  });
});

it('adding a master does not restart a keepalived that an earlier version configured', async () => {
  const settings = await withVip({});
  const start = files(settings).get('/etc/kubernetes/keepalived/start.sh') ?? '';
  const before = MASTERS.slice(0, 1);
  const earlier = configuration(settings, before)
    .replace('master_refresh 5', 'master_refresh 30')
    .replace('advert_int 0.3', 'advert_int 2');
  const later = keepalivedIn({ settings, before, after: MASTERS }, 'master1', earlier);
  expect(later).toContain('10.0.0.3');
  expect(configurationHash(later, [start])).toBe(configurationHash(earlier, [start]));
});
