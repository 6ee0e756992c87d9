import { staticPods } from '../../cluster/record/manifest-edits';
import { drainLosses } from '../../cluster/workloads/losses';
import { warning } from '../../engine/check';
import { listed } from '../../engine/format';
import { recipe } from '../../run/recipe';
import { formerRuntime, runtimeOf } from '../../runtime';
import { diskSpace } from '../../cluster/disk-space';
import { etcdLinks } from '../../preflight/etcd';
import { otherRun } from '../../preflight/other-run';
import { ownData } from '../../preflight/own-data';
import { packages } from '../../preflight/packages';
import { root } from '../../preflight/root';
import { type MigrateRequest, nodeSettings } from './settings';
import { runtimeSettings } from './carry-over';
import { migrationStages } from './stages';
import { neighbours, clients, otherRegistries, localImages, selectingFlags, registryImages } from './checks';
import { examineMigration, type MigrateState } from './state';
import { goes } from './steps/drain';

/** Moves the node on this host to another container runtime, by the cluster's record or the node's own files. */
export const migrateRecipe = recipe<MigrateRequest, MigrateState>({
  command: 'runtime migrate',
  runsOn: ['worker', 'master'],
  changes: 'cluster',
  destroys: ["pods' data"],
  losses: ({ workloads }) => (workloads === undefined ? [] : drainLosses(workloads, goes)),
  request: ({ words, external }) => ({ runtime: words?.[0], external }),
  settings: nodeSettings,
  examine: examineMigration,
  checks: settings => [
    root,
    otherRun,
    ownData,
    staticPods(warning),
    etcdLinks,
    neighbours(settings),
    clients(settings),
    otherRegistries(settings),
    localImages(settings),
    runtimeOf(settings).check(settings),
    runtimeSettings(runtimeOf(settings)),
    selectingFlags(settings),
    diskSpace('prepare', runtimeOf(settings)),
    packages(settings),
    registryImages(settings),
  ],
  plan: state => ({ stages: migrationStages(state), notes: notes(state) }),
});

function notes({
  settings,
  record,
  hostname,
  started,
  migrated,
  otherContainers: others,
}: MigrateState): readonly string[] {
  const runtime = runtimeOf(settings);
  if (migrated && !started) return [`${hostname} uses ${runtime.name} already.`];
  const former = formerRuntime(runtime);
  const isSpare = former.spareUnits.length > 0;
  return [
    ...(record?.masters.length === 1 && !migrated
      ? [`The API does not answer for about a minute, because ${hostname} is the only master.`]
      : []),
    others.length > 0
      ? `${former.name} stays enabled, because it also runs ${listed(others)}.`
      : `${former.name} stays installed with its images${isSpare ? ', but is disabled' : ''}. To go back: \`kube-el7-install runtime migrate ${former.name}\``,
    ...(isSpare && others.length === 0
      ? [
          `When you no longer need to go back, remove ${former.name}'s package without its dependencies (yum remove --setopt=clean_requirements_on_remove=0), and its data: ${former.remains.join(', ')}`,
        ]
      : []),
    `Once all nodes use ${runtime.name}, set CONTAINER_RUNTIME=${runtime.name} in your variables file. New nodes use this setting.`,
  ];
}
