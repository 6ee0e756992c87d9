import { expect, it } from 'vitest';
import { explain, withEvidence } from '../../../source/cluster/causes/evidence';
import { dockerRuntime } from '../../../source/runtime/docker';
import { FakeHost } from '../../support/fake-host';

const journal = (line: string): string =>
  `Dec 22 03:10:00 m1 kubelet[18094]: E1222 03:10:00.620375   18094 ${line}`;

it.each([
  [
    journal(
      'server.go:204] "Failed to load kubelet config file" err="failed to load Kubelet config file /var/lib/kubelet/config.yaml, error failed to read kubelet config file \\"/var/lib/kubelet/config.yaml\\", error: open /var/lib/kubelet/config.yaml: no such file or directory" path="/var/lib/kubelet/config.yaml"',
    ),
    /join-command/,
  ],
  [
    'F0207 12:25:38.628063   21652 server.go:273] failed to run Kubelet: unable to load bootstrap kubeconfig: stat /etc/kubernetes/bootstrap-kubelet.conf: no such file or directory',
    /join-command/,
  ],
  [
    journal(
      'kubelet_node_status.go:92] "Unable to register node with API server" err="Unauthorized" node="m1"',
    ),
    /certs renew/,
  ],
  [
    journal(
      'kubelet_node_status.go:92] Unable to register node "m1" with API server: nodes is forbidden: User "system:anonymous" cannot create resource "nodes"',
    ),
    /certs renew/,
  ],
  [
    'F0113 14:56:47.804328   14588 kubelet.go:1359] Failed to start ContainerManager failed to get rootfs info: failed to get device for dir "/var/lib/kubelet": could not find device with major: 0, minor: 38 in cached partitions map',
    /local disk/,
  ],
  [
    journal(
      'kubelet.go:1302] "Image garbage collection failed multiple times in a row" err="wanted to free 1234 bytes, but freed 0 bytes space with errors in image deletion"',
    ),
    /15 %/,
  ],
  ['Pod was rejected: The node had condition: [DiskPressure]. ', /15 %/],
  ['The node was low on resource: memory. Container etcd was using 12Ki', /ps -eo rss/],
  ['Error from server (BadRequest): pod coredns-1 does not have a host assigned', /kubectl describe pod/],
  [
    journal(
      'pod_workers.go:190] "Error syncing pod, skipping" err="failed to \\"CreatePodSandbox\\" for \\"coredns-1\\" with CreatePodSandboxError: \\"rpc error: code = Unknown desc = networkPlugin cni failed to set up pod \\\\\\"coredns-1\\\\\\" network: stat /var/lib/calico/nodename: no such file or directory: check that the calico/node container is running\\"" pod="kube-system/coredns-1"',
    ),
    /10-flannel\.conflist/,
  ],
  [
    'unable to allocate IP address: Post "http://127.0.0.1:6784/ip/a": dial tcp 127.0.0.1:6784: connect: connection refused',
    /10-flannel\.conflist/,
  ],
  [
    'OCI runtime create failed: container_linux.go:380: rootfs_linux.go:76: mounting \\"/etc/kubernetes/admin.conf\\" to rootfs at \\"/a\\" caused: not a directory: unknown: Are you trying to mount a directory onto a file (or vice-versa)?',
    /rmdir/,
  ],
  ['open /run/systemd/resolve/resolv.conf: no such file or directory', /resolvConf/],
  [
    'error execution phase kubelet-start: a Node with name "m1" and status "Ready" already exists in the cluster. You must delete the existing Node',
    /hostnamectl/,
  ],
  [
    journal(
      'kubelet.go:2218] "Skipping pod synchronization" err="PLEG is not healthy: pleg was last seen active 3m0.1s ago; threshold is 3m0s"',
    ),
    /restart docker/,
  ],
  ['rpc error: code = Unknown desc = operation timeout: context deadline exceeded', /restart docker/],
  ['E1222 1 status.go:71] errors.errorString{s:"etcdserver: mvcc: database space exceeded"}', /frees space/],
  [
    '[ERROR] plugin/errors: 2 1234.5678. HINFO: read udp 10.244.0.2:45170->10.0.0.2:53: i/o timeout',
    /port 53/,
  ],
  [
    '[WARNING] plugin/kubernetes: Kubernetes API connection failure: Get "https://10.96.0.1:443/version": dial tcp 10.96.0.1:443: i/o timeout',
    /grep kube-proxy/,
  ],
  [
    `E1222 1 main.go:243] Failed to create SubnetManager: error retrieving pod spec for 'kube-system/a': Get https://10.96.0.1:443/api/v1/namespaces/kube-system/pods/a: dial tcp 10.96.0.1:443: getsockopt: no route to host`,
    /grep kube-proxy/,
  ],
  [
    'failed calling webhook "a.b": Post "https://a.b.svc:443/?timeout=10s": dial tcp 10.96.3.4:443: connect: connection refused',
    /webhookconfigurations/,
  ],
  [
    'Get "https://10.0.0.11:2380/version": dial tcp 10.0.0.11:2380: connect: no route to host',
    /firewall-cmd/,
  ],
  [
    `[kubelet-check] The HTTP call equal to 'curl -sSL http://localhost:10248/healthz' failed with error: Get "http://localhost:10248/healthz": dial tcp 127.0.0.1:10248: connect: connection refused.`,
    /journalctl -u kubelet/,
  ],
  ['[kubelet-check] The kubelet is not healthy after 4m0.000525s', /journalctl -u kubelet/],
  [
    'error execution phase kubelet-start: error uploading crisocket: timed out waiting for the condition',
    /journalctl -u kubelet/,
  ],
  [
    '2020-11-30 12:57:50.471298 W | etcdserver: failed to send out heartbeat on time (exceeded the 100ms timeout for 1.2s)',
    /faster disk/,
  ],
  [
    'time="2024-05-01T10:00:00.1Z" level=warning msg="failed to load plugin io.containerd.grpc.v1.cri" error="invalid plugin config: `mirrors` cannot be set when `config_path` is provided"',
    /config\.toml/,
  ],
  ['Error response from daemon: readlink /var/lib/docker/overlay2/l: invalid argument', /image prune/],
  // In docker 1.13.1, `system prune` also deletes volumes.
  [
    'error creating overlay mount to /var/lib/docker/overlay2/ab/merged: invalid argument',
    /^(?!.*system prune)/,
  ],
  [
    'Error response from daemon: Conflict. The container name "/k8s_POD_a" is already in use by container "ab". You have to remove it',
    /docker rm --force ab`/,
  ],
])('gives a hint for the node error: %s', (line, hint) => {
  expect(explain(['something else', line], dockerRuntime)?.hint).toMatch(hint);
});

it.each([
  journal(
    'kubelet.go:2218] "Skipping pod synchronization" err="PLEG is not healthy: pleg has yet to be successful"',
  ),
  '[kubelet-check] Waiting for a healthy kubelet at http://127.0.0.1:10248/healthz. This can take up to 4m0s',
])('ignores a message that a healthy node also prints: %s', line => {
  expect(explain([line], dockerRuntime)).toBeUndefined();
});

it('prefers the root cause to its symptoms', () => {
  const lines = [
    '[kubelet-check] dial tcp 127.0.0.1:10248: connect: connection refused',
    journal(
      'server.go:294] "Failed to run kubelet" err="failed to run Kubelet: running with swap on is not supported"',
    ),
  ];
  expect(explain(lines, dockerRuntime)?.hint).toMatch(/swapoff/);
});

it('omits errors that a healthy kubelet also prints', async () => {
  const log = [
    'E1123 06:41:50.225841    1031 kubelet.go:2243] node "m1" not found',
    'E1123 06:41:50.225841    1031 kubelet.go:2412] "Error getting node" err="node \\"m1\\" not found"',
    'E1123 06:41:50.225841    1031 dns.go:135] Nameserver limits were exceeded, some nameservers have been omitted',
    `E1123 06:41:50.225841    1031 file_linux.go:60] can't process watch event: /etc/kubernetes/manifests/a.yaml: couldn't parse as pod(Object 'Kind' is missing in 'null')`,
    'E1123 06:41:50.225841    1031 kubelet_volumes.go:154] Orphaned pod "1" found, but volume paths are still present on disk',
  ].join('\n');
  const failure = { code: 'timed-out', message: 'no answer' };
  expect(await withEvidence(new FakeHost().answer(/^journalctl /, log), failure, [])).toEqual(failure);
});

it.each([
  [
    'F1203 21:33:42.466504   46672 kubelet.go:1359] Failed to start ContainerManager failed to get rootfs info: unable to find data in memory cache',
    'failed to get rootfs info: unable to find data in memory cache',
  ],
  [
    'E0101 10:00:00.000000 1 server.go:294] "Failed to run kubelet" err="failed to run Kubelet: could not init cloud provider \\"$&\\"."',
    'could not init cloud provider "$&"',
  ],
  [
    'F0101 10:00:00.000000 1 server.go:198] failed to load Kubelet config file /c.yaml, error kubelet config file "/c.yaml" was empty',
    'failed to load Kubelet config file /c.yaml, error kubelet config file "/c.yaml" was empty',
  ],
  [
    'panic: runtime error: index out of range\ngoroutine 1 [running]:',
    'panic: runtime error: index out of range',
  ],
])("shows the kubelet's own reason for an exit with an unknown cause: %s", async (log, reason) => {
  const seen = ['[kubelet-check] dial tcp 127.0.0.1:10248: connect: connection refused'];
  const host = new FakeHost().answer(/^journalctl /, log);
  const { message } = await withEvidence(host, { code: 'timed-out', message: 'no answer', seen }, []);
  expect(message).toBe(`The kubelet does not start: ${reason}.`);
});

it("shows runc's own reason for a container that does not start", () => {
  const reason = 'error adding seccomp filter rule for syscall clone3: permission denied';
  const line = `OCI runtime create failed: container_linux.go:380: starting container process caused: ${reason}: unknown`;
  expect(explain([line, 'CrashLoopBackOff'], dockerRuntime)?.message).toBe(
    `A container does not start: ${reason}.`,
  );
  // A probe of a running container.
  expect(explain([line.replace('create failed', 'exec failed')], dockerRuntime)).toBeUndefined();
});
