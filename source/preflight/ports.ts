import { setTimeout as delay } from 'node:timers/promises';
import { readRole, strayText, type Role } from '../cluster/record/role';
import {
  check,
  fatal,
  ok,
  warning,
  type Check,
  type Finding,
  type Purpose,
  type Findings,
} from '../engine/check';
import type { HostReader } from '../engine/host';
import { ask, lines, readText } from '../hosts/ask';
import { inlineShell } from '../engine/shell';

/** The programs and their ports. The kernel truncates the names to 15 characters. */
export const MASTER: Readonly<Record<number, string>> = {
  2379: 'etcd',
  2380: 'etcd',
  2381: 'etcd',
  6443: 'kube-apiserver',
  10248: 'kubelet',
  10250: 'kubelet',
  10257: 'kube-controller',
  10259: 'kube-scheduler',
};
/** kubeadm waits for the kubelet's answer at port 10248. */
const NODE: Readonly<Record<number, string>> = { 10248: 'kubelet', 10250: 'kubelet' };

interface Listener {
  readonly port: number;
  /** '' if ss does not show it. */
  readonly program: string;
  readonly pid: string;
}

/** How often, and at which interval, ss is run again if it does not show the owner of a port. */
const LOOKS = 5;
const PAUSE_MS = 1000;

/** The required ports must be free, or in use by programs that an earlier run started. */
export function ports(
  purpose: Purpose,
  pauseMs = PAUSE_MS,
  needed = purpose === 'install' ? MASTER : NODE,
): Check {
  return check('ports', 'Ports', async host => {
    const { code, stdout, stderr } = await listening(host, needed, pauseMs);
    if (code !== 0) {
      return warning(`the ports in use could not be determined: ${stderr.trim()}`, 'ss -ltnp');
    }
    // On a host that was prepared and has joined since, the kubelet is expected to run.
    const role = await readRole(host);
    const ours = purpose === 'prepare' || role.maker === 'ours';
    const taken = listeners(stdout).filter(({ port }) => needed[port] !== undefined);
    const foreign = taken.filter(({ port, program }) => !ours || program !== needed[port]);
    if (foreign.length > 0) return foreign.map(one => refuse(one, needed[one.port] ?? '', role));
    const all = Object.keys(needed).join(', ');
    return [
      await unreserved(host, Object.keys(needed).map(Number)),
      ok(
        taken.length === 0
          ? `free: ${all}`
          : `free, or in use by the cluster that is being installed: ${all}`,
      ),
    ];
  });
}

/** With a wider range for outgoing connections than the kernel's default, one of them can take a port while its program restarts (rancher#12510, kubernetes#56670). */
async function unreserved(host: HostReader, needed: readonly number[]): Promise<Findings> {
  const [first = 0, last = 0] = (await readText(host, '/proc/sys/net/ipv4/ip_local_port_range'))
    .split(/\s+/)
    .map(Number);
  const reserved = (await readText(host, '/proc/sys/net/ipv4/ip_local_reserved_ports')).trim();
  const isReserved = (port: number): boolean =>
    reserved.split(',').some(range => {
      const [from = 0, to = from] = range.split('-').map(Number);
      return from <= port && port <= to;
    });
  const open = needed.filter(port => first <= port && port <= last && !isReserved(port));
  if (open.length === 0) return [];
  const all = [reserved, ...open].filter(one => one !== '').join(',');
  return warning(
    `outgoing connections can use the ports from ${first} on, so they can take ${open.join(', ')} while the program that listens there restarts`,
    `Reserve them: \`echo "net.ipv4.ip_local_reserved_ports = ${all}" >/etc/sysctl.d/99-reserved-ports.conf; sysctl --system\``,
  );
}

/** Runs ss, and runs it again if it does not name a program that is just exiting, such as a restarting kubelet. */
async function listening(host: HostReader, needed: Readonly<Record<number, string>>, pauseMs: number) {
  for (let looks = 1; ; looks += 1) {
    const sockets = await ask(host, 'ss', ['-ltnp']);
    const unnamed = listeners(sockets.stdout).some(
      ({ port, program }) => needed[port] !== undefined && program === '',
    );
    if (!unnamed || looks === LOOKS) return sockets;
    await delay(pauseMs);
  }
}

function refuse({ port, program, pid }: Listener, wanted: string, { strays }: Role): Finding {
  const who = program === '' ? 'another program' : `${program} (process ${pid})`;
  const message = `port ${port} is in use by ${who}, but ${wanted} needs it`;
  if (program !== wanted) return fatal(message, 'Stop it, or configure it to use another port.');
  const etcds = strays.filter(({ unit }) => unit !== undefined);
  if (program === 'etcd' && etcds.length > 0) {
    return fatal(
      `${message}: it is a standalone etcd, with its data in ${strayText(etcds)}`,
      `If nothing uses it any more: ${inlineShell`systemctl disable --now ${etcds[0]?.unit ?? ''}`}. Otherwise, use another host.`,
    );
  }
  return fatal(
    message,
    'It belongs to another installation: remove it (kube-el7-install reset, which first saves its data), or use another host.',
  );
}

/** State, Recv-Q, Send-Q, Local Address:Port, Peer Address:Port, users:(("name",pid=1,fd=2)); one listener per port is enough. */
function listeners(stdout: string): readonly Listener[] {
  const found = lines(stdout)
    .map(line => line.trim().split(/\s+/))
    .filter(fields => fields[0] === 'LISTEN')
    .map(fields => {
      const local = fields[3] ?? '';
      const [, program = '', pid = ''] = /\(\("([^"]*)",(?:pid=)?(\d+)/.exec(fields.slice(5).join(' ')) ?? [];
      return { port: Number(local.slice(local.lastIndexOf(':') + 1)), program, pid };
    });
  return found.filter((one, at) => found.findIndex(other => other.port === one.port) === at);
}
