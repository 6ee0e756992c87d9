import { clusterSettings } from '../../cluster/record/read-cluster';
import { sequence } from '../../engine/schedule';
import { DOCTOR_TIMER, KEPT_PROGRAM } from '../../hosts/paths';
import { root } from '../../preflight/root';
import { recipe } from '../../run/recipe';
import { keepProgram } from '../../steps/renewal/kept-program';
import { startTimer, timerUnits } from '../../steps/shared/timer';
import { endChecks } from '../../steps/teardown/clear';

interface TimerRequest {
  readonly enabled: boolean;
  /** The file for node_exporter's textfile collector. */
  readonly metricsFile: string | undefined;
}

const TIMER = { id: 'doctor-timer', title: 'Let systemd check the cluster every hour', timer: DOCTOR_TIMER };

/** Enables or disables the hourly checks on this master. The plan depends only on the request. */
export const timerRecipe = recipe<TimerRequest, TimerRequest>({
  command: 'doctor',
  runsOn: ['master', 'kubeadm master'],
  changes: 'host',
  destroys: 'nothing',
  request: ({ off, metrics }) => ({ enabled: off !== true, metricsFile: metrics }),
  settings: clusterSettings,
  examine: (_, __, request) => Promise.resolve(request),
  checks: () => [root],
  plan: ({ enabled, metricsFile }) => {
    const what = 'Check the cluster: kube-el7-install doctor shows the findings';
    const steps = enabled
      ? sequence(
          keepProgram(),
          startTimer(TIMER, timerUnits(TIMER, what, 'hourly', [execStart(metricsFile)])),
        )
      : [endChecks()];
    return { stages: [{ id: 'checks', title: 'Check the cluster regularly', steps }] };
  },
});

/** The service's command. Only doctor's first line goes to the journal: the result in one sentence. */
function execStart(metricsFile: string | undefined): string {
  // The kept copy of the program may be replaced later, and the archive and the npm package have different files.
  const launcher = `${KEPT_PROGRAM}/templates/launcher.sh`;
  const flags = metricsFile === undefined ? '' : ` --metrics "${metricsFile}"`;
  return `ExecStart=/bin/sh -c 'sh ${launcher} doctor${flags} | head -n 1'`;
}
