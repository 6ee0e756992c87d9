import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { EXIT } from '../../../../source/engine/exit-codes';
import { upgradeVersions } from '../../artifacts/releases';
import { limitProcesses } from '../../hosts/cgroups';
import { freezeDisks, stopSystemDisk, thawDisks } from '../../hosts/disk';
import { signal } from '../../hosts/processes';
import { Lab, until, type LabHost } from '../../lab';
import { AddressWatch } from '../../watch/address';
import { administratorAccess } from '../../watch/api';
import { Writer } from '../../watch/writer';
import { alarms } from '../alarms';
import { drop } from '../firewall';
import { first, freshNodes, installAndJoin, namesOf, three, type Nodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { complaint, home, install } from '../support';

let lab: Lab;
let nodes: Nodes;

beforeAll(async () => {
  lab = await Lab.open(undefined, console.log);
  nodes = await freshNodes(lab, { masters: three, workers: [] }, { prepared: true, faces: ['xfs'] });
});

async function separate(one: LabHost, other: LabHost, packets = ''): Promise<void> {
  await drop(one, `INPUT -s ${other.address} ${packets}`);
  await drop(other, `INPUT -s ${one.address} ${packets}`);
}

/** Waits until doctor reports these problems, and returns all that it reports. */
function reports(host: LabHost, ...patterns: readonly string[]): Promise<string> {
  return until(`doctor on ${host.name} to report ${patterns.join(', ')}`, 120_000, async () => {
    const found = (await alarms(host, ['pod-restarts'])).join('\n');
    for (const pattern of patterns) expect(found).toMatch(new RegExp(pattern));
    console.log(found);
    return found;
  });
}

describe("a firewall between etcd's two followers", () => {
  const BROKEN = 'etcd has no connection between master2 and master3';
  const options = () => `--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`;

  test('fails the installation at its end, and no command stops or removes the leader', async () => {
    await separate(lab.host('master2'), lab.host('master3'), '-p tcp --dport 2380');
    await expect(installAndJoin(nodes, options())).rejects.toThrow(BROKEN);
    await reports(first(nodes), `^master1, etcd-link: ${BROKEN}.*$`);
    for (const [name, command] of [
      ['master1', `upgrade ${upgradeVersions().to}`],
      ['master1', 'certs rotate-ca'],
      ['master1', 'reset'],
      ['master1', 'masters add master4'],
      ['master2', 'masters remove master1'],
    ] as const) {
      const { code, stdout } = await install(lab.host(name), `${command} --yes --output json`);
      expect([command, code, stdout]).toEqual([command, EXIT.preflight, expect.stringContaining(BROKEN)]);
    }
  });

  test('is accepted if one of them can connect, which keeps the quorum', async () => {
    await drop(lab.host('master2'), `INPUT -s ${lab.host('master3').address} -p tcp --dport 2380`);
    expect(complaint(await install(first(nodes), `--yes --output json ${options()}`))).toBe('');
    const access = await administratorAccess(first(nodes), lab.vip);
    await first(nodes).partition();
    onTestFinished(() => first(nodes).heal());
    await (await Writer.start(access)).stop();
  });
});

describe('a master that runs, but has partly failed', () => {
  let vip: AddressWatch;
  let writer: Writer;

  beforeAll(async () => {
    vip = new AddressWatch(lab.vip.address, nodes.masters, 200);
    writer = await Writer.start(await administratorAccess(first(nodes), lab.vip), { everyMs: 200 });
  });
  afterAll(async () => {
    vip.stop();
    await writer.stop();
  });

  /** Waits until the cluster has recovered by itself. Returns the VIP's owner, and then the others by priority. */
  async function recovered(): Promise<readonly [LabHost, LabHost, LabHost]> {
    await becomesWhole(first(nodes), nodes.masters);
    await reports(first(nodes), '^$');
    expect([vip.now.owners.length, await writer.lost()]).toEqual([1, []]);
    const rank = ({ name }: LabHost) => Number(!vip.now.owners.includes(name));
    return [...nodes.masters].sort((one, other) => rank(one) - rank(other)) as [LabHost, LabHost, LabHost];
  }

  async function servesWithout({ name }: LabHost): Promise<void> {
    const since = Date.now();
    await until(`${name} to have the VIP`, 30_000, () => {
      expect(vip.now.owners).toContain(name);
    });
    await until(`${name} to release the VIP`, 90_000, () => {
      expect(vip.now.owners).not.toContain(name);
    });
    console.log(`writes go on without ${name} after ${(await writer.writesAfter(Date.now())) - since} ms`);
  }

  test('releases the VIP if it receives nothing', async () => {
    const [owner] = await recovered();
    await drop(owner, 'INPUT');
    await servesWithout(owner);
  });

  test('releases a VIP that it has taken because it hears no other host', async () => {
    const [, backup] = await recovered();
    await drop(backup, 'INPUT ! -i lo');
    await servesWithout(backup);
  });

  test('keeps the VIP if it only accepts no new connections, and doctor names its firewall', async () => {
    const [owner, other] = await recovered();
    await drop(owner, 'INPUT ! -i lo -m conntrack --ctstate NEW');
    const { stdout } = await other.run(`${home}/kube-el7-install doctor --output json`);
    expect(stdout).toContain(`${owner.name} has the VIP: check its firewall`);
    expect(stdout).toContain('another member is still connected to it');
  });

  test('is reported from both sides if it cannot reach the owner of the VIP', async () => {
    const [owner, backup, third] = await recovered();
    await separate(owner, backup);
    await reports(third, 'etcd-link');
    await reports(owner, 'etcd-link');
  });

  test('releases the VIP if its disk hangs, which doctor names as the cause', async () => {
    const [owner, other] = await recovered();
    onTestFinished(async () => {
      await thawDisks(owner.directory);
    });
    await freezeDisks(owner.directory);
    await servesWithout(owner);
    expect(await reports(other, `etcd-stalled: etcd on ${owner.name}`)).not.toMatch(/vip-owner|etcd-link/);
  });

  test('releases the VIP if it is out of processes, and its apiserver has stopped', async () => {
    const [owner] = await recovered();
    onTestFinished(() => {
      limitProcesses(owner.cgroup, 'max');
    });
    limitProcesses(owner.cgroup, 0);
    for (const { pid, arguments: words } of owner.processes())
      if (words[0] === 'kube-apiserver') signal(pid, 'SIGKILL');
    await servesWithout(owner);
  });

  test('releases the VIP if its disk fails, and can be removed', async () => {
    const [owner, ...others] = await recovered();
    // Without the images' disk, the check often crashes, which moves the VIP by chance.
    await stopSystemDisk(owner.directory);
    await servesWithout(owner);
    expect(complaint(await install(others[0], `masters remove ${owner.name} --yes --output json`))).toBe('');
    await becomesWhole(others[0], others);
    expect(await writer.lost()).toEqual([]);
  });
});
