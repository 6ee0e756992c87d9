import { apiAccess } from '../../cluster/access';
import { recordedSettings, recordOf } from '../../cluster/record/record';
import { caution } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import type { Loaded } from '../../inputs/load';
import { askNodes } from '../../kubernetes/masters/node';
import { keepalivedRestarts } from '../../preflight/keepalived';
import { otherRun } from '../../preflight/other-run';
import { restoreLosses } from '../../steps/restore/planner';
import { recipe } from '../../run/recipe';
import { defragCheck } from '../../steps/etcd/maintenance';
import { verdictCheck } from './check';
import { examineReadd, type ReaddState } from './examine';
import { planReadd } from './plan';
import type { ReaddRequest } from './request';

/** Replaces masters whose etcd is lost, or restores a lost quorum. It uses the cluster's own record, without a variables file. */
export const readdRecipe = recipe<ReaddRequest, ReaddState>({
  command: 'readd-member',
  runsOn: ['master'],
  changes: 'cluster',
  destroys: ["etcd's data"],
  mayDestroy: ({ acceptDataLoss }) => acceptDataLoss === true,
  losses: state => ('source' in state ? restoreLosses(state) : []),
  request: ({ words, snapshot, acceptDataLoss, giveUpRestore, yes, planOnly }) => ({
    masters: words,
    source: snapshot,
    acceptDataLoss,
    giveUpRestore,
    yes,
    planOnly,
  }),
  settings: withoutWorkers,
  examine: (_, host, request) => examineReadd(host, request),
  checks: (_, request) => [
    otherRun,
    keepalivedRestarts(caution),
    defragCheck(request.yes === true),
    verdictCheck(request),
  ],
  plan: planReadd,
});

/** A worker has nothing that this command would repair; its problem says what replaces one. */
async function withoutWorkers(host: HostReader, { masters }: ReaddRequest): Promise<Loaded> {
  const loaded = await recordedSettings(host, { command: 'readd-member', words: masters });
  if (!('problems' in loaded)) return loaded;
  const nodes = (await askNodes(host, apiAccess((await recordOf(host)).here))) ?? [];
  const problems = loaded.problems.map(one =>
    nodes.some(({ metadata }) => metadata.name === one.value.toLowerCase())
      ? { ...one, wrong: 'is a worker, which has no etcd member', right: NEW_WORKER }
      : one,
  );
  return { problems };
}

const NEW_WORKER =
  'a master. To replace a worker, run `kube-el7-install prepare` on its new host, and then the command that `kube-el7-install join-command` prints here';
