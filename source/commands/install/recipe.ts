import { Failure } from '../../engine/failure';
import type { Recipe } from '../../installer';

/** Creates a cluster on this host. The steps are loaded only here, so that --help and errors stay fast. */
export const installRecipe: Recipe = {
  command: 'install',
  async checks(settings, others) {
    const { checks, checksOver } = await import('../../preflight');
    return [...checks(settings, 'install'), ...checksOver(settings, others)];
  },
  async work(settings, host) {
    const [
      { stages },
      { storeLastMaster },
      { masterHere },
      { summarize, planNotes },
      { etcdMembers },
      { masters },
    ] = await Promise.all([
      import('./index'),
      import('../../steps/control-plane/store-single-master'),
      import('../../inputs/own-address'),
      import('../../steps/verify/summary'),
      import('../../cluster/observers/etcd-members'),
      import('../../cluster/observers/masters'),
    ]);
    const master = await masterHere(host, settings);
    return {
      stages: stages(settings, master, await storeLastMaster(host, settings, master)),
      observers: [
        etcdMembers([master, ...settings.others]),
        ...(settings.others.length === 0 ? [] : [masters(settings, master)]),
      ],
      summarize: () => summarize(host, settings, master),
      notes: planNotes(settings),
    };
  },
};

/** Only prepares the host, for the nodes' machine image. */
export const prepareRecipe: Recipe = {
  command: 'prepare',
  async checks(settings) {
    const [{ checks }, { nodeSettings }] = await Promise.all([
      import('../../preflight'),
      import('../../preflight/node-settings'),
    ]);
    return [...checks(settings, 'prepare'), nodeSettings(settings)];
  },
  async work(settings) {
    const { prepareStages } = await import('./index');
    return { stages: prepareStages(settings) };
  },
};

/** Updates the join command if its token has expired. There are no checks, because it changes nothing else. */
export const joinRecipe: Recipe = {
  command: 'join-command',
  registry: 'optional',
  checks: () => Promise.resolve([]),
  async work(settings, host) {
    const [{ joinStages }, { masterHere }, { missingAddress, readRecord }] = await Promise.all([
      import('./index'),
      import('../../inputs/own-address'),
      import('../../cluster/record/record'),
    ]);
    // kubeadm refuses a configuration for another version, such as the default one, or that from before an upgrade.
    const record = await readRecord(host);
    const fault = record && (await missingAddress(host, record));
    if (fault !== undefined) throw new Failure(fault);
    return {
      stages: joinStages(record?.settings ?? settings, record?.here ?? (await masterHere(host, settings))),
    };
  },
};
