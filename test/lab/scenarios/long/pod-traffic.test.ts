import { beforeAll, describe, expect, test } from 'vitest';
import { Lab, until } from '../../lab';
import type { LabHost } from '../../lab';
import { alarms, isChanging } from '../alarms';
import { expectServiceReachable } from '../cluster';
import { first, freshNodes, installAndJoin, namesOf, three, type Nodes } from '../masters';
import { complaint, home, install, kubectl } from '../support';

/** A stand-in for a switch or a security group. */
const drop = (host: LabHost, packets: string, action = '-I') =>
  host.succeed(`iptables -w -t raw ${action} PREROUTING -p udp ${packets} -j DROP`);

describe("a network that drops flannel's packets", () => {
  let lab: Lab;
  let nodes: Nodes;
  let options: string;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    nodes = await freshNodes(lab, { masters: three, workers: ['worker1'] }, { prepared: true });
    options = `--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`;
  });

  const doctor = async () => (await first(nodes).run(`${home}/kube-el7-install doctor --output json`)).stdout;
  const reports = (text: string) =>
    until(`doctor to report "${text}"`, 180_000, async () => {
      expect(await doctor()).toContain(text);
    });
  const allAnswer = () => reports('tested to 3 of 3 other nodes');

  test('fails the installation when everything else is done, and the failure names the master', async () => {
    await drop(lab.host('master3'), '--dport 8472');
    await expect(installAndJoin(nodes, options)).rejects.toThrow('cannot reach those on master3:');
    expect(await alarms(first(nodes), ['pod-restarts'])).toEqual([
      expect.stringMatching(/pod-traffic.*master3:/),
    ]);
  });

  test('carries them on another port, which a second run keeps', async () => {
    await first(nodes).succeed(
      `kubectl -n kube-system get configmap kube-flannel-cfg -o yaml | sed 's/"vxlan"/&, "Port": 4790/' | kubectl replace -f -`,
    );
    await kubectl(first(nodes), 'delete pod -l app=flannel -n kube-system');
    expect(complaint(await install(first(nodes), `--yes --output json ${options}`))).toBe('');
    // The failed run has left its lease.
    expect(await isChanging(first(nodes))).toBe(false);
    await allAnswer();
    await expectServiceReachable(first(nodes), lab.host('master3'), lab.registry.plain);
  });

  test("is not blamed if a node takes flannel's address for a broadcast address, as EL7's kernel may", async () => {
    await lab
      .host('master3')
      .succeed(
        '. /run/flannel/subnet.env && ip route prepend table local broadcast ${FLANNEL_SUBNET%.*}.0 dev cni0',
      );
    await allAnswer();
  });

  test('is reported if it drops only large ones', async () => {
    const large = '--dport 4790 -m length --length 1451:65535';
    await drop(lab.host('worker1'), large);
    await reports('those on worker1 may hang: small packets arrive, but not those of 1500 bytes');
    await drop(lab.host('worker1'), large, '-D');
    await allAnswer();
  });

  test('is reported if a worker has lost its interface, and the printed command repairs that', async () => {
    await lab.host('worker1').succeed('ip link delete flannel.1');
    const report = await doctor();
    expect(report).toMatch(/cannot reach those on worker1:[^]*Allow UDP 4790/);
    await first(nodes).succeed(/restart flannel: `(.*?)`/.exec(report)?.[1] ?? 'false');
    await allAnswer();
  });

  test('is not blamed for a worker that is off', async () => {
    await lab.host('worker1').powerCut();
    expect(await doctor()).toContain('tested to 2 of 3 other nodes');
    await lab.host('worker1').boot();
    await allAnswer();
  });
});
