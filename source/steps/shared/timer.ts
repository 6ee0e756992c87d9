import { posix } from 'node:path';
import { type Desired, difference } from '../../changes/desired';
import { remove, service, write } from '../../engine/change';
import { step, type Step } from '../../engine/step';
import { present, readUnit } from '../../hosts/ask';

interface Named {
  readonly id: string;
  readonly title: string;
  /** The path of the timer's unit, or a socket's; the service beside it has the same name. */
  readonly timer: string;
}

/** A unit of systemd; `what` describes it, and `lines` are the rest of its first section, and the others. */
export function unitFile(path: string, what: string, lines: readonly string[]): Desired {
  const text = ['# Written by kube-el7-install.', '[Unit]', `Description=${what}`, ...lines, ''].join('\n');
  return write(path, text, 0o644);
}

/**
 * After a run with a clock that was ahead, systemd 219 waits for that date (timer.c, systemd#6036). This starts the service anyway; 26 hours are more
 * than any day. Not for a service with conditions: before RHEL 7.8, the timer would loop while they fail (systemd-rhel7, commit fe81f6f734).
 */
const AFTER_CLOCK_JUMP = 'OnUnitActiveSec=26h';

/** The units of a timer that runs a program: `when` is an OnCalendar expression, `program` the lines of its service, and `conditions` must hold for it to start. */
export function timerUnits(
  { timer }: Pick<Named, 'timer'>,
  what: string,
  when: string,
  program: readonly string[],
  conditions: readonly string[] = [],
): readonly Desired[] {
  const times = [
    `OnCalendar=${when}`,
    'Persistent=true',
    ...(conditions.length === 0 ? [AFTER_CLOCK_JUMP] : []),
  ];
  // A missed run starts at boot, and needs the master's address. The kubelet's unit pulls in the target.
  const start = [...conditions, 'After=network-online.target'];
  return [
    unitFile(timer.replace(/timer$/, 'service'), what, [...start, '', '[Service]', ...program]),
    unitFile(timer, what, ['', '[Timer]', ...times, '', '[Install]', 'WantedBy=timers.target']),
  ];
}

/** Writes the files of a systemd timer or socket, its units among them, and starts it. */
export function startTimer({ id, title, timer }: Named, files: readonly Desired[]): Step {
  const unit = posix.basename(timer);
  return step({
    id,
    title,
    probe: async host => {
      const [changes, state] = await Promise.all([difference(host, files), readUnit(host, unit)]);
      return { changes, unit: state };
    },
    plan: ({ changes, unit: { active, file } }) => {
      if (changes.length === 0 && active === 'active' && file === 'enabled') return [];
      return [...changes, service('reload-units', unit), service('enable', unit), service('restart', unit)];
    },
  });
}

/** Stops the timer and removes its files. The timer's unit is removed last, so that an interrupted run repeats the whole step. */
export function endTimer({ id, title, timer }: Named, programs: readonly string[]): Step {
  const beside = timer.replace(/timer$/, 'service');
  return step({
    id,
    title,
    probe: host => present(host, [...programs, beside, timer]),
    plan: found => {
      if (found.length === 0) return [];
      const unit = posix.basename(timer);
      return [
        ...(found.includes(timer) ? [service('stop', unit), service('disable', unit)] : []),
        ...(found.includes(beside) ? [service('stop', posix.basename(beside))] : []),
        ...found.map(remove),
        service('reload-units', unit),
      ];
    },
  });
}
