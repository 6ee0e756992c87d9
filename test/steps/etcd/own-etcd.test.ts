import { beforeAll, describe, expect, it } from 'vitest';
import type { Change } from '../../../source/engine/change';
import { withLocalEtcd, usesRemoteEtcd, OWN_ETCD } from '../../../source/kubernetes/etcd/manifests';
import { ownEtcd } from '../../../source/steps/etcd/own-etcd';
import { apply } from '../../support/apply';
import { MASTERS } from '../../commands/install/etcd-host';
import { installed, type Installed } from '../../commands/readd/installed';
import { ReaddHost } from '../../commands/readd/readd-host';
import { podText } from '../../support/pod-text';
import { fromYaml } from '../../../source/formats/yaml';

const ALL = MASTERS.map(({ address }) => `https://${address}:2379`).join(',');
const APISERVER = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const CONFIGMAP = '/api/v1/namespaces/kube-system/configmaps/kubeadm-config';
const ENDPOINTS = `etcd:\n  external:\n    caFile: /ca.crt\n    endpoints:\n${ALL.split(',')
  .map(url => `    - ${url}\n`)
  .join('')}    keyFile: /a.key\nkind: ClusterConfiguration\n`;

/** As an earlier version made it, and as this one does. */
let earlier: Installed;
let now: Installed;

beforeAll(async () => {
  earlier = await installed({ servers: ALL });
  now = await installed();
}, 60_000);

/** The holder of the VIP is found from the host's addresses or its neighbour table. */
function cluster(made: Installed, holder = 'master1'): ReaddHost {
  const host = new ReaddHost(made);
  host.objects.set(CONFIGMAP, { data: { ClusterConfiguration: made === now ? '' : ENDPOINTS } });
  const at = (address: string, name: string): string =>
    `${address} dev eth0 lladdr 02:00:00:00:00:0${name.slice(-1)} REACHABLE\n`;
  host.answer(/^ip -4 -o addr /, holder === 'master1' ? '2: eth0 inet 10.0.0.100/32\n' : '');
  host.answer(
    /^ip -4 neigh /,
    MASTERS.map(({ address, hostname }) => at(address, hostname)).join('') + at('10.0.0.100', holder),
  );
  host.answer(/^kubectl .*hand-vip-over/).respond(/\/jobs\/\S*hand-vip-over/, {
    status: 200,
    headers: {},
    roundTripMs: 1,
    body: '{"status":{"succeeded":1}}',
  });
  return host;
}

async function titles(host: ReaddHost): Promise<readonly string[]> {
  const step = ownEtcd(host.installed.settings, MASTERS[0]);
  const name = (change: Change): readonly string[] => {
    if (change.kind === 'run' || change.kind === 'merge') return [change.title];
    return change.kind === 'await' ? [change.condition.title] : [];
  };
  return step.plan(await step.probe(host)).flatMap(name);
}

const servers = (host: ReaddHost): readonly (string | undefined)[] =>
  MASTERS.map(({ hostname }) => /--etcd-servers=(.*)/.exec(host.kept(hostname, APISERVER))?.[1]);

describe('a manifest of an apiserver', () => {
  it.each([
    [ALL, true],
    ['https://10.0.0.1:2379', true],
    [OWN_ETCD, false],
  ])('with %s is recognized as using a non-local etcd endpoint: %s', (asked, others) => {
    const text = podText({ flags: [`--etcd-servers=${asked}`, `--etcd-prefix=${ALL}`] });
    expect(usesRemoteEtcd(text)).toBe(others);
    expect(withLocalEtcd(text)).toBe(
      podText({ flags: [`--etcd-servers=${OWN_ETCD}`, `--etcd-prefix=${ALL}`] }),
    );
  });

  it('that is empty does not count as using other members', () => {
    expect(usesRemoteEtcd('')).toBe(false);
  });
});

describe('a cluster whose apiservers use all etcd members', () => {
  it('is switched to the local etcd one master at a time, and kubeadm-config is updated', async () => {
    const host = cluster(earlier);
    const step = ownEtcd(earlier.settings, MASTERS[0]);
    const stored: string[] = [];
    await apply([step], host, change => {
      if (change.kind !== 'await') return;
      stored.push(
        servers(host)
          .map(one => (one === OWN_ETCD ? 'own' : 'all'))
          .join(' '),
      );
    });
    expect([...new Set(stored)]).toEqual(['all all all', 'all own all', 'all own own', 'own own own']);
    expect(JSON.stringify(host.objects.get(CONFIGMAP))).toContain(
      `endpoints:\\n    - ${OWN_ETCD}\\n    keyFile`,
    );
    expect(await titles(host)).toEqual([]);
  });

  it.each([
    ['master1', ['master2', 'master3', 'master1']],
    ['master2', ['master1', 'master3', 'master2']],
    ['nobody', ['master1', 'master2', 'master3']],
  ])('switches the holder of the VIP, %s, last, after it released the VIP', async (holder, order) => {
    const moved = (await titles(cluster(earlier, holder))).flatMap(
      title =>
        /^the apiserver on (\S+) uses its local etcd$|^(\S+ has released the VIP)/.exec(title)?.slice(1) ??
        [],
    );
    const [last = ''] = order.slice(-1);
    const released = holder === 'nobody' ? [] : [`${holder} has released the VIP`];
    expect(moved.filter(Boolean)).toEqual([...order.slice(0, -1), ...released, last]);
  });

  it('waits for the apiserver of a master before the next one is touched', async () => {
    const all = await titles(cluster(earlier));
    const second = all.findIndex(title => title.includes('kube-el7-install-master-master3'));
    for (const title of [
      'etcd on master2 is healthy, can vote and has a leader',
      'master2 has applied its stored files',
      'the apiserver on master2 uses its local etcd',
      'the apiserver on master2 is healthy',
      'the API answers at 10.0.0.100',
    ]) {
      expect(all, title).toContain(title);
      expect(all.indexOf(title), title).toBeLessThan(second);
    }
  });

  it('waits for the apiserver if a run was interrupted after storing its manifest', async () => {
    const host = cluster(earlier);
    const manifest = host.kept('master2', APISERVER);
    const path = '/api/v1/namespaces/kube-system/pods/kube-apiserver-master2';
    await apply([ownEtcd(earlier.settings, MASTERS[0])], host);
    host.respond(new RegExp(`${path}$`), {
      ...{ status: 200, headers: {}, roundTripMs: 1 },
      body: JSON.stringify(fromYaml(manifest)?.[0]),
    });
    expect(await titles(host)).toContain('the apiserver on master2 uses its local etcd');
    expect((await titles(host)).filter(title => title.startsWith('Store'))).toEqual([]);
  });

  it('first restores the DaemonSet that applies manifests, if it is missing', async () => {
    const host = cluster(earlier);
    host.objects.delete('/apis/apps/v1/namespaces/kube-system/daemonsets/kube-el7-install-masters');
    const all = await titles(host);
    const first = all.findIndex(title => title.startsWith('Store it in'));
    expect(all.slice(0, first)).toContain('kubectl apply masters-daemon');
    await apply([ownEtcd(earlier.settings, MASTERS[0])], host);
    expect(servers(host)).toEqual([OWN_ETCD, OWN_ETCD, OWN_ETCD]);
  });

  it('skips an apiserver whose local member does not run', async () => {
    const host = cluster(earlier);
    host.broken.add('master3');
    expect((await titles(host)).join('; ')).not.toContain('on master3');
    await apply([ownEtcd(earlier.settings, MASTERS[0])], host);
    expect(servers(host)).toEqual([OWN_ETCD, OWN_ETCD, ALL]);
  });

  it('skips an apiserver whose manifest was edited, and does not wait for it', async () => {
    const host = cluster(earlier);
    host.edited.set('master2', [APISERVER]);
    expect((await titles(host)).join('; ')).not.toContain('on master2');
    await apply([ownEtcd(earlier.settings, MASTERS[0])], host);
    expect(servers(host)).toEqual([OWN_ETCD, ALL, OWN_ETCD]);
    expect(await titles(host)).toEqual([]);
  });

  it('skips a master whose member is still starting', async () => {
    const host = cluster(earlier);
    host.turns.set('master3', 'start a3');
    expect((await titles(host)).join('; ')).not.toContain('on master3');
  });
});

describe('a cluster whose apiservers use their local etcd', () => {
  it('is not changed, and etcd is not queried', async () => {
    const host = cluster(now);
    expect(await titles(host)).toEqual([]);
    expect(host.calls.filter(({ what }) => /:(2380|2381)\//.test(what))).toEqual([]);
  });
});
