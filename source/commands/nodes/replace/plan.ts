import { apiAccess } from '../../../cluster/access';
import { kindOf } from '../../../cluster/cluster';
import { listed } from '../../../engine/format';
import { after, sequence, stageSequence } from '../../../engine/schedule';
import type { Stage } from '../../../engine/step';
import { idOn } from '../../../hosts/node';
import { usesKeepalived } from '../../../inputs/vip-mode';
import type { NextLeg, Recipe, Work } from '../../../installer';
import { spare } from '../../../kubernetes/etcd/cluster';
import { hasLearners } from '../../../kubernetes/etcd/manifests';
import { summaryOf } from '../../../steps/verify/summary';
import { cordon, drain } from '../removal-stages';
import type { ReplaceState, Resting, UnderWay } from './examine';
import { markTakenOut, resetSteps, TAKEN_OUT } from './old-host';
import { endStep, halfOf, isReinstall, recordStep, REPLACES } from './record';
import { inherit, labelTexts, successorServes, taintText, unmark } from './successor';

/** One half. `self` plans the second one, from the cluster as the first leaves it. */
export function planReplacement(state: ReplaceState, self: Recipe): Work {
  const { settings, here } = state.cluster;
  if ('rests' in state) {
    const notes = [restingNote(state)];
    return { stages: [], notes, summarize: host => summaryOf(host, settings, here, notes) };
  }
  const { cluster, replacement, half } = state;
  const refused = state.refusal ?? half.refused;
  if (refused !== undefined) return { stages: [], refused };
  const { old, successor, isHalfDone } = replacement;
  const access = apiAccess(here);
  const own = halfOf(replacement) === 'join' ? joinStages(state) : leaveStages(state);
  const stages = isHalfDone
    ? stageSequence(own, {
        id: 'replace-end',
        title: 'End the replacement',
        steps: [endStep(access, replacement)],
      })
    : stageSequence(
        { id: 'replace-record', title: 'Begin the replacement', steps: [recordStep(access, replacement)] },
        own,
        {
          id: 'replace-half',
          title: 'End the first half',
          steps: [recordStep(access, { ...replacement, isHalfDone: true })],
        },
      );
  const rests = restAfter(state);
  const last = rests === undefined ? [] : [restingNote({ rests, cluster, old: old.hostname, successor })];
  const afterwards = [...last, ...unresetNotes(state), ...(rests === 'done' ? siteNotes(state) : [])];
  const stillTrue = (all: readonly string[] = []) => all.filter(note => !isOutdated(note, state));
  const notes = [
    ...ownNotes(state),
    ...unresetNotes(state),
    ...stillTrue(half.notes),
    ...siteNotes(state),
    ...(rests === 'done' ? [] : last),
  ];
  return {
    stages,
    // The addition also says what pods notice, compared with this host.
    notes: [...new Set(notes)],
    ...(half.observers && { observers: half.observers }),
    summarize: async host => {
      const summary = await (half.summarize?.(host) ?? summaryOf(host, settings, here, []));
      return { ...summary, notes: [...afterwards, ...stillTrue(summary.notes)] };
    },
    ...(rests === undefined && { next: nextLeg(state, self) }),
  };
}

/** Undefined if the run goes on with the second half. */
function restAfter({ replacement, leaving }: UnderWay): Resting['rests'] | undefined {
  if (replacement.isHalfDone) return 'done';
  if (leaving?.host === undefined) return 'until run there';
  return isReinstall(replacement) && leaving.host.kind !== 'blank' ? 'until reinstalled' : undefined;
}

function nextLeg({ replacement: { old, successor, leavesFirst } }: UnderWay, recipe: Recipe): NextLeg {
  return {
    id: leavesFirst ? 'new' : 'old',
    title: leavesFirst ? `the addition of ${successor}` : `the removal of ${old.hostname}`,
    recipe,
    isUnconfirmed: false,
    stops: { code: 'replacement-stopped', subject: 'The replacement' },
  };
}

function joinStages({ cluster, replacement, half }: UnderWay): readonly Stage[] {
  const access = apiAccess(cluster.here);
  const { successor } = replacement;
  // At once: until its pod network runs, no pod is scheduled on a new node.
  const joined = half.stages
    .flatMap(({ steps }) => steps)
    .filter(({ id }) => id === idOn('join', { hostname: successor }));
  const labelled = [after(joined, inherit(access, replacement))];
  return stageSequence(
    [...half.stages, { id: 'replace-labels', title: 'Labels and taints', steps: labelled }],
    {
      id: 'replace-successor',
      title: `Wait for ${successor}`,
      steps: sequence(unmark(cluster, replacement), successorServes(access, replacement)),
    },
  );
}

function leaveStages({ cluster, replacement, half, leaving }: UnderWay): readonly Stage[] {
  const access = apiAccess(cluster.here);
  const { old, successor, isMaster, leavesFirst } = replacement;
  const host = leaving?.host;
  const isResetHere = isMaster ? kindOf(cluster).delivery === 'stored' : half.stages.length === 0;
  const isMarked = host?.kind === 'node' && (isResetHere || isReinstall(replacement));
  return stageSequence(
    {
      id: 'replace-successor',
      title: `Check ${successor}`,
      steps: leavesFirst ? [] : [successorServes(access, replacement)],
    },
    {
      id: 'replace-take-out',
      title: `Take ${old.hostname} out of service`,
      steps: sequence(
        isMarked ? markTakenOut(old) : [],
        isMaster ? sequence(cordon(access, old), drain(access, old, false)) : [],
      ),
    },
    half.stages,
    {
      id: 'replace-reset',
      title: `Reset ${old.hostname}`,
      steps: isResetHere && host !== undefined ? resetSteps(cluster, replacement, host) : [],
    },
  );
}

/** The removal's advice to reset the host, or to add it again, is this command's work. */
function isOutdated(note: string, { replacement, leaving }: UnderWay): boolean {
  const isReached = leaving?.host !== undefined && !('why' in leaving.host);
  return halfOf(replacement) === 'leave' && isReached && /`kube-el7-install (?:reset|nodes add)\b/.test(note);
}

/** Without its Node, no command that removes a host speaks of it. */
function unresetNotes({ replacement, half, leaving }: UnderWay): readonly string[] {
  const host = leaving?.host;
  if (halfOf(replacement) === 'join' || half.stages.length > 0 || host === undefined || !('why' in host))
    return [];
  return [
    `${replacement.old.hostname} cannot be reached. Unless it is reset already, it must not run with its old disk: its kubelet would register again.`,
  ];
}

function restingNote({ rests, old, successor }: Resting): string {
  const command = `\`kube-el7-install nodes replace ${old} ${successor}\``;
  if (rests === 'until run there')
    return `${old} cannot remove itself. To finish, run ${command} on ${successor}, where root must be able to log in to ${old} with ssh. If ${successor} lacks this program, install it there first.`;
  if (rests === 'until reinstalled')
    return `When ${old} is out of the cluster, reinstall it, and forget its host key here with \`ssh-keygen -R\`, for its name and its address. Then ${command} brings it back. To bring it back as it is, delete its ${TAKEN_OUT} instead.`;
  return old === successor
    ? `${old} is back, with its role, labels and taints. Before you reinstall it again: \`kubectl annotate node ${old} ${REPLACES}-\``
    : `${successor} has replaced ${old}.`;
}

function ownNotes(state: UnderWay): readonly string[] {
  const { old, successor, isMaster, leavesFirst, isHalfDone, labels, taints } = state.replacement;
  if (isHalfDone && !leavesFirst)
    return [`${successor} has joined. ${old.hostname} is left to drain, remove and reset.`];
  const named = (noun: string, all: readonly string[]) =>
    all.length === 0 ? `no ${noun}` : `the ${noun} ${listed(all)}`;
  return [
    `${successor} joins as a ${isMaster ? 'master' : 'worker'}, and gets ${named('labels', labelTexts(labels))}, and ${named('taints', taints.map(taintText))}.`,
    ...(isHalfDone
      ? []
      : [
          leavesFirst
            ? `Before that, ${old.hostname} is removed${isReinstall(state.replacement) ? '' : ', because no master can be added beside a lost one'}.`
            : `When it is Ready, with its pod network, ${old.hostname} is drained, removed and reset.`,
          ...etcdNotes(state),
        ]),
    ...state.noticed,
  ];
}

function etcdNotes({ cluster, replacement, leaving }: UnderWay): readonly string[] {
  const { old, successor, isMaster, leavesFirst } = replacement;
  if (!isMaster || cluster.externalEtcd !== undefined) return [];
  const count =
    cluster.masters.filter(({ hostname }) => ![old.hostname, successor].includes(hostname)).length + 1;
  if (leavesFirst) {
    return leaving?.host?.kind === 'node' && spare(count - 1) !== spare(count)
      ? [
          `Until ${old.hostname} is back, etcd tolerates fewer failures: ${spare(count - 1)} of its other ${count - 1} members may fail. To avoid that, replace it by another host.`,
        ]
      : [];
  }
  const isOurs = kindOf(cluster).delivery === 'stored';
  const moments = listed([
    ...(hasLearners(cluster.settings) ? [] : ['first starts (this etcd has no learners)']),
    ...(isOurs ? ['restarts once, into its final pod'] : []),
  ]);
  const change = `etcd goes from ${count} to ${count + 1} members and back`;
  if (count === 1) return [`${change}. With two, it needs both.`];
  // One more member raises the quorum of an odd number, so the new one must run.
  const gap =
    count % 2 === 1 && moments !== ''
      ? ` It tolerates one fewer while the member of ${successor} ${moments}.`
      : '';
  return [`${change}, so it tolerates as many failures as now.${gap}`];
}

/** What the site itself has to do for a new master. */
function siteNotes({
  cluster,
  replacement: { old, successor, isMaster, leavesFirst },
}: UnderWay): readonly string[] {
  if (!isMaster || leavesFirst || old.hostname === cluster.here.hostname) return [];
  return [
    ...(usesKeepalived(cluster.settings.vip)
      ? []
      : [
          `What serves the cluster's endpoint, such as your load balancer, must have ${successor} in place of ${old.hostname}.`,
        ]),
    ...(kindOf(cluster).followsSettings
      ? []
      : [
          `Timers are not copied: on ${successor}, run \`kube-el7-install certs renew --install-timer\` and \`snapshot schedule\` as you did on ${old.hostname}.`,
        ]),
  ];
}
