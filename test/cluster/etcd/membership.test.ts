import { describe, expect, it } from 'vitest';
import { departureOf } from '../../../source/cluster/etcd/departure';
import { readMembership } from '../../../source/cluster/etcd/membership';
import { OWN_ETCD } from '../../../source/kubernetes/etcd/manifests';
import { ResetHost } from '../../commands/reset/reset-host';
import { kubeadmEtcd, kubeadmMaster, MANIFESTS } from '../record/kubeadm-host';
import { podText } from '../../support/pod-text';

const APISERVER = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const CONFIG = '/var/lib/kube-el7-install/kubeadm-init.yaml';
const SANS = ['master1', '10.0.0.1', 'master2', '10.0.0.2', 'master3', '10.0.0.3', '10.0.0.100', 'localhost'];
const CONFIGURATION = `kind: ClusterConfiguration\napiServer:\n  certSANs:\n${SANS.map(one => `  - ${one}\n`).join('')}  - 127.0.0.1\n`;

/** A master whose apiserver and kubeadm configuration name only the local etcd. */
function host(): ResetHost {
  const made = new ResetHost();
  made.put(APISERVER, podText({ flags: [`--etcd-servers=${OWN_ETCD}`] }));
  made.put(CONFIG, CONFIGURATION);
  return made;
}

const addresses = async (made: ResetHost): Promise<readonly string[]> =>
  (await readMembership(made)).others.map(({ address }) => address);

describe('the other masters of a cluster', () => {
  it('are those that etcd lists', async () => {
    expect(await addresses(host())).toEqual(['10.0.0.2', '10.0.0.3']);
  });

  it('are reached at their client URLs if their peer URLs use host names', async () => {
    const list = [1, 2, 3].map(id => ({
      ...{ id, name: `master${id}`, peerURLs: [`https://master${id}.example.com:2380`] },
      clientURLs: [`https://10.0.0.${id}:2379`],
    }));
    const body = JSON.stringify(list);
    const made = host().respond(/:2380\/members$/, { status: 200, headers: {}, body, roundTripMs: 1 });
    const place = await readMembership(made);
    expect(place.others.map(({ address }) => address)).toEqual(['10.0.0.2', '10.0.0.3']);
    expect(departureOf(place).kind).toBe('leaves');
  });

  it('cannot remove this master while etcd has no quorum, even if that would restore it', async () => {
    const place = await readMembership(host());
    const two = { ...place, members: place.members?.slice(0, 2), others: place.others.slice(0, 1) };
    const learner = { id: '9', name: 'master3', peerUrls: ['https://10.0.0.3:2380'], learner: true };
    const grown = { ...two, members: [...(two.members ?? []), learner] };
    expect(departureOf(grown)).toMatchObject({ kind: 'leaves', figures: { voters: 2, votersAfter: 1 } });
    const answers = new Map([...place.answers].filter(([address]) => address !== place.own.address));
    expect(departureOf({ ...two, answers })).toMatchObject({
      kind: 'costs-quorum',
      figures: { voters: 2, healthy: 1, votersAfter: 1, healthyAfter: 1 },
    });
  });

  it('are listed by another member if the local etcd is down', async () => {
    const made = host();
    made.broken.add('master1');
    const place = await readMembership(made);
    expect(place.members?.map(({ name }) => name)).toEqual(['master1', 'master2', 'master3']);
    expect(place.external).toEqual([]);
  });

  it('are taken from the cluster record if no member answers', async () => {
    const made = host();
    for (const name of ['master1', 'master2', 'master3']) made.broken.add(name);
    expect((await readMembership(made)).members).toBeUndefined();
    expect(await addresses(made)).toEqual(['10.0.0.2', '10.0.0.3']);
  });
});

/** A kubeadm etcd cluster whose members answer only at the given peer and client URLs. */
function etcdAt(manifest: string, urls: readonly (readonly [peers: readonly string[], clients: string])[]) {
  const list = urls.map(([peerURLs, client], at) => ({
    ...{ id: at + 1, name: `master${at + 1}`, peerURLs, clientURLs: [client] },
  }));
  const bodies: Readonly<Record<string, string>> = {
    '/members': JSON.stringify(list),
    '/health': '{"health":"true"}',
    '/metrics': 'etcd_server_has_leader 1\n',
  };
  return kubeadmMaster(1, { [`${MANIFESTS}/etcd.yaml`]: manifest }).respond(/^/, ({ url }) => {
    const { origin, pathname } = new URL(url);
    const served = urls.flatMap(([peers, client]) => (pathname === '/members' ? peers : [client]));
    return served.includes(origin)
      ? { status: 200, headers: {}, body: bodies[pathname] ?? '', roundTripMs: 1 }
      : { error: 'connect ECONNREFUSED' };
  });
}

describe('an etcd that another tool installed is reached at its advertised URLs', () => {
  const without = (flags: RegExp): string =>
    kubeadmEtcd()
      .split('\n')
      .filter(line => !flags.test(line))
      .join('\n');
  const each = (url: (at: number) => readonly [readonly string[], string]) => [1, 2, 3].map(url);

  it.each([
    [
      'peers without TLS on the loopback, as from kubeadm 1.10',
      without(/peer-urls|initial-cluster/).replace(/10\.0\.0\.1:2379/g, '127.0.0.1:2379'),
      [[['http://localhost:2380'], 'https://127.0.0.1:2379'] as const],
      'last',
    ],
    [
      'clients on another card',
      kubeadmEtcd().replace(/10\.0\.0\.1:2379/g, '192.168.1.1:2379'),
      each(at => [[`https://10.0.0.${at}:2380`], `https://192.168.1.${at}:2379`]),
      'leaves',
    ],
    [
      'peers on two cards',
      kubeadmEtcd(),
      each(at => [
        [`https://192.168.1.${at}:2380`, `https://10.0.0.${at}:2380`],
        `https://10.0.0.${at}:2379`,
      ]),
      'leaves',
    ],
  ])('%s', async (_, manifest, urls, kind) => {
    const place = await readMembership(etcdAt(manifest, urls));
    expect([place.beyond, departureOf(place).kind]).toEqual([undefined, kind]);
  });

  it('a remote member with a loopback client URL is not mistaken for the local one', async () => {
    const urls = each(at => [
      [`https://10.0.0.${at}:2380`],
      `https://${at === 1 ? '10.0.0.1' : '127.0.0.1'}:2379`,
    ]);
    expect(departureOf(await readMembership(etcdAt(kubeadmEtcd(), urls))).kind).toBe('costs-quorum');
  });
});
