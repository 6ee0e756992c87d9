import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Desired } from '../../changes/desired';
import { apiAccess } from '../../cluster/access';
import { RENEWAL_ANNOTATION, RENEWAL_OFF } from '../../cluster/certificates/renewals';
import { run, removeDirectory, type Change, write } from '../../engine/change';
import { sha256 } from '../../engine/digest';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { stamp } from '../../engine/format';
import { ask, present, readText } from '../../hosts/ask';
import { flush, flushTree } from '../../hosts/flush';
import { KEPT_PROGRAM, LAST_RENEWAL, LAUNCHER, RENEWAL_TIMER } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { runKubectl } from '../../kubernetes/api/api';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { askNodes, ofMasters } from '../../kubernetes/masters/node';
import { templateText } from '../../kubernetes/templates';
import { packageRoot, product, programFile } from '../../package-root';
import { DAY_MINUTES } from '../../pki/holds';
import { compareVersions } from '../../versions/table';
import { endTimer, startTimer, timerUnits } from '../shared/timer';

/** The time and checksum of the kept program. renew-certificates.sh uses the time to decide which of two masters has the newer one. */
const MADE = `${KEPT_PROGRAM}/made`;
const TIMER = { id: 'renewal-timer', timer: RENEWAL_TIMER };

/** Starts or removes the systemd timer for the renewal on this host. The timer does nothing until the program is installed. */
export function renewalTimer(settings: Settings): Step {
  return settings.renewsCertificates
    ? startTimer({ ...TIMER, title: 'Let systemd renew certificates' }, units(settings))
    : endRenewal();
}

/**
 * The steps of an installation that turn the renewal on or off, on all masters. `early` runs before the cluster is verified, `last` after it.
 * The switch is on before the timer starts: a check that finds it off removes the timer and the program.
 */
export function renewalSteps(settings: Settings, master: Master): Record<'early' | 'last', readonly Step[]> {
  const [timer, switched] = [renewalTimer(settings), renewalSwitch(settings, master)];
  return settings.renewsCertificates
    ? { early: [switched, timer], last: [keepProgram()] }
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

/** Whether the copy itself is running: then undo and reset keep it, because an interrupted one has to be continued. */
export const runsFromCopy = packageRoot.startsWith(`${KEPT_PROGRAM}/`);

/** Whether the launcher is ours: npm may have put a program there that has the same name. */
export function isLauncher(text: string): boolean {
  return text.startsWith('#!/bin/sh\n# Written by kube-el7-install');
}

/** Copies this program and its Node.js, because nothing stays installed: an archive is removed, and npx runs from a cache. */
export function keepProgram(): Step {
  return step({
    id: 'keep-program',
    title: 'Keep a copy of this program, for systemd and for operators',
    probe: async host => ({
      made: await readText(host, MADE),
      launcher: await readText(host, LAUNCHER),
      now: new Date(),
    }),
    plan: ({ made, launcher, now }) => {
      const sum = programSum();
      const content = templateText('launcher.sh');
      const start: readonly Change[] =
        launcher === content || (launcher !== '' && !isLauncher(launcher))
          ? []
          : [write(LAUNCHER, content, 0o755)];
      if (made.trim().endsWith(` ${sum}`)) return start;
      return [
        run(
          `Copy this program to ${KEPT_PROGRAM}`,
          ['sh', '-c', COPY, 'sh', process.execPath, packageRoot, KEPT_PROGRAM],
          10 * 60_000,
          {
            undo: [
              made === ''
                ? removeDirectory(KEPT_PROGRAM)
                : { kind: 'stays', what: `the new copy in ${KEPT_PROGRAM}` },
            ],
          },
        ),
        write(MADE, `${stamp(now)} ${sum}\n`, 0o600),
        ...start,
      ];
    },
  });
}

/** Updates an existing copy of this program, unless the copy is newer: an older program may not know the version that an upgrade records. */
export function refreshProgram(): Step {
  const keep = keepProgram();
  const versionIn = (text: string): string => /\d+\.\d+\.\d+/.exec(text)?.[0] ?? '0';
  return step<readonly Change[]>({
    id: keep.id,
    title: 'Update the kept copy of this program, if there is one',
    probe: async host => {
      // An interrupted run may have left only the new copy.
      if ((await present(host, [KEPT_PROGRAM, `${KEPT_PROGRAM}.new`])).length === 0) return [];
      const changes = keep.plan(await keep.probe(host));
      if (changes.length === 0) return [];
      const { stdout } = await ask(host, 'sh', [`${KEPT_PROGRAM}/templates/launcher.sh`, '--version']);
      const order = compareVersions(versionIn(stdout), versionIn(product));
      // Only the archive has this launcher, and a Node.js that starts on every master.
      const [kept, own] = await Promise.all(
        [KEPT_PROGRAM, packageRoot].map(one => host.stat(`${one}/kube-el7-install`)),
      );
      return order > 0 || (order === 0 && kept !== undefined && own === undefined) ? [] : changes;
    },
    plan: changes => changes,
  });
}

/** Root's own copy: the files may belong to the user who unpacked them. `made` stays, because undo would otherwise remove it. */
const COPY = `set -e; umask 077
rm -rf "$3.new"; mkdir -p "$3.new/runtime/bin"
cp "$1" "$3.new/runtime/bin/node"; cp -r "$2/dist" "$2/templates" "$3.new"
for one in "$2/kube-el7-install" "$2/variables.external" "$3/made"; do [ ! -f "$one" ] || cp "$one" "$3.new"; done
${flushTree('"$3.new"')}
rm -rf "$3"; mv "$3.new" "$3"; ${flush('"${3%/*}"')}`;

/** The checksum of this program. It includes all templates, because the program reads them when it runs. */
export function programSum(templates = join(packageRoot, 'templates')): string {
  const files = [programFile, ...filesBelow(templates).sort()];
  return sha256(Buffer.concat(files.map(file => readFileSync(file))));
}

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { withFileTypes: true }).flatMap(entry => {
    const path = join(directory, entry.name);
    return entry.isDirectory() ? filesBelow(path) : entry.isFile() ? [path] : [];
  });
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
  return timerUnits(TIMER, what, when, service, [`ConditionPathExists=${MADE}`]);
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
