import { oneHostEach } from '../../cluster/network/duplicate-nodes';
import type { Check } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import type { Settings } from '../../inputs/settings';
import { recipe } from '../../run/recipe';
import { runtimeOf } from '../../runtime';
import { upgradeSpace } from '../../cluster/disk-space';
import { flannelEdits } from '../../preflight/edits';
import { images } from '../../preflight/images';
import { kubeletLogin } from '../../preflight/kubelet-login';
import { etcdLinks } from '../../preflight/etcd';
import { otherRun } from '../../preflight/other-run';
import { ownData } from '../../preflight/own-data';
import { packages } from '../../preflight/packages';
import { root } from '../../preflight/root';
import { ssh } from '../../preflight/ssh';
import { withSsh } from '../../run/ssh-settings';
import { keptFlags, nodeImages, stayingPods, nodeDisks } from './node-checks';
import { knownBugs, replacedProxy, singleDns, upgradeAdmission } from './cluster-checks';
import { mastersHealthy, unlessLost, rotationAllows } from './master-checks';
import { removedApis } from './removed-apis';
import type { UpgradeRequest } from './request';
import { upgradeStages } from './stages';
import { lostPlugins, migratableDns, ownSettings, masterNames } from './site-changes';
import { dnsServiceEdits } from './dns-service';
import { ownFlags } from './own-flags';
import { changesFlannel } from '../../steps/upgrade/move-flannel';
import { upgradedSettings } from './settings';
import { notesBefore, summaryOf } from './notes';
import { type UpgradeState, examineUpgrade } from './state';
import { disruptionBudgets, upgradeLosses } from './drains';
import { paceNotes, paceProblems } from './pace';
import { helmReleases } from './helm-releases';

/** Upgrades a cluster, using its recorded settings. Reads no variables file. */
export const upgradeRecipe = recipe<UpgradeRequest, UpgradeState>({
  command: 'upgrade',
  runsOn: ['master'],
  changes: 'cluster',
  losses: upgradeLosses,
  request: ({ words, external, ssh, maxUnavailable }) => ({
    version: words?.[0],
    external,
    ssh,
    maxUnavailable,
  }),
  settings: (host, request) =>
    withSsh(host, request.ssh, paceProblems(request), () => upgradedSettings(host, request)),
  examine: examineUpgrade,
  checks: (settings, _, reached) => [
    root,
    otherRun,
    ownData,
    etcdLinks,
    rotationAllows(settings),
    mastersHealthy(settings),
    ownFlags(settings),
    ownSettings(settings),
    lostPlugins(settings),
    removedApis(settings),
    helmReleases(settings),
    migratableDns(settings),
    masterNames(settings),
    knownBugs(settings),
    upgradeAdmission(settings),
    replacedProxy(settings),
    singleDns(settings),
    dnsServiceEdits(settings),
    nodeDisks,
    oneHostEach,
    flannelEdits(settings, before => changesFlannel(before, settings)),
    ...(settings.ssh === undefined ? [] : [stayingPods(settings), disruptionBudgets]),
    keptFlags(settings),
    upgradeSpace(runtimeOf(settings)),
    packages(settings),
    images(settings),
    kubeletLogin(settings),
    ...checksOverSsh(settings, reached),
  ],
  plan: ({ upgrade, lost, pace }) => ({
    stages: upgradeStages(upgrade, lost, pace),
    notes: [...notesBefore(upgrade), ...paceNotes(pace)],
    summarize: host => summaryOf(host, upgrade),
  }),
});

/** One check for each node in `reached`. */
function checksOverSsh(settings: Settings, reached: ReadonlyMap<string, HostReader>): readonly Check[] {
  const checks = [
    ownSettings(settings),
    // Another node may have another container runtime than this host, and an upgrade installs none.
    packages(settings, { withRuntime: false }),
    keptFlags(settings),
    nodeImages(settings),
    kubeletLogin(settings),
  ];
  return [...settings.others, ...(settings.workers ?? [])].flatMap(node => {
    const host = reached.get(node.hostname);
    return host === undefined ? [] : [unlessLost(settings, node, ssh(host, node, checks))];
  });
}
