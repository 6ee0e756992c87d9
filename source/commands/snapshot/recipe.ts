import type { Cluster } from '../../cluster/cluster';
import { clusterOf, clusterSettings } from '../../cluster/record/read-cluster';
import { sequence } from '../../engine/schedule';
import type { Step } from '../../engine/step';
import { onNode } from '../../hosts/node';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import type { Arguments, Work } from '../../installer';
import { root } from '../../preflight/root';
import { sameRuntime } from '../../preflight/same-runtime';
import { ssh } from '../../preflight/ssh';
import { recipe } from '../../run/recipe';
import { refused, withSsh } from '../../run/ssh-settings';
import { runtimeOf } from '../../runtime';
import { readSchedule, type Schedule } from '../../snapshots/schedule';
import { etcdctl } from '../../steps/etcd/etcdctl';
import { saveNow, startSchedule } from '../../steps/etcd/schedule';
import { endSchedule } from '../../steps/teardown/clear';
import { copies, everyMaster } from './checks';
import { newName } from './name';
import { placeProblems, scheduleOf, type ScheduleOptions } from './options';

interface SaveRequest {
  readonly copyTo: string | undefined;
}

interface SaveState extends SaveRequest {
  readonly settings: Settings;
  readonly here: Master;
  /** The name of the new snapshot. */
  readonly name: string;
}

export const saveRecipe = recipe<SaveRequest, SaveState>({
  command: 'snapshot save',
  runsOn: ['master', 'kubeadm master'],
  changes: 'host',
  destroys: 'nothing',
  request: ({ copyTo }) => ({ copyTo }),
  settings: (host, request) => refused(placeProblems(request)) ?? clusterSettings(host),
  async examine(settings, host, { copyTo }) {
    const { here } = await clusterOf(host);
    return { settings, here, name: await newName(host, here), copyTo };
  },
  checks: (_, { copyTo }) => [root, copies(() => Promise.resolve(copyTo), [])],
  plan: ({ settings, here, name, copyTo }) =>
    oneStage('Save etcd', sequence(etcdctl(settings), saveNow(here, name, copyTo))),
});

interface ScheduleRequest extends ScheduleOptions {
  /** Removes the schedule. */
  readonly off: boolean;
  /** The login on the other masters, if their schedules change too. */
  readonly login: Arguments['ssh'];
}

interface ScheduleState {
  readonly settings: Settings;
  readonly record: Cluster;
  /** Undefined if the schedule is removed. */
  readonly schedule: Schedule | undefined;
}

/** Creates or removes a schedule on this master, or with --ssh on all masters. */
export const scheduleRecipe = recipe<ScheduleRequest, ScheduleState>({
  command: 'snapshot schedule',
  runsOn: ['master', 'kubeadm master'],
  changes: 'host',
  destroys: 'nothing',
  request: ({ every, keep, keepDays, copyTo, off, ssh: login }) => ({
    every,
    keep,
    keepDays,
    copyTo,
    off: off === true,
    login,
  }),
  settings(host, request) {
    const schedule = scheduleOf(request);
    const problems = 'problems' in schedule ? schedule.problems : [];
    return withSsh(host, request.login, problems, () => clusterSettings(host));
  },
  async examine(settings, host, request) {
    const record = await clusterOf(host);
    const schedule = scheduleOf(request, await readSchedule(host));
    return { settings, record, schedule: request.off || 'problems' in schedule ? undefined : schedule };
  },
  checks(settings, { copyTo, off }, reached) {
    if (off) return [root];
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
  plan({ settings, record, schedule }) {
    const stepsFor = (one: Cluster): readonly Step[] =>
      schedule === undefined ? [endSchedule()] : sequence(etcdctl(settings), startSchedule(one, schedule));
    const others = settings.ssh === undefined ? [] : settings.others;
    return oneStage('Schedule snapshots', [
      ...stepsFor(record),
      ...others.flatMap(other => onNode(other, stepsFor({ ...record, here: other }))),
    ]);
  },
});

function oneStage(title: string, steps: readonly Step[]): Work {
  return { stages: [{ id: 'snapshots', title, steps }] };
}
