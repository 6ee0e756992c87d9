import { storesFiles } from '../../../cluster/record/record';
import { sequence, stageSequence } from '../../../engine/schedule';
import type { Stage } from '../../../engine/step';
import { tillerSecretStep } from '../../../steps/addons/tiller';
import { renewEnd } from '../../../steps/renewal/control-plane';
import type { Renewal } from '../../../steps/renewal/due';
import { renewFiles, renewStored } from '../../../steps/renewal/others';
import { renewInPlace } from '../../../steps/renewal/revive';
import { onceApiIsBack, storeOwn } from '../../../steps/renewal/store-own';
import { takeTillerOver } from '../../../steps/renewal/tiller';

/**
 * Renews this host first, from its own files alone, so that it also works when nothing answers.
 * Then one master at a time, so that etcd keeps its quorum and an apiserver always answers.
 */
export function renewStages(renewal: Renewal, takesTiller = false): readonly Stage[] {
  const { here, settings, blocked } = renewal;
  const { others, tiller } = settings;
  const reached = blocked ? [] : others;
  return stageSequence(
    hereStage(renewal, takesTiller),
    {
      id: 'others',
      title: 'Renew the other masters',
      steps: sequence(
        tiller && blocked ? onceApiIsBack(renewal, tillerSecretStep(settings, here)) : [],
        storesFiles(renewal) ? storeOwn(renewal) : [],
        ...reached.map(master => sequence(renewFiles(renewal, master), renewStored(renewal, master))),
      ),
    },
    {
      id: 'end',
      title: 'End',
      steps: sequence(tiller && !blocked ? tillerSecretStep(settings, here) : [], renewEnd(renewal)),
    },
  );
}

export function hereStage(renewal: Renewal, takesTiller: boolean): Stage {
  const steps = sequence(takesTiller ? takeTillerOver : [], renewInPlace(renewal));
  return { id: 'here', title: `Renew ${renewal.here.hostname}`, steps };
}
