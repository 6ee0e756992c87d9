import { beforeAll, describe, expect, test } from 'vitest';
import type { CisReport } from '../../../source/commands/doctor/cis';
import { labVersion } from '../artifacts/releases';
import { Lab } from '../lab';
import type { LabHost } from '../lab';
import { expectServiceReachable, expectWorkingMaster } from './cluster';
import { expectKnownImages } from './known-images';
import {
  complaint,
  eventsOfType,
  fileTimes,
  freshHost,
  furtherHost,
  home,
  install,
  kubectl,
} from './support';

const site = {
  registry: 'tls',
  variables: { CONTAINER_RUNTIME: 'containerd', HARDENING: 'yes', TILLER: 'yes' },
} as const;

describe('a hardened single master with containerd and tiller, from a registry with a CA and a login', () => {
  let lab: Lab;
  let master: LabHost;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    master = await freshHost(lab, 'master1', site);
  });

  test('is installed without docker', async () => {
    expect(complaint(await install(master))).toBe('');
    await expectWorkingMaster(master, { tiller: true });
    const runtimes = await kubectl(
      master,
      "get nodes -o jsonpath='{.items[*].status.nodeInfo.containerRuntimeVersion}'",
    );
    expect(runtimes).toMatch(/^containerd:\/\/1\.6\./);
    expect((await master.run('rpm -q docker')).code).not.toBe(0);
  });

  test('makes the registry login readable only by root', async () => {
    expect(await master.succeed('stat -c %a /etc/containerd/config.toml')).toBe('600\n');
  });

  test('encrypts Secrets, logs requests, and fails only the CIS checks that hardening leaves out', async () => {
    const pki = '/etc/kubernetes/pki/etcd';
    const stored = await master.succeed(
      `ETCDCTL_API=3 /var/lib/kube-el7-install/bin/etcdctl --endpoints https://127.0.0.1:2379 --cacert ${pki}/ca.crt --cert ${pki}/healthcheck-client.crt --key ${pki}/healthcheck-client.key get --prefix /registry/secrets/ --print-value-only | grep -ao 'k8s:enc:[a-z]*:v1:key1:\\|kind.*Secret' | sort -u`,
    );
    expect(stored).toBe('k8s:enc:secretbox:v1:key1:\n');
    expect(await master.succeed('grep -c "audit.k8s.io/v1" /var/log/kubernetes/audit.log')).toMatch(/^[1-9]/);
    expect(await master.succeed('stat -c %a /etc/cni/net.d/10-flannel.conflist')).toBe('600\n');
    const { code, stdout } = await master.run(`${home}/kube-el7-install doctor --cis --output json`);
    const { items } = JSON.parse(stdout) as CisReport;
    const failing = items.filter(({ status }) => status === 'fails').map(({ id }) => id);
    const leftOut = labVersion().startsWith('1.20.') ? ['1.2.15', '4.2.6'] : ['1.2.30', '4.2.14'];
    expect([code, failing]).toEqual([1, ['1.2.5', ...leftOut]]);
  });

  test('a second run changes nothing, also without CONTAINER_RUNTIME', async () => {
    await master.succeed(`sed -i /CONTAINER_RUNTIME/d ${home}/variables`);
    const before = await fileTimes(master);
    const second = await install(master);
    expect(complaint(second)).toBe('');
    expect(eventsOfType(second.events, 'change-started')).toEqual([]);
    expect(await fileTimes(master)).toBe(before);
  });

  test('a snapshot is verified by the etcd of its image', async () => {
    await master.succeed(`cd ${home} && ./kube-el7-install snapshot save`, { timeoutMs: 180_000 });
    await master.succeed(`cd ${home} && ./kube-el7-install snapshot verify`, { timeoutMs: 180_000 });
  });

  test('a worker joins, and a pod on it reaches a service on the master', async () => {
    const worker = await furtherHost(lab, 'worker1', site);
    expect(complaint(await install(worker, 'prepare --yes --output json'))).toBe('');
    const command = (await master.succeed(`${home}/kube-el7-install join-command`)).trim();
    await worker.succeed(command, { timeoutMs: 180_000 });
    await kubectl(master, 'wait --for=condition=Ready node/worker1 --timeout=120s');
    await expectServiceReachable(master, worker, lab.registry.tls);
    await expectKnownImages([master, worker]);
  });

  test('reset removes the node and its containers', async () => {
    const reset = await install(master, 'reset --yes --accept-data-loss --output json');
    expect(complaint(reset)).toBe('');
    expect(await master.succeed('crictl pods --quiet')).toBe('');
  });
});
