import { requiringRuntime } from '../../cluster/required-answers';
import { run, until, type Change, type PlannedChanges, service } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { escapeRegExp } from '../../engine/format';
import { readText, readUnit } from '../../hosts/ask';
import { readAddresses } from '../../hosts/ip';
import { KEEPALIVED_CONFIGURATION, KEEPALIVED_HIDDEN, KEEPALIVED_MANIFEST } from '../../hosts/paths';
import type { Runtime } from '../../runtime/runtime';
import { vrrpIn } from '../../formats/keepalived';

const KUBELET = 'kubelet.service';

/** Stops the kubelet, so that nothing starts pods again. */
export function stopKubelet(): Step {
  return step({
    id: 'stop-kubelet',
    title: 'Stop the kubelet',
    probe: async host => {
      const { loaded, active } = await readUnit(host, KUBELET);
      return loaded === 'loaded' && !['inactive', 'failed', 'unknown'].includes(active);
    },
    plan: runs => (runs ? service('stop', KUBELET) : []),
  });
}

interface Vip {
  /** The running containers of keepalived. */
  readonly containers: readonly string[];
  /** The VIP and its interface, if this host has it. */
  readonly held?: { readonly address: string; readonly device: string };
}

/** Stops keepalived cleanly: it removes the VIP and notifies the others, and one of them takes it at once. */
export function stopKeepalived(by: Runtime): Step {
  return step({
    id: 'stop-keepalived',
    title: 'Release the VIP',
    probe: host => lookAtVip(host, by),
    plan: vip => ending(vip, by),
  });
}

/**
 * Stops keepalived while everything else still runs, before the local etcd leaves the cluster, because the local apiserver uses only that member.
 * make-master.sh leaves the hidden manifest alone for five minutes (`is_hidden_by_job`), and restores it if a reset was interrupted.
 */
export function handVipOver(runtime: Runtime): Step {
  return step({
    id: 'leave-vip',
    title: 'Move the VIP to another master, if it is here',
    probe: async host => ({
      ...(await lookAtVip(host, runtime)),
      manifest: (await host.stat(KEEPALIVED_MANIFEST)) !== undefined,
    }),
    plan: vip => (vip.held === undefined ? [] : [vip.manifest ? ASIDE : [], ending(vip, runtime)]),
  });
}

/** Hides keepalived's manifest. Its modification time shows since when it has been hidden. */
const ASIDE: readonly Change[] = [
  run(
    `Set the modification time of ${KEEPALIVED_MANIFEST}`,
    ['touch', '--no-create', KEEPALIVED_MANIFEST],
    30_000,
  ),
  run(
    `Hide ${KEEPALIVED_MANIFEST} from the kubelet`,
    ['mv', '--no-target-directory', '--force', KEEPALIVED_MANIFEST, KEEPALIVED_HIDDEN],
    30_000,
  ),
];

async function lookAtVip(host: HostReader, by: Runtime): Promise<Vip> {
  const asked = requiringRuntime(host, by, { onlyTimeouts: true });
  const containers = await by.containers.running(asked, 'keepalived');
  const text = await readText(host, KEEPALIVED_CONFIGURATION);
  const { address } = vrrpIn(text);
  if (address === undefined) return { containers };
  const device = (await readAddresses(host)).find(
    one => one.address === address && one.prefix === 32,
  )?.device;
  return { containers, ...(device === undefined ? {} : { held: { address, device } }) };
}

function ending({ containers, held }: Vip, by: Runtime): PlannedChanges {
  if (containers.length > 0) return [stop(containers, by), held === undefined ? [] : isGone(held)];
  return held === undefined ? [] : takeOff(held);
}

function stop(containers: readonly string[], by: Runtime): Change {
  return run('Stop keepalived', by.containers.stop(containers, 10), 60_000);
}

function isGone({ address }: NonNullable<Vip['held']>): Change {
  return until(
    {
      kind: 'command',
      title: `this host does not have ${address} any more`,
      command: { file: 'ip', args: ['-4', '-o', 'addr', 'show'] },
      matches: `^(?![^]* inet ${escapeRegExp(address)}/32 )`,
    },
    15_000,
  );
}

/** Removes the VIP that a killed keepalived has left on its interface. */
function takeOff({ address, device }: NonNullable<Vip['held']>): Change {
  return run(
    `Remove ${address} from ${device}`,
    ['ip', 'addr', 'del', `${address}/32`, 'dev', device],
    10_000,
  );
}

/** The runtime must run to list and delete its containers, and to copy etcdctl from its image. Does nothing if the host has none. */
export function startRuntime(runtime: Runtime): Step {
  return step({
    id: `start-${runtime.name}`,
    title: `Make sure that ${runtime.name} runs`,
    probe: host => readUnit(host, runtime.unit),
    plan: ({ loaded, active }) =>
      loaded !== 'loaded' || active === 'active' ? [] : service('start', runtime.unit),
  });
}
