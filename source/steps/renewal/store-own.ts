import { withEvidence } from '../../cluster/causes/evidence';
import { hasQuorum, peerStates, quorumAdvice } from '../../cluster/certificates/peers';
import { apiserverHealthy } from '../../cluster/etcd/health';
import { discard, until, type Change } from '../../engine/change';
import { isMet } from '../../engine/condition';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { present } from '../../hosts/ask';
import { POD_TIMEOUT_MS } from './control-plane';
import type { Renewal } from './due';
import { renewStored } from './others';
import { UNSTORED } from './own';

/** Without a quorum, the API comes back only if another master is being renewed right now. */
const WITHOUT_QUORUM_MS = 60_000;

/** Stores this host's new certificates in the cluster. That completes a renewal that began without the API. */
export function storeOwn(renewal: Renewal): Step {
  const store = renewStored(renewal, renewal.here);
  return onceApiIsBack(renewal, store, async host => (await present(host, [UNSTORED])).map(discard));
}

/**
 * Makes a step wait for the API, if the renewal began without it. Only now, with its new certificate, can this host ask the other
 * masters. If too few are renewed, a first run leaves the step to a later one, which fails without the API. `last` follows its changes.
 */
export function onceApiIsBack(
  renewal: Renewal,
  inner: Step,
  last: (host: HostReader) => Promise<readonly Change[]> = () => Promise.resolve([]),
): Step {
  const { here, withoutApi, onlyStores = false } = renewal;
  const api = apiserverHealthy(`the apiserver on ${here.hostname} answers again`, here);
  return step({
    id: inner.id,
    title: inner.title,
    probe: async host => {
      if ((withoutApi || onlyStores) && !(await isMet(host, api))) {
        if (hasQuorum(await peerStates(host, renewal))) return [until(api, POD_TIMEOUT_MS)];
        return onlyStores ? [until(api, WITHOUT_QUORUM_MS)] : [];
      }
      return [...inner.plan(await inner.probe(host)), ...(await last(host))];
    },
    plan: changes => changes,
    diagnose: async (host, failure) =>
      (withoutApi || onlyStores) && !(await isMet(host, api))
        ? unfinished(host, renewal, failure)
        : ((await inner.diagnose?.(host, failure)) ?? failure),
  });
}

async function unfinished(
  host: HostReader,
  renewal: Renewal,
  failure: FailureReport,
): Promise<FailureReport> {
  const { here } = renewal;
  const peers = await peerStates(host, renewal);
  const report = {
    ...failure,
    code: 'renewal-unfinished',
    message: `The certificates on ${here.hostname} are renewed, but the cluster does not store them yet, because the API does not answer.`,
  };
  if (!hasQuorum(peers)) return { ...report, hint: quorumAdvice(peers, renewal).join(' ') };
  const hint =
    'Enough masters are renewed. Check the apiserver on this host, and run the same command again.';
  return withEvidence(host, { ...report, hint }, ['kube-apiserver']);
}
