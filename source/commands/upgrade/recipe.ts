import { oneHostEach } from '../../cluster/network/duplicate-nodes';
import { withAddonImages } from '../../cluster/record/addon-images';
import { rotationPhase } from '../../cluster/certificates/authorities';
import type { Recipe } from '../../installer';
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
import { lostMasters } from '../../steps/upgrade/lost-masters';
import { upgradeStages } from './stages';
import { lostPlugins, migratableDns, ownSettings, masterNames } from './site-changes';
import { ownFlags } from './own-flags';
import { apiHost, nodesOf } from '../../steps/upgrade/api';
import { withEtcdCheck, withEtcdLeft } from '../../steps/upgrade/master';
import { changesFlannel, withFlannelLeft } from '../../steps/upgrade/move-flannel';
import { startedWith, upgradedSettings } from './settings';
import { recordOf } from '../../cluster/record/record';
import { reportsContainerd } from '../../kubernetes/masters/node';
import { notesBefore, summaryOf } from './notes';

/** Upgrades a cluster, using its recorded settings. Reads no variables file. */
export const upgradeRecipe: Recipe = {
  command: 'upgrade',
  settings: (host, args) => withSsh(host, args.ssh, [], () => upgradedSettings(host, args)),
  checks(settings, reached) {
    // Another node may have another container runtime than this host, and an upgrade installs none.
    const theirPackages = packages(settings, { withRuntime: false });
    const theirs = [
      ownSettings,
      theirPackages,
      keptFlags(settings),
      nodeImages(settings),
      kubeletLogin(settings),
    ];
    const there = [...settings.others, ...(settings.workers ?? [])].flatMap(node => {
      const host = reached.get(node.hostname);
      return host === undefined ? [] : [unlessLost(settings, node, ssh(host, node, theirs))];
    });
    const here = [
      ...[mastersHealthy(settings), ownFlags, ownSettings, lostPlugins(settings), removedApis(settings)],
      ...[migratableDns(settings), masterNames(settings), knownBugs(settings), upgradeAdmission(settings)],
      ...[replacedProxy(settings), singleDns(settings), nodeDisks, oneHostEach],
      flannelEdits(settings, before => changesFlannel(before, settings)),
      ...(settings.ssh === undefined ? [] : [stayingPods(settings)]),
      ...[
        keptFlags(settings),
        upgradeSpace(runtimeOf(settings)),
        packages(settings),
        images(settings),
        kubeletLogin(settings),
      ],
    ];
    return [root, otherRun, ownData, etcdLinks, rotationAllows(settings), ...here, ...there];
  },
  async work(settings, host) {
    const api = await apiHost(host);
    const record = await withAddonImages(api, await recordOf(host));
    const nodes = await nodesOf(host, record);
    const onContainerd = nodes.filter(reportsContainerd).map(({ metadata }) => metadata.name);
    const rotates = (await rotationPhase(host)) !== undefined;
    const from = { before: record.settings, startedWith: startedWith(record, nodes), onContainerd, rotates };
    const left = await withEtcdLeft(api, await withFlannelLeft(api, { ...record, ...from, settings }));
    const lost = await lostMasters(host, left);
    // With a lost master, etcd stays as it is, and etcdctl would wait minutes for that member.
    const upgrade = lost.length > 0 ? left : await withEtcdCheck(host, left);
    return {
      stages: upgradeStages(upgrade, lost),
      notes: notesBefore(upgrade),
      summarize: () => summaryOf(host, upgrade),
    };
  },
};
