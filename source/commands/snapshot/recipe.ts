import { recordedSettings, type ClusterRecord, recordOf } from '../../cluster/record/record';
import type { HostReader } from '../../engine/host';
import { sequence } from '../../engine/schedule';
import type { Step } from '../../engine/step';
import { stamp } from '../../engine/format';
import type { Loaded } from '../../inputs/load';
import type { Arguments, Recipe } from '../../installer';
import { root } from '../../preflight/root';
import { sameRuntime } from '../../preflight/same-runtime';
import { ssh } from '../../preflight/ssh';
import { runtimeOf } from '../../runtime';
import { etcdctl } from '../../steps/etcd/etcdctl';
import { onOther } from '../../steps/join/join-other';
import { endSchedule } from '../../steps/teardown/clear';
import { readSchedule } from '../../snapshots/schedule';
import { placeProblems, scheduleOf, startSchedule, saveNow } from '../../steps/etcd/schedule';
import { snapshotProgram } from '../../cluster/etcd/etcdctl';
import { check, fatal, ok, warning, type Check, type Finding } from '../../engine/check';
import { lines } from '../../hosts/ask';
import type { Master } from '../../inputs/master';
import { refused, withSsh } from '../../run/ssh-settings';

export const saveRecipe: Recipe = {
  command: 'snapshot save',
  settings: async (host, args) => refused(placeProblems(args)) ?? recordedSettings(host, args),
  checks: (_, __, { copyTo }) => [root, copies(() => Promise.resolve(copyTo), [])],
  async work(settings, host, { copyTo }) {
    const { here } = await recordOf(host);
    const name = `${stamp(new Date())}-saved`;
    return stageOf('Save etcd', sequence(etcdctl(settings), saveNow(here, name, copyTo)));
  },
};

/** Creates or removes a schedule on this master, or with --ssh on all masters. */
export const scheduleRecipe: Recipe = {
  command: 'snapshot schedule',
  settings: scheduleSettings,
  checks(settings, reached, { copyTo, off }) {
    if (off === true) return [root];
    return [
      root,
      copies(async here => copyTo ?? (await readSchedule(here))?.copyTo, [...reached.values()]),
      everyMaster(settings.others, settings.ssh !== undefined),
      ...settings.others.flatMap(other => {
        const there = reached.get(other.hostname);
        return there === undefined ? [] : [ssh(there, other, [sameRuntime(runtimeOf(settings))])];
      }),
    ];
  },
  async work(settings, host, args) {
    const record = await recordOf(host);
    const schedule = scheduleOf(args, await readSchedule(host));
    const stepsFor = (one: ClusterRecord): readonly Step[] =>
      args.off === true || 'problems' in schedule
        ? [endSchedule()]
        : sequence(etcdctl(settings), startSchedule(one, schedule));
    const others = settings.ssh === undefined ? [] : settings.others;
    return stageOf('Schedule snapshots', [
      ...stepsFor(record),
      ...others.flatMap(other => onOther(stepsFor({ ...record, here: other }), other)),
    ]);
  },
};

function scheduleSettings(host: HostReader, args: Arguments): Promise<Loaded> {
  const schedule = scheduleOf(args);
  const problems = 'problems' in schedule ? schedule.problems : [];
  return withSsh(host, args.ssh, problems, () => recordedSettings(host, args));
}

function stageOf(title: string, steps: readonly Step[]): Awaited<ReturnType<Recipe['work']>> {
  return { stages: [{ id: 'snapshots', title, steps }] };
}

const REACH_MS = 60_000;

/** Whether this host, and the others that are reached from it, can copy snapshots to a place. */
function copies(placeFor: (here: HostReader) => Promise<string | undefined>, others: readonly HostReader[]) {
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

/** Only the master that leads etcd saves it, so that every one of them needs the schedule. */
function everyMaster(others: readonly Master[], reached: boolean): Check {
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
