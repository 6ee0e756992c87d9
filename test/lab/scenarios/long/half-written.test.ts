import { dump, load } from 'js-yaml';
import { beforeAll, describe, expect, test } from 'vitest';
import {
  APISERVER_MANIFEST,
  ETCD_CLUSTER_MANIFEST,
  ETCD_INIT_HIDDEN,
  KEEPALIVED_HIDDEN,
  KEEPALIVED_MANIFEST,
  KUBELET_CONFIG,
  PKI,
} from '../../../../source/hosts/paths';
import { Lab, type LabHost } from '../../lab';
import { expectEndpoint } from '../endpoint';
import { freshNodes, type Nodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { authorize, know, siteKey } from '../ssh-keys';
import { complaint, install, kubectl } from '../support';
import { InstallUnderWay, stepEnded } from '../under-way';

/** Freezes the Job's script once it has hidden the init pod's manifest. The brackets keep the pattern from matching itself. */
const FREEZE = `until [ -e ${ETCD_INIT_HIDDEN} ]; do sleep 0.02; done; pkill -STOP -f 'the cluster pod ha[s] replaced'`;

// With two masters, the API needs both, so nothing in the cluster can repair either of them.
// Only the first test interrupts a run. The others create the files that an interruption would leave.
describe('two masters, and a power cut', () => {
  let lab: Lab;
  let nodes: Nodes;
  let first: LabHost;
  let second: LabHost;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    nodes = await freshNodes(lab, { masters: ['master1', 'master2'], workers: [] }, { prepared: false });
    [first, second] = [lab.host('master1'), lab.host('master2')];
    await authorize(first, second);
    await know(first, second);
  });

  async function cutAfter(host: LabHost, command: string): Promise<string> {
    const output = await host.succeed(command, { timeoutMs: 10 * 60_000 });
    await host.powerCut();
    await host.boot();
    return output;
  }

  test("between the two pods of the second master's etcd: the installation ends", async () => {
    const flags = `--yes --output json --vip ${lab.vip.address} --masters master1,master2 --ssh --ssh-key ${siteKey}`;
    const installer = InstallUnderWay.start(first, flags);
    await installer.reaches('the promotion', stepEnded('etcd-promote-master2'));
    expect(await cutAfter(second, `${FREEZE}; grep ^kind: ${ETCD_CLUSTER_MANIFEST}`)).toContain('PodERROR');
    expect(complaint(await installer.ended())).toBe('');
    await becomesWhole(first, nodes.masters);
    await expectEndpoint(nodes, { address: lab.vip.address });
  });

  test("while the kubelet's configuration is empty: the cluster comes back by itself", async () => {
    const before = await cutAfter(second, `cat ${KUBELET_CONFIG} && : >${KUBELET_CONFIG}`);
    await becomesWhole(first, nodes.masters);
    expect(await second.succeed(`cat ${KUBELET_CONFIG}`)).toBe(before);
  });

  test("between the apiserver's new key and its certificate: certs renew repairs it", async () => {
    // As Ansible's to_nice_yaml leaves a manifest: the renewal must not break it.
    const indented = dump(load(await first.succeed(`cat ${APISERVER_MANIFEST}`)), {
      indent: 4,
      lineWidth: -1,
    });
    await first.succeed(`cat >${APISERVER_MANIFEST}`, { input: indented });
    await cutAfter(first, `cp ${PKI}/front-proxy-client.key ${PKI}/apiserver.key`);
    expect(complaint(await install(first, 'certs renew --yes --output json'))).toBe('');
    await becomesWhole(first, nodes.masters);
  });

  test('during a hand-over of the VIP, and the other master is lost: a restore brings the VIP back', async () => {
    await second.powerCut();
    // After this boot, the kubelet never reaches the API, and so stops no pod by itself.
    await cutAfter(first, `mv ${KEEPALIVED_MANIFEST} ${KEEPALIVED_HIDDEN}`);
    const run = await install(first, 'readd-member --yes --accept-data-loss --output json');
    expect(complaint(run)).toBe('');
    expect(await kubectl(first, `--server https://${lab.vip.address}:6443 get --raw /healthz`)).toBe('ok');
  });
});
