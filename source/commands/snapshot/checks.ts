import { snapshotProgram } from '../../cluster/etcd/etcdctl';
import { check, fatal, ok, warning, type Check, type Finding } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { lines } from '../../hosts/ask';
import type { Master } from '../../inputs/master';

const REACH_MS = 60_000;

/** Whether this host, and the others that are reached from it, can copy snapshots to a place. */
export function copies(
  placeFor: (here: HostReader) => Promise<string | undefined>,
  others: readonly HostReader[],
) {
  return check('copies', 'Copies', async here => {
    const place = await placeFor(here);
    return place === undefined ? [] : Promise.all([here, ...others].map(host => reaches(host, place)));
  });
}

async function reaches(host: HostReader, place: string): Promise<Finding> {
  const { name } = host;
  const { code, stderr } = await host.query(snapshotProgram('reach', place), { timeoutMs: REACH_MS });
  if (code === 0) return ok(`${name} can copy snapshots to ${place}`);
  return fatal(
    `${name} cannot copy snapshots to ${place}: ${lines(stderr)[0] ?? 'no answer'}`,
    place.startsWith('/')
      ? 'Create the directory, or mount its disk. It is never created for you, so that nothing is copied to the wrong disk.'
      : `Create the directory there. As root on ${name}, log in there once with ssh, without a password, so that the host key is known.`,
  );
}

/** Only the master that leads etcd saves a snapshot, so every master needs the schedule. */
export function everyMaster(others: readonly Master[], reached: boolean): Check {
  const names = others.map(({ hostname }) => hostname).join(', ');
  return check('every-master', 'Masters', () =>
    Promise.resolve(
      reached || others.length === 0
        ? ok('every master gets this schedule')
        : warning(
            `only the master that leads etcd saves snapshots, and the leader can change to: ${names}`,
            `Run the same command on ${names}, or add --ssh here.`,
          ),
    ),
  );
}
