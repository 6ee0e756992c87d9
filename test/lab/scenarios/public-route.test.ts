import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Lab } from '../lab';
import type { LabHost } from '../lab';
import { three } from './masters';
import { becomesWhole } from './masters-state';
import { addedRepositories, expectSigned, getNodeAndTarball, operatorsFiles } from './new-user';
import { stockHosts, threeMastersCommand } from './new-user';
import { authorize, know, siteKey } from './ssh-keys';
import { Terminal } from './terminal';

describe("three stock hosts with dead mirrors, and the commands of the README's first screen", () => {
  let lab: Lab;
  let masters: LabHost[];
  let master: LabHost;
  let before: string[];
  let requests: () => string;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    masters = await stockHosts(lab, three, 'internet');
    master = lab.host('master1');
    for (const other of masters.slice(1)) {
      await authorize(master, other);
      await know(master, other);
    }
    await master.succeed(`mv ${siteKey} /root/.ssh/id_ed25519`);
    before = await Promise.all(masters.map(operatorsFiles));
    const { log } = await lab.internet();
    const earlier = readFileSync(log, 'utf8').length;
    requests = () => readFileSync(log, 'utf8').slice(earlier);
  });

  test('a host has no Node.js, and yum does not work', async () => {
    expect((await master.run('node --version')).code).toBe(127);
    const { code, stderr } = await master.run('yum makecache');
    expect([code, stderr]).toEqual([
      1,
      expect.stringContaining('Could not resolve host: mirrorlist.centos.org'),
    ]);
  });

  test('npx makes them three Ready masters', async () => {
    await getNodeAndTarball(master);
    const terminal = await Terminal.open(master, threeMastersCommand(lab.vip.address));
    onTestFinished(() => terminal.close());
    await terminal.shows(/Ok to proceed\? \(y\)/, 60_000);
    await terminal.press('y', 'Enter');
    for (const question of [1, 2, 3, 4, 5]) {
      await terminal.shows(
        new RegExp(`question ${question} of 5[^]*reachable, (\\d+) of \\1 images found`),
        120_000,
      );
      // --ssh has preselected it.
      if (question === 5) await terminal.shows(/▸ over ssh/);
      await terminal.press('Enter');
    }
    console.log(await terminal.shows(/enter\S* .*plan/i, 180_000));
    await terminal.press('Enter');
    console.log(await terminal.shows(/Prepare host +\d+ changes/, 120_000));
    await terminal.press('y');
    console.log(await terminal.shows(/Kubernetes is up/, 900_000));
    await terminal.press('q');
    expect(await terminal.ended()).toBe('0');
    await becomesWhole(master, masters);
  });

  test('signatures and checksums were checked', async () => {
    for (const host of masters) {
      for (const name of ['docker', 'container-selinux', 'socat']) await expectSigned(host, name, 'centos');
      expect(await addedRepositories(host)).toMatch(/^baseurl=https:\/\/vault\.centos\.org\//m);
    }
    for (const file of ['kubelet', 'kubeadm', 'kubectl', 'tgz', 'tar.gz'])
      expect(requests()).toMatch(new RegExp(`^${master.address} 200 GET \\S+${file}\\.sha(256|512)$`, 'm'));
  });

  test('the other masters have the program, and one of them adds a stock worker', async () => {
    const other = lab.host('master2');
    const worker = await lab.original('worker1');
    await worker.reset({ faces: ['internet'] });
    await worker.boot();
    await authorize(other, worker);
    await know(other, worker);
    await other.succeed(`kube-el7-install nodes add worker1 --ssh-key ${siteKey} --yes`, {
      timeoutMs: 600_000,
    });
    await becomesWhole(master, masters, [worker]);
  });

  test("the operator's repository files are unchanged", async () => {
    expect(await Promise.all(masters.map(operatorsFiles))).toEqual(before);
  });
});
