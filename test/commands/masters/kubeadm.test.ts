import { stackedMembers } from '../../../source/commands/doctor/examinations/stacked-members';
import { additionSettings, removalSettings } from '../../../source/commands/masters/settings';
import { NO_INPUTS } from '../../../source/inputs/load';
import { describe, expect, it } from 'vitest';
import { ROLE_CHANGE } from '../../../source/cluster/record/master-host';
import { atPresentAddress, membershipCluster } from '../../../source/cluster/record/membership-cluster';
import { examineInPlaceAddition, planInPlaceAddition } from '../../../source/commands/masters/add-in-place';
import { examineInPlaceRemoval, planInPlaceRemoval } from '../../../source/commands/masters/remove-in-place';
import { examineReadd } from '../../../source/commands/readd/examine';
import { planReadd } from '../../../source/commands/readd/plan';
import { examine } from '../../../source/diagnosis/examine';
import { Failure } from '../../../source/engine/failure';
import { withOverrides } from '../../../source/engine/host';
import { flagsIn } from '../../../source/formats/static-pod';
import { sitePodFindings } from '../../../source/steps/masters/in-place/arrival';
import { joining, movedTo } from '../../../source/steps/masters/in-place/manifests';
import { controlPlanePod, kubeadmEtcd, MANIFESTS } from '../../cluster/record/kubeadm-host';
import { answer } from '../../support/http-answer';
import { APISERVER, apiserverWith, ETCD, Killed, PKI, WAL, World } from './kubeadm-world';

function reached(world) {
  const silent = () => Promise.reject(new Failure({ code: 'ssh-unreachable', message: 'No route to host.' }));
  const off = host => withOverrides(host, { query: silent, read: silent, stat: silent, list: silent });
  const isSilent = name => world.off.has(name) || world.filtered.has(name);
  return new Map([...world.hosts].map(([name, host]) => [name, isSilent(name) ? off(host) : host]));
}

async function examined(world, ...masters) {
  const found = await membershipCluster(world.here);
  const fresh = masters
    .filter(name => found.masters.every(one => one.hostname !== name))
    .map(hostname => ({ hostname, address: world.addresses.get(hostname) }));
  const settings = { ...found.settings, others: [...found.settings.others, ...fresh] };
  return examineInPlaceAddition(world.here, found, {
    settings,
    request: { masters },
    others: reached(world),
  });
}

async function addition(world, ...masters) {
  const state = await examined(world, ...masters);
  return 'refusal' in state ? { refused: state.refusal } : planInPlaceAddition(state);
}

async function removal(world, ...names) {
  const state = await examineInPlaceRemoval(
    world.here,
    await membershipCluster(world.here),
    names,
    reached(world),
  );
  return 'refusal' in state ? { refused: state.refusal } : planInPlaceRemoval(state);
}

async function repair(world) {
  const { settings } = await membershipCluster(world.here);
  const others = await Promise.all(settings.others.map(one => atPresentAddress(world.here, one)));
  const request = { planOnly: true, reached: { masters: others, hosts: reached(world) } };
  return planReadd(await examineReadd(world.here, request, { ...settings, others }));
}

function single(options = {}) {
  const world = new World(options);
  for (const at of [2, 3]) world.boot(`master${at}`, `10.0.0.${at}`);
  return world;
}

async function three(options = {}) {
  const world = single(options);
  await world.run(await addition(world, 'master2', 'master3'));
  return world;
}

function expectMasters(world, ...names) {
  expect(world.members.map(one => `${one.name} ${one.peerURLs} ${one.isLearner}`).sort()).toEqual(
    names.map(name => `${name} https://${world.addresses.get(name)}:2380 false`),
  );
  expect(
    Object.entries(world.status)
      .map(([name, one]) => [name, one.advertiseAddress])
      .sort(),
  ).toEqual(names.map(name => [name, world.addresses.get(name)]));
  for (const name of names) {
    const host = world.hosts.get(name);
    expect(flagsIn(host.text(APISERVER)).get('advertise-address')).toBe(world.addresses.get(name));
    expect([host.text(ROLE_CHANGE), host.text(WAL)]).toEqual([undefined, 'log']);
  }
  expect(world.withoutQuorum).toEqual([]);
}

/** Kills the run before every `step`th change, and lets a second run finish it. */
async function killedEverywhere(prepare, command, check, step = 1) {
  for (let at = 0; ; at += step) {
    const world = await prepare();
    const isKilled = await world.run(await command(world), at).then(
      () => false,
      error => (error instanceof Killed ? true : Promise.reject(error)),
    );
    if (isKilled) await world.run(await command(world));
    check(world);
    if (!isKilled) return expect(at).toBeGreaterThan(5);
  }
}

describe("masters add on kubeadm's cluster", { timeout: 120_000 }, () => {
  it.each(['3.4.13-0', '3.3.10'])('with etcd %s never loses the quorum, wherever it is killed', etcd =>
    killedEverywhere(
      () => single({ etcd }),
      world => addition(world, 'master2'),
      world => expectMasters(world, 'master1', 'master2'),
    ),
  );

  it('gives the keys only to a host that masters remove accepts', async () => {
    for (let at = 0, hasKey = false; !hasKey; at += 1) {
      const world = single();
      await expect(world.run(await addition(world, 'master2'), at)).rejects.toThrow(Killed);
      const key = () => world.hosts.get('master2').text(`${PKI}/ca.key`);
      hasKey = key() !== undefined;
      if (hasKey) await world.run(await removal(world, 'master2'));
      expect(key()).toBeUndefined();
    }
  });

  it('adds two, and changes nothing in a second run', async () => {
    const world = await three();
    expectMasters(world, 'master1', 'master2', 'master3');
    expect(await world.run(await addition(world, 'master2', 'master3'))).toBe(0);
  });

  it.each(['3.4.13-0', '3.3.10'])(
    'keeps the quorum if the new etcd %s does not start, and can be aborted',
    async etcd => {
      const world = single({ etcd });
      world.broken.add('master2');
      await expect(world.run(await addition(world, 'master2'))).rejects.toThrow(/never: etcd/);
      await world.run(await removal(world, 'master2'));
      expectMasters(world, 'master1');
      expect([...world.nodes.keys()]).toEqual(['master1']);
    },
  );

  it('needs --ssh, like the removal', async () => {
    const { here } = await three();
    const problems = [{ field: '--ssh', wrong: expect.stringContaining('is missing') }];
    expect(await additionSettings(here, { masters: ['master3'] }, NO_INPUTS)).toMatchObject({ problems });
    expect(await removalSettings(here, { masters: ['master3'] })).toMatchObject({ problems });
  });

  it('leaves a learner that doctor does not take for a lost quorum', async () => {
    const world = single();
    world.broken.add('master2');
    await expect(world.run(await addition(world, 'master2'))).rejects.toThrow(/never: etcd/);
    world.here.answer('ip -4 -o addr show', '2: eth0    inet 10.0.0.1/24 scope global eth0\n');
    const record = await membershipCluster(world.here);
    expect(await stackedMembers.run(world.here, { record, now: new Date() })).toMatchObject([
      { code: 'etcd-member', fix: expect.stringContaining('readd-member --ssh') },
    ]);
  });

  it('says what pause remains', async () => {
    const notes = async etcd => (await addition(single({ etcd }), 'master2', 'master3')).notes.join('\n');
    expect(await notes('3.4.13-0')).toContain('writes do not stop');
    expect((await notes('3.4.3-0')).match(/the API stops from the addition of \w+/g)).toEqual([
      'the API stops from the addition of master2',
    ]);
  });

  it("gives the new master the keys, this one's flags and their files, and the names of its certificate", async () => {
    const flags = [
      '--admission-control-config-file=/srv/admission.yaml',
      '--audit-log-path=/srv/audit.log',
      '--oidc-issuer-url=https://10.0.0.1:5556',
    ];
    const files = {
      [APISERVER]: apiserverWith('--etcd-servers=https://127.0.0.1:2379', ...flags),
      '/srv/admission.yaml': 'plugins:\n- name: ImagePolicyWebhook\n  path: policy.yaml\n',
      '/srv/policy.yaml': 'canary policy',
      '/srv/audit.log': 'events',
    };
    const world = await three({ files });
    const there = world.hosts.get('master2');
    const modes = new Map(there.modes());
    for (const path of [`${PKI}/ca.key`, `${PKI}/etcd/ca.key`, `${PKI}/sa.key`, '/srv/policy.yaml'])
      expect([there.text(path), modes.get(path)]).toEqual([world.here.text(path), 0o600]);
    expect(there.text('/srv/audit.log')).toBeUndefined();
    for (const flag of flags) expect(there.text(APISERVER)).toContain(flag);
    expect(there.configuration[1].apiServer.certSANs).toEqual(['api.site']);
    expect([...world.hosts.values()].flatMap(host => host.executed).join()).not.toMatch(
      /canary|upload-certs/,
    );
  });

  it("names the site's static pods", async () => {
    const world = single({ files: { [`${MANIFESTS}/kube-vip.yaml`]: controlPlanePod('kube-vip') } });
    expect(sitePodFindings((await examined(world, 'master2')).arrival)).toMatchObject([
      { message: `master2 does not get your static pods ${MANIFESTS}/kube-vip.yaml` },
    ]);
  });

  it('refuses with all that a new master could not get', async () => {
    const files = {
      [`${PKI}/ca.key`]: undefined,
      [APISERVER]: apiserverWith('--etcd-servers=https://127.0.0.1:2379', '--tls-cert-file=/srv/api.crt'),
      [ETCD]: kubeadmEtcd({ flags: ['--wal-dir=/wal'] }),
    };
    await expect(addition(single({ files }), 'master2')).rejects.toThrow(
      /lacks \S+ca.key.*--tls-cert-file.*--wal-dir/,
    );
  });

  it('refuses a host that has another file of the same name', async () => {
    const world = single({
      files: {
        [APISERVER]: apiserverWith('--etcd-servers=https://127.0.0.1:2379', '--token-auth-file=/srv/tokens'),
        '/srv/tokens': 'a',
      },
    });
    world.hosts.get('master2').put('/srv/tokens', 'b');
    await expect(addition(world, 'master2')).rejects.toThrow(
      '/srv/tokens, which master2 has with another content',
    );
  });

  it('makes a worker a master, unless its kubeadm is older', async () => {
    const world = single();
    world.join('master3').answer('kubeadm version --output=short', 'v1.19.4\n');
    await expect(addition(world, 'master3')).rejects.toThrow('it has kubeadm 1.19.4');
    world.join('master2');
    await world.run(await addition(world, 'master2'));
    expectMasters(world, 'master1', 'master2');
  });

  it('with an external etcd adds and removes only the control plane', async () => {
    const tls = ['cafile', 'certfile', 'keyfile'].map(name => `--etcd-${name}=/srv/${name}`);
    const files = {
      [ETCD]: undefined,
      [APISERVER]: apiserverWith('--etcd-servers=https://10.0.0.1:2379', ...tls),
      '/srv/keyfile': 'key',
    };
    const world = single({ files });
    await world.run(await addition(world, 'master2'));
    const there = world.hosts.get('master2');
    expect(flagsIn(there.text(APISERVER)).get('etcd-servers')).toBe('https://10.0.0.1:2379');
    expect([there.text(ETCD), there.text('/srv/keyfile')]).toEqual([undefined, 'key']);
    expect((await examine(world.here)).summary).toContain('external');
    await world.run(await removal(world, 'master2'));
    expect([[...world.nodes.keys()], world.here.executed.filter(one => one.includes('etcdctl'))]).toEqual([
      ['master1'],
      [],
    ]);
  });
});

describe("readd-member on kubeadm's cluster", { timeout: 120_000 }, () => {
  const losses = {
    'a blank host at its address': world => world.boot('master2', '10.0.0.2'),
    'a blank host at a new address': world => world.boot('master2', '10.0.0.22'),
    'lost data': world =>
      world.hosts.get('master2').drop(WAL).put(ETCD, world.hosts.get('master2').text(ETCD)),
  };

  it.each(Object.keys(losses))('mends %s, wherever it is killed', loss =>
    killedEverywhere(
      async () => {
        const world = await three();
        losses[loss](world);
        return world;
      },
      repair,
      world => expectMasters(world, 'master1', 'master2', 'master3'),
      loss === 'lost data' ? 1 : 3,
    ),
  );

  it("keeps the member's own flags, and its damaged data", async () => {
    const world = await three();
    const there = world.hosts.get('master2');
    there.put(ETCD, there.text(ETCD).replace('--client-cert-auth=true', '--snapshot-count=7')).drop(WAL);
    await world.run(await repair(world));
    expect(there.text(ETCD)).toContain('--snapshot-count=7');
    expect((await there.list('/var/lib/etcd')).join()).toMatch(/member\.before-/);
  });

  it('waits for a host that is off, and leaves a lost quorum to the restore', async () => {
    const world = await three();
    world.off.add('master2');
    expect((await repair(world)).stages).toEqual([]);
    expect((await examine(world.here)).hint).toMatch(/readd-member --ssh`\.$/);
    world.off.add('master3');
    expect(await examine(world.here)).toMatchObject({
      verdict: 'wait',
      hint: expect.stringContaining('snapshot restore'),
    });
  });
});

describe('after a restore on one of three masters', { timeout: 120_000 }, () => {
  async function restored() {
    const world = await three();
    world.members = world.members.slice(0, 1);
    return world;
  }

  it('readd-member adds those whose etcd and apiserver were moved away, as the refusal of the restore says', () =>
    killedEverywhere(
      async () => {
        const world = await restored();
        for (const name of ['master2', 'master3']) world.hosts.get(name).drop(ETCD).drop(APISERVER);
        return world;
      },
      repair,
      world => expectMasters(world, 'master1', 'master2', 'master3'),
      7,
    ));

  it('readd-member adds one that returns with the earlier cluster while the other is off, and then a blank host', async () => {
    const world = await restored();
    world.off.add('master3');
    const from = (id, body) => ({ ...answer(body), headers: { 'x-etcd-cluster-id': id } });
    const earlier = () => world.members.length === 1 && world.hosts.get('master2').text(ETCD) !== undefined;
    world.here
      .respond(({ url }) => earlier() && url.includes('10.0.0.1:2380/members'), from('new', world.members))
      .respond(({ url }) => earlier() && url.includes('10.0.0.2:23'), from('old', { health: 'false' }));
    expect((await examine(world.here)).members[1].condition).toBe('other-cluster');
    await world.run(await repair(world));
    expect((await world.hosts.get('master2').list('/var/lib/etcd')).join()).toMatch(/member\.before-/);
    world.boot('master3', '10.0.0.3');
    await world.run(await repair(world));
    expectMasters(world, 'master1', 'master2', 'master3');
  });

  it('masters remove forgets those that stay off', async () => {
    const world = await restored();
    world.off.add('master2').add('master3');
    for (const name of ['master2', 'master3']) await world.run(await removal(world, name));
    expectMasters(world, 'master1');
    expect([...world.nodes.keys()]).toEqual(['master1']);
  });
});

describe("masters remove on kubeadm's cluster", { timeout: 120_000 }, () => {
  it('resets a living master, wherever it is killed', () =>
    killedEverywhere(
      three,
      world => removal(world, 'master3'),
      world => {
        expectMasters(world, 'master1', 'master2');
        const there = world.hosts.get('master3');
        expect([world.nodes.has('master3'), there.text(`${PKI}/ca.key`), there.text(WAL)]).toEqual([
          false,
          undefined,
          undefined,
        ]);
      },
      3,
    ));

  it("keeps a living one that is the cluster's endpoint", async () => {
    const world = await three();
    const refusal = async server => {
      const kubeconfig = `clusters:\n- cluster:\n    server: https://${server}\n`;
      world.here.respond(/configmaps\/cluster-info$/, answer({ data: { kubeconfig } }));
      return (await removal(world, 'master3')).refused?.message;
    };
    for (const server of ['master3:6443', '10.0.0.3:6443'])
      expect(await refusal(server)).toContain(`${server}, leads only to master3`);
    for (const server of ['master3:8443', 'master2:6443', '10.0.0.100:6443'])
      expect(await refusal(server)).toBeUndefined();
    const haproxy =
      'kind: Pod\nmetadata: { name: lb }\nspec: { containers: [{ name: lb, image: haproxy }] }\n';
    world.hosts.get('master3').put(`${MANIFESTS}/lb.yaml`, haproxy);
    expect(await refusal('master3:8443')).toContain('leads only to master3');
    world.off.add('master3');
    expect(await refusal('master3:6443')).toBeUndefined();
  });

  it('does not take one for dead whose firewall drops ssh and pings', async () => {
    const world = await three();
    world.filtered.add('master3');
    await expect(removal(world, 'master3')).rejects.toThrow('runs, but cannot be reset');
  });

  it('removes a dead one, but no living one that the quorum needs', async () => {
    const world = await three();
    world.off.add('master2');
    expect((await removal(world, 'master3')).refused.code).toBe('quorum-at-risk');
    await world.run(await removal(world, 'master2'));
    expectMasters(world, 'master1', 'master3');
  });
});

it("moves names in etcd's URLs to the new address, and no other address that begins like this one", () => {
  const etcd = kubeadmEtcd({ flags: ['--force-new-cluster', '--discovery-proxy=http://10.0.0.10'] }).replace(
    'peer-urls=https://10.0.0.1:2380',
    'peer-urls=https://one.site:2380',
  );
  const moved = movedTo(
    etcd,
    { hostname: 'one', address: '10.0.0.1' },
    { hostname: 'two', address: '10.0.0.2' },
    etcd,
  );
  const flags = flagsIn(joining(moved, { name: 'two', url: 'b' }, [{ name: 'one', url: 'a' }]));
  expect(Object.fromEntries(flags)).toMatchObject({
    'initial-advertise-peer-urls': 'https://10.0.0.2:2380',
    'listen-client-urls': 'https://127.0.0.1:2379,https://10.0.0.2:2379',
    'discovery-proxy': 'http://10.0.0.10',
    'initial-cluster': 'one=a,two=b',
    name: 'two',
  });
  expect(flags.has('force-new-cluster')).toBe(false);
});
