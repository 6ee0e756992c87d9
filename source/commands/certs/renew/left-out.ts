// The hosts that a renewal over ssh cannot reach.
import { hasQuorum, peerStates } from '../../../cluster/certificates/peers';
import { requiringApi } from '../../../cluster/required-answers';
import { ok, refusing, warning, type Findings } from '../../../engine/check';
import { Failure, type FailureReport } from '../../../engine/failure';
import { listed } from '../../../engine/format';
import type { HostReader } from '../../../engine/host';
import { step, type Step } from '../../../engine/step';
import type { Renewal } from '../../../steps/renewal/due';
import { readWorkers, type LeftOut } from '../../../steps/renewal/workers';
import type { SshState } from './state';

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

export function sshFindings(
  { leftOut: { masters, workers }, refused }: SshState,
  expired: readonly Renewal[],
): Findings {
  const leftOut = [...masters, ...workers];
  return [
    refused === undefined ? [] : refusing(refused),
    leftOut.map(({ hostname, why }) => warning(`${hostname} is left out: ${why.message}`, why.hint ?? '')),
    expired.map(({ here }) => ok(`${here.hostname} is renewed over ssh, from its own files`)),
    leftOut.length + expired.length === 0 ? ok('all known nodes are reachable') : [],
  ];
}

export function noneLeftOut(renewal: Renewal, { reach, leftOut }: SshState): Step {
  return step({
    id: 'renew-all-reached',
    title: 'Check that no node was left out',
    probe: () => Promise.resolve(),
    plan: () => [],
    async conclude(host) {
      const workers = await readWorkers(requiringApi(host), renewal, reach);
      const all = [...leftOut.masters, ...(workers?.leftOut ?? [])];
      if (all.length === 0) return;
      throw new Failure({
        code: 'hosts-left-out',
        message: `The certificates on ${listed(all.map(({ hostname }) => hostname))} could not be checked over ssh. The API answers, and all other nodes are done.`,
        hint: [...new Set(all.flatMap(({ why }) => why.hint ?? [])), 'Then run the same command again.'].join(
          ' ',
        ),
        seen: all.map(({ why }) => why.message),
      });
    },
  });
}
