import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { factsFor } from '../../../source/versions/table';
import { labRuntime } from '../installer';
import { Lab, until } from '../lab';
import type { LabHost } from '../lab';
import { standingMaster } from './installed-master';
import { home } from './support';

const apiserver = '/etc/kubernetes/manifests/kube-apiserver.yaml';
const everyKey =
  "find /etc/kubernetes /var/lib/kubelet/pki /root/.helm /var/lib/kube-el7-install -name '*.key' -o -name '*.pem'";

/** Every real secret of a host, and where it comes from: each line of each key, keys in base64, tokens, passwords. */
async function secretsOf(host: LabHost, { username, password }: Lab['registry']): Promise<readonly string[]> {
  const keys = (
    await host.succeed(
      `for file in $(${everyKey}); do sed -n '/BEGIN.*PRIVATE KEY/,/END/p' $file; echo; done`,
    )
  )
    .split(/-----(?:BEGIN|END)[^-]*-----/)
    .map(body => body.trim())
    .filter(body => body !== '');
  const encoded = await host.succeed(
    "grep -ho 'client-key-data: .*' /etc/kubernetes/*.conf /root/.kube/config | sort -u | cut -d' ' -f2",
  );
  const login = Buffer.from(`${username}:${password}`).toString('base64');
  const tokens = await host.succeed(
    "grep -hoE '[a-z0-9]{6}\\.[a-z0-9]{16}' /var/lib/kube-el7-install/join-worker /var/lib/kube-el7-install/bootstrap-token | sort -u",
  );
  const whole = [...tokens.split('\n'), login, password].map(text => text.trim());
  return [
    ...keys.flatMap(body => body.split('\n')),
    // The beginning and the end of a PEM file in base64 are the same for all keys.
    ...encoded.split('\n').flatMap(text => text.slice(60, -60).match(/.{1,64}/g) ?? []),
    ...keys.flatMap(
      body =>
        Buffer.from(body)
          .toString('base64')
          .match(/.{1,64}/g) ?? [],
    ),
    ...whole.filter(text => text.length >= 6),
    ...whole
      .filter(text => text.length >= 9)
      .map(text => Buffer.from(text).toString('base64').replace(/=+$/, '')),
  ].filter(text => text.length >= 6);
}

/** Creates and unpacks a bundle, and returns its content and its index. */
async function bundleOf(
  host: LabHost,
  name: string,
): Promise<{ readonly text: string; readonly index: string }> {
  const made = await host.run(`cd ${home} && ./kube-el7-install support-bundle /root/${name}.tar.gz`, {
    timeoutMs: 300_000,
  });
  expect(made.stderr).toBe('');
  expect(made.code).toBe(0);
  expect(await host.succeed(`stat -c %a /root/${name}.tar.gz`)).toBe('600\n');
  await host.succeed(
    `mkdir /root/${name} && tar xzf /root/${name}.tar.gz -C /root/${name} --strip-components=1`,
  );
  return {
    text: await host.succeed(`find /root/${name} -type f -exec cat {} +`),
    index: await host.read(`/root/${name}/README.txt`),
  };
}

describe('a bundle of a real master', () => {
  let lab: Lab;
  let master: LabHost;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    master = await standingMaster(lab);
  });

  afterAll(async () => {
    await master.succeed(`mv /root/kube-apiserver.yaml ${apiserver}`);
    await until('the API to answer again', 180_000, () => master.succeed('kubectl get --raw /healthz'));
  });

  test('contains all expected files and no secret', async () => {
    const { text, index } = await bundleOf(master, 'whole');
    const secrets = await secretsOf(master, lab.registry);
    expect(secrets.length).toBeGreaterThan(300);
    expect(secrets.filter(secret => text.includes(secret))).toEqual([]);
    for (const name of [
      'plan/values',
      'plan/plan',
      'journals/journal.jsonl',
      'manifests/kube-apiserver.yaml',
      'cluster/pods',
      'cluster/kubeadm-config.yaml',
      'cluster/nodes.yaml',
      'cluster/pods.yaml',
      'cluster/static-pods.yaml',
      'units/kubelet.journal',
      'host/iptables-counts',
      'certificates/ca.crt.txt',
      'names/state',
    ]) {
      expect(index).toMatch(new RegExp(`^ +\\d+  ${name}$`, 'm'));
    }
    expect(index).toMatch(/^ +\d+ {2}containers\/kube-apiserver-master1_kube-apiserver_\d+\.log$/m);
    expect(index).toMatch(/^ +\d+ {2}etcd\/10\.\S+-alarms$/m);
    expect(text).toContain(
      `"version":"${factsFor(lab.kubernetesVersion)?.tags.etcd.replace(/-.*/, '') ?? ''}"`,
    );
    for (const shown of [
      `kubernetesVersion: v${lab.kubernetesVersion}`,
      '- --authorization-mode=Node,RBAC',
      'type: Ready',
    ]) {
      expect(text).toContain(shown);
    }
  });

  test.runIf(labRuntime === 'docker')("has docker's journal without the output of containers", async () => {
    const image = await master.succeed("docker images | awk '/kube-proxy/ { print $3; exit }'");
    // The log driver of EL7's docker.
    await master.succeed(
      `docker run --rm --network none --log-driver journald --entrypoint sh ${image.trim()} -c 'echo order of $0' Alice`,
    );
    await until('the output to be in the journal', 30_000, () =>
      master.succeed('journalctl -u docker | grep "order of Alice"'),
    );
    expect((await bundleOf(master, 'logged')).text.includes('order of Alice')).toBe(false);
    const journal = await master.read('/root/logged/units/docker.journal');
    expect(journal).toMatch(/API listen on/);
    expect(journal).toMatch(/systemd\[1\]: Started .*Docker/);
    expect(journal).not.toMatch(/Started .*kubelet/);
  });

  test('is also created while the apiserver is stopped', async () => {
    await master.succeed(`mv ${apiserver} /root/`);
    await until('the apiserver to be gone', 120_000, async () => {
      const { code } = await master.run('curl -sk --max-time 2 https://127.0.0.1:6443/healthz');
      if (code === 0) throw new Error('it still answers');
    });
    const { text, index } = await bundleOf(master, 'stopped');
    const secrets = await secretsOf(master, lab.registry);
    expect(secrets.filter(secret => text.includes(secret))).toEqual([]);
    expect(index).toMatch(/^ {2}cluster\/pods: .*(refused|connect|exit code)/m);
    expect(index).toMatch(/^ +\d+ {2}etcd\/10\.\S+-health$/m);
    expect(index).toMatch(/^ +\d+ {2}containers\/kube-apiserver-master1_kube-apiserver_\d+\.log$/m);
  });

  test('an unprivileged user can replay a copy of a journal', async () => {
    const journal = await master.succeed(
      'grep -l kubeadm-init /var/lib/kube-el7-install/journal*.jsonl | head -n 1',
    );
    await master.succeed(
      `cp ${journal.trim()} /tmp/journal && chmod 644 /tmp/journal && cp -r ${home} /tmp/installer`,
    );
    const played = await master.succeed(
      'setpriv --reuid 65534 --regid 65534 --clear-groups /tmp/installer/kube-el7-install replay /tmp/journal',
    );
    expect(played).toContain('install on master1 by kube-el7-install');
    expect(played).toMatch(/succeeded after \d+:\d\d/);
  });
});
