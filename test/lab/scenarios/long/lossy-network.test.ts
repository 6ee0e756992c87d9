import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { KEEPALIVED_CONFIGURATION } from '../../../../source/hosts/paths';
import { signal } from '../../hosts/processes';
import { Lab, until, type LabHost } from '../../lab';
import { AddressWatch } from '../../watch/address';
import { administratorAccess } from '../../watch/api';
import { Writer } from '../../watch/writer';
import { drop } from '../firewall';
import {
  first,
  freshNodes,
  installAndJoin,
  joinInPlace,
  namesOf,
  prepareNew,
  three,
  type Nodes,
} from '../masters';
import { becomesWhole } from '../masters-state';
import { complaint, home, install } from '../support';

const loseOneInTen = (host: LabHost) =>
  drop(host, `PREROUTING ! -i lo -d ${host.address}/24 -m statistic --mode random --probability 0.1`);

const doctor = async (host: LabHost) =>
  (await host.run(`${home}/kube-el7-install doctor --output json`)).stdout;

describe('three masters whose packets are lost or late', () => {
  let lab: Lab;
  let nodes: Nodes;
  let vip: AddressWatch;
  let writer: Writer | undefined;
  const options = () => `--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    nodes = await freshNodes(lab, { masters: three, workers: [] }, { prepared: true });
    vip = new AddressWatch(lab.vip.address, nodes.masters, 100);
  });
  afterAll(async () => {
    vip.stop();
    await writer?.stop();
    await lab.original('master3');
  });

  /** Stops keepalived on the VIP's owner for three seconds: a stand-in for a paused virtual machine. Returns the number of owners by then. */
  async function pauseOwner(): Promise<number> {
    await until('a single owner', 60_000, () => expect(vip.now.owners).toHaveLength(1));
    const all = lab.host(vip.now.owners[0] ?? '').processes();
    const paused = all.filter(({ arguments: words }) => words[0] === 'keepalived');
    expect(paused).not.toEqual([]);
    for (const { pid } of paused) signal(pid, 'SIGSTOP');
    await delay(3000);
    const { owners } = vip.now;
    for (const { pid } of paused) signal(pid, 'SIGCONT');
    return owners.length;
  }

  test('are installed, and doctor reports the loss', async () => {
    for (const host of nodes.masters) await loseOneInTen(host);
    await installAndJoin(nodes, options());
    await becomesWhole(first(nodes), nodes.masters);
    writer = await Writer.start(await administratorAccess(first(nodes), lab.vip), { everyMs: 200 });
    expect(await doctor(first(nodes))).toMatch(/pings to master2 and \d+ % of the pings to master3/);
  });

  test('keep the VIP on a master that pauses, once VRRP_INTERVAL is raised as doctor advises', async () => {
    expect([await pauseOwner(), await pauseOwner(), await pauseOwner()]).toEqual([2, 2, 2]);
    expect(await doctor(first(nodes))).toContain('raise VRRP_INTERVAL');
    await first(nodes).succeed(`echo VRRP_INTERVAL=2000 >>${home}/variables`);
    expect(complaint(await install(first(nodes), `--yes --output json ${options()}`))).toBe('');
    expect(await pauseOwner()).toBe(1);
    expect(await doctor(first(nodes))).not.toMatch(/vip-flapping|packet-loss/);
  });

  test('replace a master from a host without that variable, and keep the interval', async () => {
    const [fresh, second] = [await lab.replace('master3'), lab.host('master2')];
    const masters = three.map(name => lab.host(name));
    await prepareNew(lab, fresh, {});
    for (const host of masters) await loseOneInTen(host);
    await joinInPlace(fresh, second);
    expect(complaint(await install(second, `readd-member --yes --output json ${three.join(' ')}`))).toBe('');
    await becomesWhole(second, masters);
    for (const host of masters) expect(await host.read(KEEPALIVED_CONFIGURATION)).toContain('advert_int 2\n');
    expect(await writer?.lost()).toEqual([]);
  });
});
