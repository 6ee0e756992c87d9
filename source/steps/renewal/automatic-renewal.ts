import type { Desired } from '../../changes/desired';
import { apiAccess } from '../../cluster/access';
import { RENEWAL_ANNOTATION, RENEWAL_OFF } from '../../cluster/certificates/renewals';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { KEPT_PROGRAM, KEPT_PROGRAM_MARK, LAST_RENEWAL, RENEWAL_TIMER } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { runKubectl } from '../../kubernetes/api/api';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { askNodes, ofMasters } from '../../kubernetes/masters/node';
import { DAY_MINUTES } from '../../pki/holds';
import { endTimer, startTimer, timerUnits } from '../shared/timer';
import { keepProgram } from './kept-program';
const TIMER = { id: 'renewal-timer', timer: RENEWAL_TIMER };

/** Starts or removes the systemd timer for the renewal on this host. The timer does nothing until the program is installed. */
export function renewalTimer(settings: Settings): Step {
  return settings.renewsCertificates
    ? startTimer({ ...TIMER, title: 'Let systemd renew certificates' }, units(settings))
    : endRenewal();
}

/**
 * The steps of an installation that turn the renewal on or off, on all masters. `early` runs before the cluster is verified, `last` after it.
 * The switch is on before the timer starts: a check that finds it off removes the timer.
 */
export function renewalSteps(settings: Settings, master: Master): Record<'early' | 'last', readonly Step[]> {
  const [timer, switched] = [renewalTimer(settings), renewalSwitch(settings, master)];
  return settings.renewsCertificates
    ? { early: [switched, timer], last: [] }
    : { early: [timer], last: [switched] };
}

/** Sets up the renewal on a master that has no timer and stays while others leave. Otherwise, only their next nightly check would set it up. */
export async function takeOverRenewal(
  host: HostReader,
  settings: Settings,
  here: Master,
): Promise<{ readonly steps: readonly Step[]; readonly notes: readonly string[] }> {
  const nodes = settings.renewsCertificates ? undefined : await askNodes(host, apiAccess(here));
  const marks =
    nodes &&
    ofMasters(nodes, allMasters(settings, here)).flatMap(
      ({ metadata }) => metadata.annotations?.[RENEWAL_ANNOTATION] ?? [],
    );
  if (marks === undefined || marks.includes(RENEWAL_OFF)) return { steps: [], notes: [] };
  if (marks.length === 0) {
    const note = `${here.hostname} does not renew certificates automatically. If the cluster was installed today with automatic renewal, wait until tomorrow to remove its first master: it sets up the renewal on the others overnight.`;
    return { steps: [], notes: [note] };
  }
  // The timer comes last, because a resumed run skips these steps once the timer exists.
  return { steps: [keepProgram(), renewalTimer({ ...settings, renewsCertificates: true })], notes: [] };
}

/** Removes what renews certificates on this host. */
export function endRenewal(): Step {
  return endTimer({ ...TIMER, title: 'End the automatic renewal of certificates' }, [LAST_RENEWAL]);
}

/**
 * The timer runs often enough for several attempts in the last third of a certificate's lifetime. Each master first waits
 * for a part of SPREAD (seconds), so that they do not start together: systemd 219 has no RandomizedDelaySec.
 */
function units({ certificateMinutes: minutes }: Settings): readonly Desired[] {
  const [when, spread] =
    minutes >= 30 * DAY_MINUTES
      ? ['*-*-* 01:30:00', 3600]
      : minutes >= DAY_MINUTES
        ? ['*-*-* *:05:00', 600]
        : ['*-*-* *:*:00', 30];
  const service = [
    // With oneshot, a check that was missed while the host was off would keep it "starting" until it ends.
    'Type=simple',
    `Environment=SPREAD=${spread}`,
    `ExecStart=/bin/sh ${KEPT_PROGRAM}/templates/renew-certificates.sh`,
  ];
  const what = "Renew the cluster's certificates in the last third of their life";
  return timerUnits(TIMER, what, when, service, [`ConditionPathExists=${KEPT_PROGRAM_MARK}`]);
}

/** An annotation on the masters' nodes switches the renewal off on those that this run does not reach: each reads its own before it does anything. */
function renewalSwitch(settings: Settings, master: Master): Step {
  const names = allMasters(settings, master).map(({ hostname }) => hostname);
  const on = settings.renewsCertificates;
  return step({
    id: 'renewal-switch',
    title: `${on ? 'Allow' : 'End'} the automatic renewal on all masters`,
    probe: async host => {
      const nodes = (await askNodes(host, apiAccess(master))) ?? [];
      return nodes.flatMap(({ metadata: { name, annotations } }) => {
        const annotation = annotations?.[RENEWAL_ANNOTATION];
        const differs = on
          ? annotation === RENEWAL_OFF
          : annotation !== undefined && annotation !== RENEWAL_OFF;
        return names.includes(name) && differs ? [name] : [];
      });
    },
    plan: nodes =>
      nodes.length === 0
        ? []
        : [
            runKubectl(`${on ? 'Allow' : 'End'} the automatic renewal on ${nodes.join(', ')}`, [
              ...['annotate', 'node', ...nodes, '--overwrite'],
              on ? `${RENEWAL_ANNOTATION}-` : `${RENEWAL_ANNOTATION}=${RENEWAL_OFF}`,
            ]),
          ],
  });
}
