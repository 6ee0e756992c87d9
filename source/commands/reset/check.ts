import { departureOf, type Figures, figuresText, whyExpendable } from '../../cluster/etcd/departure';
import { confirmedLinks, linksReport } from '../../cluster/etcd/links';
import { alarmReport } from '../../cluster/etcd/view';
import type { Membership } from '../../cluster/etcd/membership';
import { isKubeadms, otherFix, otherText, strayText } from '../../cluster/record/role';
import {
  fatal,
  loss,
  notChecked,
  ok,
  warning,
  type Finding,
  type Findings,
  refusing,
} from '../../engine/check';
import type { FailureReport } from '../../engine/failure';
import { listed } from '../../engine/format';
import { quorumNotes } from '../../inputs/masters';
import type { StateCheck } from '../../run/recipe';
import type { KeptData } from '../../steps/teardown/kept';
import { clusterLoss } from '../../steps/teardown/take-down';

interface Departing {
  readonly membership: Membership;
  readonly keptData: KeptData;
  readonly isReplaced?: boolean;
}

/** Checks whether this host may leave its cluster. Refuses if the others need it, or if this installer cannot remove that type of cluster. */
export const departure: StateCheck<Departing> = {
  id: 'departure',
  title: 'Role in the cluster',
  findings({ membership, keptData: { left, data }, isReplaced }) {
    if (left) return ok('an interrupted reset has already removed it from etcd; this one continues');
    const { role, beyond } = membership;
    if (beyond !== undefined) return cannot(membership, beyond);
    const strays = role.strays.filter(({ directory }) => directory !== data);
    const [needing] = strays.filter(({ needsKubernetes }) => needsKubernetes === true);
    // In this case, reset would delete files of other programs, too.
    if (needing !== undefined)
      return fatal(
        `an etcd outside of this cluster uses files below /etc/kubernetes, which reset empties: ${strayText([needing])}`,
        'Move its files elsewhere and restart it with them. Then run this again.',
      );
    return [
      role.maker === 'other' ? warning(`this host is ${otherText(role)}`, PLAN) : [],
      isReplaced === true ? replaced(membership) : findings(membership),
      membership.hasForeignData ? otherData(membership) : [],
      strays.length === 0
        ? []
        : warning(
            `data of an etcd outside of this cluster is left unchanged: ${strayText(strays)}`,
            'No action is needed. If it is not needed any more, remove it yourself afterwards.',
          ),
    ];
  },
};

const PLAN = 'Check the plan first (reset --plan): Kubernetes is completely removed from this host.';

/** The pod network here may have announced this host's address for the node. The other host announces its own only at its start. */
function replaced({ own: { hostname } }: Membership): Finding {
  return warning(
    `another machine has replaced this one as ${hostname}. The cluster is not changed, but may send the traffic for that node's pods here`,
    'After the reset, reboot that machine; a master only while all others are healthy.',
  );
}

function otherData({ own: { hostname } }: Membership): Finding {
  return warning(
    `etcd on ${hostname} has data from a different cluster than the other masters`,
    `No action is needed if you no longer need that cluster. ${hostname} is removed from the cluster of the other masters, and its data is kept, unless you use --keep-nothing.`,
  );
}

function cannot({ own, role }: Membership, beyond: string): Finding {
  return role.maker === 'other'
    ? fatal(`this host is ${otherText(role)}; ${beyond}, which reset cannot remove`, otherFix(role))
    : fatal(
        `${own.hostname} cannot be reset: ${beyond}`,
        'Move those manifests out of that directory, check that etcd is healthy, and run this again.',
      );
}

/** `etcdLosses` reports the cases in which the operator decides. */
function findings(membership: Membership): Findings {
  const { own, role, others, external } = membership;
  const found = departureOf(membership);
  switch (found.kind) {
    case 'free':
      // None of its data is here.
      if (external.length > 0)
        return warning(
          `${membership.own.hostname} is a master whose etcd is on other hosts (${membership.external.join(', ')}): that etcd and its data are not changed`,
          'No action is needed if another master remains or the data is not needed any more.',
        );
      return role.kind === 'worker'
        ? warning(
            `${own.hostname} is a worker: its Node object stays in the cluster, because a worker cannot delete it`,
            `Afterwards, run on a master: \`kubectl delete node ${own.hostname}\``,
          )
        : ok(freeText(membership));
    case 'last':
    case 'unknown':
      return [];
    case 'alarm':
      return refusing(alarmReport(membership, [own, ...others]));
    case 'leaves': {
      const needed = stillNeeded(membership);
      if (needed !== undefined) return refusing(needed);
      return [
        ok(`etcd keeps its quorum without this master: ${figuresText(found.figures)}`),
        quorumNotes(found.figures.votersAfter).map(note => warning(note, putBack(membership))),
      ];
    }
    case 'costs-quorum':
      return whyExpendable(membership, found.figures) === undefined
        ? fatal(...quorumLoss(membership, found.figures))
        : [];
  }
}

function quorumLoss({ own, role, others }: Membership, figures: Figures): readonly [string, string] {
  const { unhealthy } = figures;
  const names =
    unhealthy.length === 0 ? others.map(({ hostname }) => hostname).join(', ') : unhealthy.join(', ');
  const again = role.maker === 'ours' || isKubeadms(role) ? ', or replace that master with readd-member' : '';
  return [
    `the cluster needs ${own.hostname}: ${figuresText(figures)}, so etcd would lose its quorum`,
    `Repair etcd on ${names}${again}; then reset this one.`,
  ];
}

/** Why this member must stay. The run asks again, because another member can fail after the preflight checks. */
export function stillNeeded(membership: Membership): FailureReport | undefined {
  const found = departureOf(membership);
  if (found.kind === 'alarm') return alarmReport(membership, [membership.own, ...membership.others]);
  if (found.kind === 'leaves') return linksReport(confirmedLinks(membership, membership.others));
  if (found.kind !== 'costs-quorum') return undefined;
  if (whyExpendable(membership, found.figures) !== undefined) return undefined;
  const [what, hint] = quorumLoss(membership, found.figures);
  return { code: 'quorum-at-risk', message: `Nothing was changed, because ${what}.`, hint };
}

function freeText({ role }: Membership): string {
  if (role.maker === 'other') return 'an unfinished installation without etcd data';
  if (role.kind === 'nothing' || role.kind === 'prepared') return 'none';
  return role.kind === 'incomplete'
    ? 'an unfinished installation that no other host depends on'
    : 'a master that is not an etcd member any more';
}

function putBack({ role }: Membership): string {
  if (isKubeadms(role)) return 'Add a master soon: kube-el7-install masters add --ssh.';
  return role.maker === 'ours' ? 'Replace the lost master soon: readd-member.' : 'Join another master soon.';
}

/** What is given up of etcd's data with this host. */
export function etcdLosses({ membership, keptData }: Departing): Findings {
  if (keptData.left || membership.beyond !== undefined) return [];
  const found = departureOf(membership);
  if (found.kind === 'last') return clusterLoss(membership, keptData);
  if (found.kind === 'unknown') return unknownOthers(membership);
  return found.kind === 'costs-quorum' ? withoutQuorum(membership, found.figures) : [];
}

function withoutQuorum(membership: Membership, figures: Figures): Findings {
  const why = whyExpendable(membership, figures);
  // The reset is refused then, with or without consent.
  if (why === undefined) return [];
  const { own, rivals } = membership;
  const works =
    figures.healthy > 0 ? `. The cluster of ${own.hostname} still works, and loses its quorum` : '';
  const instead =
    rivals.length > 0
      ? `If this host has the right data, reset ${listed(rivals)} instead.`
      : 'If the cluster does not continue on other masters, and is still needed, run `kube-el7-install readd-member` instead.';
  return loss(
    `${own.hostname} cannot leave etcd, and may have data that no other master has: ${why}${works}`,
    `${instead} A reset keeps a copy of the data, unless you use --keep-nothing.`,
  );
}

function unknownOthers({ own, others }: Membership): Finding {
  const names = others.map(({ address }) => address).join(', ');
  return notChecked(
    `whether the cluster needs ${own.hostname} and its data`,
    names === '' ? 'etcd here does not answer' : `neither etcd here nor on ${names} answers`,
    `Make the other masters reachable from this host, or start the kubelet here. If they go on without it, and it is not a clone, run \`kube-el7-install masters remove ${own.hostname}\` there.`,
  );
}
