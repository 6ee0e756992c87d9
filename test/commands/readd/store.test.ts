import { describe, expect, it } from 'vitest';
import { etcdManifests } from '../../../source/kubernetes/etcd/manifests';
import { fromYaml } from '../../../source/formats/yaml';
import type { MembershipPlan } from '../../../source/steps/masters/replacement';
import { storeReplacement } from '../../../source/steps/masters/store';
import { settings as settingsOf } from '../../inputs/load-settings';
import { EtcdHost, MASTERS } from '../install/etcd-host';

const [here, other, lost] = MASTERS;

/** A cluster of three whose third master has joined again, at `address` if that is given. */
async function startedReadd(
  version: string,
  address: string = lost.address,
  flags = {},
): Promise<readonly [EtcdHost, MembershipPlan]> {
  const host = new EtcdHost();
  host.members = MASTERS.map(({ hostname, address: at }, index) => ({
    ...{ id: String(index + 161), url: `https://${at}:2380`, name: hostname, learner: false },
  }));
  host.turns.set(lost.hostname, 'out');
  const master = { ...lost, address };
  const settings = await settingsOf({
    ...{ vip: '10.0.0.100', masters: 'master1,master2,master3' },
    flags: { DOCKER_REGISTRY: '10.0.0.5:5000', KUBE_VERSION: version, ...flags },
  });
  const readd: MembershipPlan = {
    ...{
      settings: { ...settings, others: [other, master] },
      here,
      healthyMasters: [here, other],
      unavailable: [],
      unavailableIds: [],
      alarms: [],
    },
    pending: [{ master, recorded: lost, outgoing: 'a3' }],
    addressChanges: new Map(address === lost.address ? [] : [[lost.address, address]]),
  };
  return [host, readd];
}

interface Pod {
  readonly kind: string;
  readonly spec: { readonly containers: readonly { readonly command: readonly string[] }[] };
}

/** A manifest of the master as it would be stored. */
async function manifest(
  host: EtcdHost,
  readd: MembershipPlan,
  key = 'etcd-init.yaml',
): Promise<{ kind: string; words: readonly string[] }> {
  const [pending] = readd.pending;
  if (pending === undefined) throw new Error('nobody is put back');
  const step = storeReplacement(readd, pending);
  const [change] = step.plan(await step.probe(host));
  if (change?.kind !== 'merge' || typeof change.content !== 'object' || !('template' in change.content))
    throw new Error('nothing is stored');
  const secret = JSON.parse(change.content.template) as { readonly data: Record<string, string> };
  const text = Buffer.from(secret.data[key] ?? '', 'base64').toString('utf8');
  const [pod] = fromYaml(text) as readonly Pod[];
  return { kind: pod?.kind ?? '', words: pod?.spec.containers[0]?.command ?? [] };
}

describe('the first etcd manifest of a re-added master', () => {
  it('lists the remaining members and its own new address, and is stored disabled', async () => {
    const { kind, words } = await manifest(...(await startedReadd('1.20.2', '10.0.0.6')));
    expect(kind).toBe('PodERROR');
    expect(words).toContain(
      '--initial-cluster=master1=https://10.0.0.1:2380,master2=https://10.0.0.2:2380,master3=https://10.0.0.6:2380',
    );
    expect(words).toContain('--initial-cluster-state=existing');
    expect(words[0]).toBe('etcd');
  });

  it.each([
    ['addresses with a name', { url: 'https://m2.example.com:2380' }, 'master2=https://m2.example.com:2380'],
    ['its own name', { name: 'master3' }, 'a2=https://10.0.0.2:2380'],
    ['the name of another one', { name: 'master1' }, 'a1=https://10.0.0.1:2380,a2=https://10.0.0.2:2380'],
  ])('lists each existing member, including one with %s', async (_, changed, listed) => {
    const [host, readd] = await startedReadd('1.20.2');
    host.members = host.members.map(one => (one.name === 'master2' ? { ...one, ...changed } : one));
    const { words } = await manifest(host, readd);
    expect(words.find(word => word.startsWith('--initial-cluster='))).toContain(`${listed},master3=`);
  });

  it('lists the master once if its old member at the same address still exists', async () => {
    const { words } = await manifest(...(await startedReadd('1.20.2')));
    expect(words.find(word => word.startsWith('--initial-cluster='))?.match(/master3=/g)).toHaveLength(1);
  });

  it("gets the cluster's current timings and quota, as does the final manifest", async () => {
    const [host, readd] = await startedReadd('1.20.2');
    const { cluster } = etcdManifests(readd.settings, MASTERS, 2);
    const data = { 'etcd-turn': 'out', 'etcd-cluster.yaml': cluster, address: lost.address };
    const body = JSON.stringify({
      data: Object.fromEntries(
        Object.entries(data).map(([key, text]) => [key, Buffer.from(text).toString('base64')]),
      ),
    });
    host.respond(/\/secrets\/kube-el7-install-master-master3$/, {
      ...{ status: 200, headers: {}, body, roundTripMs: 1 },
    });
    const etcd = { heartbeatMs: 500, electionMs: 2500 };
    const timings = { ...readd.settings.timings, etcd };
    const slow = { ...readd, settings: { ...readd.settings, timings, etcdQuotaBytes: 2 ** 33 } };
    for (const key of ['etcd-init.yaml', 'etcd-cluster.yaml'])
      expect((await manifest(host, slow, key)).words).toEqual(
        expect.arrayContaining([
          '--heartbeat-interval=500',
          '--election-timeout=2500',
          '--quota-backend-bytes=8589934592',
        ]),
      );
  });

  it('waits until the member is added if etcd does not support learners', async () => {
    const older = { ETCD_IMAGE: '10.0.0.5:5000/etcd:3.3.15-0' };
    const { words } = await manifest(...(await startedReadd('1.16.15', lost.address, older)));
    expect(words[0]).toBe('sh');
    expect(words[2]).toContain('--endpoints=https://10.0.0.1:2379 ');
    expect(words[2]).toContain('*https://10.0.0.3:2380*');
  });
});
