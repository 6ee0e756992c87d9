import { storesFiles } from '../../../cluster/record/record';
import { requiringApi } from '../../../cluster/required-answers';
import { Failure } from '../../../engine/failure';
import { listed } from '../../../engine/format';
import { after, independent, sequence } from '../../../engine/schedule';
import { step, type Stage, type Step } from '../../../engine/step';
import { tillerSecretStep } from '../../../steps/addons/tiller';
import { renewEnd } from '../../../steps/renewal/control-plane';
import type { Renewal } from '../../../steps/renewal/due';
import { renewFiles, renewStored } from '../../../steps/renewal/others';
import { backInService, beforeApiOn, overSsh, renewInPlace } from '../../../steps/renewal/revive';
import { onceApiIsBack, storeOwn } from '../../../steps/renewal/store-own';
import { readWorkers, renewWorkers } from '../../../steps/renewal/workers';
import type { SshState } from './examine-ssh';
import { hereStage, renewStages } from './stages';

/** The stages of `certs renew`, with the masters that it cannot reach through the cluster, and then the workers. */
export function sshStages(state: SshState, isDue: boolean, takesTiller: boolean): readonly Stage[] {
  const { renewal, expired, reach } = state;
  const isRecovery = renewal.blocked || expired.length > 0;
  const masters = isRecovery
    ? recoveryStages(state, takesTiller)
    : isDue
      ? renewStages(renewal, takesTiller)
      : [];
  const all = masters.flatMap(({ steps }) => steps);
  // A master that fails must not keep the workers waiting.
  const api = isRecovery ? all.filter(({ id }) => id === 'renew-back') : all;
  const workers = after(api, independent([renewWorkers(renewal, reach)]));
  return [
    ...masters,
    {
      id: 'workers',
      title: 'Renew the workers',
      steps: [...workers, after([all, workers], noneLeftOut(state))],
    },
  ];
}

/**
 * This host first, because its new certificates are those with which the run asks all others. Then the expired masters side by side:
 * they serve nobody. Once the API answers, the renewal goes on as in a healthy cluster.
 */
function recoveryStages({ renewal, expired }: SshState, takesTiller: boolean): readonly Stage[] {
  const here = hereStage(renewal, takesTiller);
  const others = expired.map(one => ({
    id: `renew-${one.here.hostname}`,
    title: `Renew ${one.here.hostname}`,
    steps: after(
      [here.steps],
      independent(
        sequence(
          beforeApiOn(
            sequence(renewInPlace(one), { ...renewEnd(one), title: 'Record the restart' }),
            one.here,
          ),
          overSsh(sequence(backInService(one), storing(one)), one.here),
        ),
      ),
    ),
  }));
  const back = after([here.steps], sequence(backInService(renewal), storing(renewal)));
  const healthy = { ...renewal, blocked: false };
  const rest = sequence(
    ...renewal.settings.others.map(one => sequence(renewFiles(healthy, one), renewStored(healthy, one))),
    renewEnd(healthy),
  );
  return [
    here,
    ...others,
    { id: 'api', title: 'Wait for the API', steps: back },
    {
      id: 'end',
      title: 'Check the masters',
      steps: after([back, ...others.map(({ steps }) => steps)], rest),
    },
  ];
}

/** Stores a master's new certificates in the cluster, or fails: there is no later run for that. */
function storing(renewal: Renewal): readonly Step[] {
  const { settings, here } = renewal;
  const last = { ...renewal, onlyStores: true };
  return sequence(
    settings.tiller ? onceApiIsBack(last, tillerSecretStep(settings, here)) : [],
    storesFiles(renewal) ? storeOwn(last) : [],
  );
}

export function noneLeftOut({ renewal, reach, leftOut }: SshState): Step {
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
