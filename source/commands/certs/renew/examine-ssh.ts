import { certificatesOn, isInvalid } from '../../../cluster/certificates/certificates';
import { lostCertificates } from '../../../cluster/certificates/lost';
import { hasQuorum, peerStates } from '../../../cluster/certificates/peers';
import { apiserverHealthyOn } from '../../../cluster/etcd/health';
import { recordOf } from '../../../cluster/record/record';
import { ok, refusing, warning, type Findings } from '../../../engine/check';
import { isMet } from '../../../engine/condition';
import type { FailureReport } from '../../../engine/failure';
import { listed } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import type { Master } from '../../../inputs/master';
import { isDue, withSoonDue, type Renewal } from '../../../steps/renewal/due';
import { UNSTORED } from '../../../steps/renewal/own';
import { whySkipped } from '../../../steps/renewal/reachable';
import { readingOnce } from '../../../steps/renewal/revive';
import { readNode, readWorkers, type LeftOut, type Reach } from '../../../steps/renewal/workers';
import { readRenewal } from '../renewal';
import { otherMasterNotes } from './notes';

/** What ssh adds to the examination of this host. */
export interface SshState {
  readonly reach: Reach;
  /** This host's renewal. It is blocked, too, if only ssh shows why the API does not answer. */
  readonly renewal: Renewal;
  /** The renewals of the other masters that the cluster cannot give new files. */
  readonly expired: readonly Renewal[];
  readonly leftOut: { readonly masters: readonly LeftOut[]; readonly workers: readonly LeftOut[] };
  /** Why the API cannot be brought back from here. */
  readonly refused: FailureReport | undefined;
  readonly notes: readonly string[];
}

export async function examineOverSsh(host: HostReader, own: Renewal, reach: Reach): Promise<SshState> {
  const { here, settings } = own;
  const [answers, others, workers] = await Promise.all([
    isMet(host, apiserverHealthyOn(here)),
    Promise.all(settings.others.map(master => readMaster(host, own, master, reach(master)))),
    readWorkers(host, own, reach),
  ]);
  const expired = others.flatMap(one => (one === undefined || 'why' in one ? [] : [one]));
  const masters = others.flatMap(one => (one !== undefined && 'why' in one ? [one] : []));
  const rest = settings.others.filter((_, at) => others[at] === undefined);
  return {
    ...{ reach, expired },
    renewal: { ...own, blocked: own.blocked || (!answers && expired.length > 0) },
    leftOut: { masters, workers: workers?.leftOut ?? [] },
    refused: answers ? undefined : await withoutQuorum(host, own, masters),
    notes:
      workers === undefined
        ? [
            "The workers are known only when the API answers. Then the run renews their kubelets' expired certificates.",
          ]
        : await otherMasterNotes(host, { ...own, blocked: false, settings: { ...settings, others: rest } }),
  };
}

/** The renewal of another master, as a run there would begin it; undefined if it needs none over ssh. */
function readMaster(
  host: HostReader,
  own: Renewal,
  master: Master,
  reached: HostReader,
): Promise<Renewal | LeftOut | undefined> {
  const there = readingOnce(reached);
  return readNode(host, there, master, async () => {
    const { all, uses } = own.choice;
    const { renewal } = await readRenewal(there, await recordOf(there), { all, ...(uses && { uses }) });
    const choice = withSoonDue(renewal.choice);
    const isBroken =
      (await certificatesOn(there, new Date())).some(one => isInvalid(one) && isDue(one, choice)) ||
      (await lostCertificates(there, renewal)).length > 0;
    const needsSsh =
      (await there.stat(UNSTORED)) !== undefined ||
      (isBroken && (await whySkipped(host, own, master)) !== undefined);
    return needsSsh ? { ...renewal, choice, blocked: true } : undefined;
  });
}

/** Why the API cannot be brought back without the masters that are left out. */
export async function withoutQuorum(
  host: HostReader,
  own: Renewal,
  leftOut: readonly LeftOut[],
): Promise<FailureReport | undefined> {
  const names = leftOut.map(({ hostname }) => hostname);
  const peers = (await peerStates(host, own)).map(peer =>
    names.includes(peer.hostname) ? peer : ({ hostname: peer.hostname, status: 'valid' } as const),
  );
  if (hasQuorum(peers)) return undefined;
  return {
    code: 'hosts-left-out',
    message: `Without ${listed(names)}, too few masters can be renewed for etcd and the API to answer.`,
    hint: 'Nothing was changed. Remove the cause, and run the same command again. Or run `kube-el7-install certs renew` on each master.',
    seen: leftOut.map(({ why }) => why.message),
  };
}

export function sshFindings({ leftOut: { masters, workers }, refused, expired }: SshState): Findings {
  const leftOut = [...masters, ...workers];
  return [
    refused === undefined ? [] : refusing(refused),
    leftOut.map(({ hostname, why }) => warning(`${hostname} is left out: ${why.message}`, why.hint ?? '')),
    expired.map(({ here }) => ok(`${here.hostname} is renewed over ssh, from its own files`)),
    leftOut.length + expired.length === 0 ? ok('all known nodes are reachable') : [],
  ];
}
