// Healthy stand-ins on which every check passes.
import { withOverrides, type HostReader } from '../../source/engine/host';
import { KUBELET_CONF, KUBELET_CONFIG, UNDO } from '../../source/hosts/paths';
import { tagOf } from '../../source/inputs/images';
import type { Installed } from '../commands/readd/installed';
import { DoctorHost } from '../commands/doctor/doctor-host';
import { threeOf } from '../commands/restore/three';
import { image } from '../registry/stored';
import { El7 } from '../steps/node/el7';
import type { FakeHost } from '../support/fake-host';
import { answer } from '../support/http-answer';

function isUnscripted(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith('the fake host has no answer');
}

/** A fault leads to reads that a healthy host never gets. They must not throw, because that would count as "not ok". */
function answeringAll(host: FakeHost, other: HostReader['request']): HostReader {
  return withOverrides(host, {
    query: command =>
      host.query(command).catch((error: unknown) => {
        if (!isUnscripted(error)) throw error;
        return { code: 127, stdout: '', stderr: '' };
      }),
    request: request =>
      host.request(request).catch((error: unknown) => {
        if (!isUnscripted(error)) throw error;
        return other(request);
      }),
  });
}

const unreachable = () => Promise.resolve({ error: 'connect EHOSTUNREACH' });

function asAnyHost(host: FakeHost): void {
  host
    .put('/proc/meminfo', 'MemTotal: 8000000 kB\nMemAvailable: 6000000 kB\n')
    .put('/proc/self/mounts', '/dev/sda1 / xfs rw 0 0\n')
    .put('/proc/sys/kernel/hostname', 'master1\n')
    .put('/etc/hostname', 'master1\n')
    .put('/etc/hosts', '127.0.0.1 localhost\n10.0.0.1 master1\n')
    .put('/etc/resolv.conf', 'nameserver 10.0.0.53\n')
    .answer('id -u', '0\n')
    .answer('nproc', '4\n')
    .answer(/^date /, () => `${Math.floor(Date.now() / 1000)}\n`)
    .answer(/^findmnt /, 'xfs / rw\n')
    .answer(/^xfs_info /, 'naming =version 2 ftype=1\n')
    .answer(/^test -w /)
    .answer(/^ping -c /, '64 bytes from there: icmp_seq=1 ttl=64 time=0.2 ms\n')
    .answer(/^ping -c .* 10\.0\.0\.100$/, { code: 1 })
    .answer('ip -4 neigh show', '')
    .answer('ip -4 route show table all', 'default via 10.0.0.254 dev eth0\n10.0.0.0/24 dev eth0\n')
    .answer(/^ip -4 -o route get /, ({ args }) => `${args[4] ?? ''} dev eth0 src 10.0.0.1\n`)
    .answer('ip -4 -o addr show', '2: eth0    inet 10.0.0.1/24 scope global eth0\n')
    .answer('ss -ltnp', 'LISTEN 0 128 *:22 *:* users:(("sshd",pid=9,fd=3))\n')
    .answer(/^df /, `1B-blocks Avail Inodes IFree Mounted on\n${2 ** 36} ${2 ** 35} 4000000 3000000 /\n`);
}

/** A new host, on which the installation has nothing to warn of. */
export function newHost(): HostReader {
  const host = new El7({
    '/etc/selinux/config': 'SELINUX=permissive\n',
    '/proc/cgroups': ['cpu', 'cpuacct', 'cpuset', 'devices', 'freezer', 'memory', 'pids']
      .map(name => `${name}\t1\t1\t1\n`)
      .join(''),
  });
  asAnyHost(host);
  host
    .answer('getenforce', 'Permissive\n')
    .answer('uname -r', '3.10.0-1160.el7.x86_64\n')
    .answer('timedatectl', 'NTP synchronized: yes\n')
    .answer(/^chronyc /, 'System time : 0.0001 seconds fast\nLeap status : Normal\n')
    .answer(/^sh -c [^]*conv=fdatasync/, '8192 bytes copied, 0.001 s, 8 MB/s\n'.repeat(100))
    .answer(/^bash -c [^]*\/dev\/tcp/)
    .respond(/^https?:\/\/10\.0\.0\.5:5000\//, () => {
      const { type, body } = image();
      return { ...answer(body), headers: { 'content-type': type } };
    });
  return answeringAll(host, unreachable);
}

/** The first of three masters. */
export function master(installed: Installed): HostReader {
  const host = new DoctorHost(installed);
  const etcd = tagOf(installed.settings.images.etcd).replace(/-\d+$/, '');
  asAnyHost(host);
  for (const [name, body] of host.metrics)
    host.metrics.set(name, body.replace(/server_version="[^"]+"/, `server_version="${etcd}"`));
  host
    .put(KUBELET_CONF, host.text('/etc/kubernetes/scheduler.conf') ?? '')
    .put(KUBELET_CONFIG, 'kind: KubeletConfiguration\n')
    .answer('getent ahostsv4 master1', '10.0.0.1 STREAM master1\n')
    .answer(
      /^kubectl .* get configmap kubelet-config/,
      JSON.stringify({ data: { kubelet: 'kind: KubeletConfiguration\n' } }),
    )
    .answer(/ reach \/backup$/)
    .respond(/:6443\/healthz$/, () => ({ ...answer('ok'), headers: { date: new Date().toUTCString() } }))
    .respond(
      /\/services\/kube-dns$/,
      answer({ spec: { clusterIP: '10.96.0.10', selector: { 'k8s-app': 'kube-dns' } } }),
    )
    .respond(/\?dryRun=All$/, answer({}, 201))
    .respond(/\/keepalived-master[23]\/log\?/, answer('Entering BACKUP STATE\n'));
  return answeringAll(host, ({ url }) => {
    const { pathname } = new URL(url);
    const isList = /^\/(?:api|apis\/[^/]+)\/[^/]+(?:\/namespaces\/[^/]+)?\/[^/]+$/.test(pathname);
    return Promise.resolve(isList ? answer({ items: host.below(pathname) }) : host.serve(pathname));
  });
}

/** A host with a run that `undo` can revert. */
export function prepared(): HostReader {
  const header = { v: 1, run: 'run1', command: 'prepare', time: '2026-11-25T18:00:00Z', others: [] };
  return answeringAll(new El7({ [`${UNDO}/run1.jsonl`]: `${JSON.stringify(header)}\n` }), unreachable);
}

/** The first of three masters, with a snapshot of their etcd. */
export function withSnapshot(installed: Installed): HostReader {
  return answeringAll(threeOf(installed), unreachable);
}
