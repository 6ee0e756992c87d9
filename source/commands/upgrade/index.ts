import { storesFiles } from '../../cluster/record/record';
import { sequence, stageSequence } from '../../engine/schedule';
import type { Stage, Step } from '../../engine/step';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { RUNTIMES } from '../../runtime';
import { packageSources, removeSource } from '../../steps/node/package-sources';
import { packages } from '../../steps/node/packages';
import { runtimeService } from '../../steps/node/runtime';
import { refreshProgram } from '../../steps/renewal/automatic-renewal';
import { spreadDns } from '../../steps/addons/dns';
import { etcdctl } from '../../steps/etcd/etcdctl';
import { onOther } from '../../steps/join/join-other';
import { endLease, takeLease } from '../../steps/shared/lease';
import { masterCopies } from '../../steps/stored-files/master-files';
import { mastersDaemon } from '../../steps/stored-files/masters-daemon';
import { flannel } from '../../steps/addons/pod-network';
import { pullImages } from '../../steps/node/pull-images';
import { rollOuts } from '../../steps/addons/roll-outs';
import { verifyCluster } from '../../steps/verify/verify-cluster';
import { verifyEtcd } from '../../steps/verify/verify-etcd';
import { keepAddonEdits } from './steps/addon-edits';
import { areAddonsLast, upgradeAddons, upgradeApply, upgradeRecord } from './steps/kubeadm-upgrade';
import { localKubeconfigs } from './steps/kubeconfigs';
import { upgradeDns } from './steps/dns';
import { drainWorker, uncordon } from '../../steps/node/drain';
import { forgetBefore, keepBefore, restoreHere, restoreLost, upgradeSave } from './steps/backup';
import { upgradeEtcd, upgradeMaster } from './steps/master';
import { changesFlannel, removeFlannel } from './steps/move-flannel';
import { newPods } from './steps/new-pods';
import {
  awaitMasters,
  pullPause,
  restoreKubelet,
  upgradeKubeadm,
  upgradeKubelet,
  upgradePause,
} from './steps/node';
import { restoreObjects } from './steps/restore-objects';
import { keepSigner } from './steps/rotation';
import { revertsKubelet, usesContainerd, type Upgrade } from './upgrade';

/**
 * Upgrades this master, the other masters, etcd, and then the kubelets: none may be newer than an apiserver,
 * and the VIP may lead to any of them. `lost` masters are not waited for.
 */
export function upgradeStages(upgrade: Upgrade, lost: readonly Master[]): readonly Stage[] {
  const { before, here, settings } = upgrade;
  const [masters, etcd, network, verify] = sharedStages(upgrade, lost);
  const isNew = before.kubeVersion !== settings.kubeVersion;
  // Also true if an earlier run left only etcd to upgrade.
  const changes = isNew || changesEtcd(upgrade);
  return stageSequence(
    {
      id: 'save',
      title: 'Save etcd',
      steps: changes ? sequence(etcdctl(before), upgradeSave(upgrade), isNew ? keepBefore(upgrade) : []) : [],
    },
    {
      id: 'here',
      title: `Upgrade ${here.hostname}`,
      steps: sequence(
        pullImages('etcd', `etcd's images for ${settings.kubeVersion}`, settings),
        pullImages('control-plane', `the images of ${settings.kubeVersion}`, settings),
        restoreLost(upgrade),
        // A renewal elsewhere would store manifests of the version before. A new kubelet may restart its master's etcd.
        changes || upgrade.startedWith !== undefined ? takeLease(upgrade, 'upgrade') : [],
        // Before the new version is recorded anywhere: the launcher must be able to continue from there.
        refreshProgram(),
        isNew && settings.others.length > 0 ? localKubeconfigs(upgrade) : [],
        newKubeadm(settings),
        upgradeApply(upgrade),
        areAddonsLast(upgrade) ? [] : siteAddons(upgrade),
        keepSigner(upgrade, 'upgrade-signer'),
      ),
    },
    masters,
    {
      id: 'addons',
      title: 'Upgrade the addons',
      // kubeadm leaves them alone while a lost master has the version before.
      steps:
        areAddonsLast(upgrade) && lost.length === 0
          ? sequence(upgradeAddons(upgrade), siteAddons(upgrade), keepSigner(upgrade, 'upgrade-signer-again'))
          : [],
    },
    etcd,
    // Before the kubelets: their package may delete flannel's program, which the new pods then install.
    network,
    {
      id: 'record',
      title: 'Record the version',
      steps: sequence(
        upgradeRecord(upgrade),
        settings.others.length === 0 ? [] : masterCopies(settings, here),
        storesFiles(upgrade) ? upgradeMaster(upgrade, here) : [],
        forgetBefore,
      ),
    },
    {
      id: 'nodes',
      title: 'Upgrade the kubelets',
      // A new kubelet may restart its master's etcd. While a member is lost, no other member may stop.
      steps:
        lost.length > 0
          ? [uncordon(upgrade)]
          : sequence(
              pauseSteps(upgrade, here),
              // Only the others: an interrupted run may have left this host's etcd stopped. Of two, neither is healthy alone.
              settings.others.length < 2 ? [] : awaitMasters(settings.others, here),
              kubeletSteps(upgrade, here, upgrade.masters),
              ...nodeSteps(upgrade),
            ),
    },
    verify,
  );
}

/** Directly after kubeadm: its defaults may not work in this cluster. */
function siteAddons(upgrade: Upgrade): readonly Step[] {
  return sequence(keepAddonEdits(upgrade), upgradeDns(upgrade));
}

function changesEtcd({ before, settings, etcdLeft }: Upgrade): boolean {
  return etcdLeft === true || before.images.etcd !== settings.images.etcd;
}

/** The stages that an upgrade and its rollback share: the other masters, etcd, the pod network, and the end. */
function sharedStages(upgrade: Upgrade, lost: readonly Master[]): readonly [Stage, Stage, Stage, Stage] {
  const { here, settings } = upgrade;
  const { others } = settings;
  const present = { ...settings, others: others.filter(one => !lost.includes(one)) };
  const isBack = upgrade.isBack === true;
  const isNew = upgrade.before.kubeVersion !== settings.kubeVersion;
  const verb = isBack ? 'Restore' : 'Upgrade';
  // Each master has to know that the newer version was taken back: otherwise, its DaemonSet restores no lost manifest.
  const stored = isBack ? [...others, here] : others;
  return [
    {
      id: 'masters',
      title: `${verb} the other masters`,
      steps: storesFiles(upgrade)
        ? sequence(mastersDaemon(settings, here), ...stored.map(one => upgradeMaster(upgrade, one)))
        : [],
    },
    {
      id: 'etcd',
      title: `${verb} etcd`,
      // This host is last: the next run reads the previous image from its manifest. While a member is lost, no other may stop.
      steps:
        !changesEtcd(upgrade) || lost.length > 0
          ? []
          : sequence(...[...others, here].map(one => upgradeEtcd(upgrade, one))),
    },
    {
      id: 'network',
      title: `${verb} the pod network`,
      // kubeadm removes the rule that spreads CoreDNS. Without it, draining one worker could evict all replicas.
      steps: sequence(
        networkSteps(upgrade),
        rollOuts(settings, here, isBack),
        isNew && !isBack ? newPods(upgrade) : [],
        spreadDns(present, here),
      ),
    },
    {
      id: 'verify',
      title: 'Verify',
      steps: sequence(verifyEtcd(present, here, [], lost), verifyCluster(present, here), endLease(upgrade)),
    },
  ];
}

/** Reverts an upgrade that the cluster has not recorded yet. Restores this host first, then updates the others as in an upgrade. */
export function backStages(back: Upgrade, lost: readonly Master[], end: readonly Step[]): readonly Stage[] {
  const { here, settings } = back;
  const [masters, etcd, network, verify] = sharedStages(back, lost);
  return stageSequence(
    {
      id: 'here',
      title: `Restore ${here.hostname}`,
      steps: sequence(
        pullImages('control-plane', `the images of ${settings.kubeVersion}`, settings),
        restoreHere(back),
        takeLease(back, 'undo'),
        restoreObjects(back),
        packages(settings),
        removeSource(settings, back.attempted ?? back.before.kubeVersion),
      ),
    },
    masters,
    etcd,
    network,
    {
      id: 'nodes',
      title: 'Restore the kubelet',
      steps: revertsKubelet(back, lost)
        ? sequence(
            settings.others.length < 2 ? [] : awaitMasters(settings.others, here),
            restoreKubelet(back),
          )
        : [],
    },
    verify,
    { id: 'end', title: 'End', steps: end },
  );
}

/** Upgrades flannel if its version changes. A flannel in another namespace replaces the old one, whose routes stay meanwhile. */
function networkSteps({ before, settings, here, flannelLeft, startedWith }: Upgrade): readonly Step[] {
  const from = flannelLeft ?? before.facts.flannel.namespace;
  const moves = from !== settings.facts.flannel.namespace;
  if (!moves && !changesFlannel({ ...before, facts: startedWith ?? before.facts }, settings)) return [];
  return sequence(
    pullImages('addons', "the addons' images", settings),
    moves ? removeFlannel(from, here) : [],
    flannel(settings, here),
  );
}

/**
 * Upgrades a node's kubelet and containerd's pause image. The kubelet's image garbage collection keeps
 * only its own pause image (pkg/kubelet/images, detectImages), and the registry may later lack the old one.
 */
function kubeletSteps(upgrade: Upgrade, node: Master, masters?: readonly Master[]): readonly Step[] {
  const { settings } = upgrade;
  // Each node keeps its own containerd settings for reaching the registry.
  const registry = { ...settings.registry, plainHttp: false };
  const pause = usesContainerd(upgrade, node.hostname)
    ? [upgradePause(settings), runtimeService({ ...settings, registry }, RUNTIMES.containerd)]
    : [];
  return sequence(...pause, upgradeKubelet(settings, node, masters));
}

/** Upgrades a node's kubeadm, from the new version's public source if the node's repositories lack it. */
function newKubeadm(settings: Settings): readonly Step[] {
  return sequence(packageSources(settings, { withRuntime: false }), upgradeKubeadm(settings));
}

function pauseSteps(upgrade: Upgrade, { hostname }: Master): readonly Step[] {
  return pullPause(upgrade.settings, RUNTIMES[usesContainerd(upgrade, hostname) ? 'containerd' : 'docker']);
}

/** The packages and kubelets of the nodes that --ssh reaches, one after the other. Masters have no pods that could move. */
function nodeSteps(upgrade: Upgrade): readonly (readonly Step[])[] {
  const { settings, here } = upgrade;
  const { others, workers = [], ssh } = settings;
  const there = (node: Master): readonly Step[] =>
    onOther(sequence(newKubeadm(settings), kubeletSteps(upgrade, node)), node);
  // An interrupted run over --ssh may have drained one.
  if (ssh === undefined) return [[uncordon(upgrade)]];
  return [
    ...others.map(one =>
      sequence(
        onOther(sequence(pauseSteps(upgrade, one), newKubeadm(settings)), one),
        awaitMasters([here, ...others], one),
        onOther(kubeletSteps(upgrade, one, upgrade.masters), one),
      ),
    ),
    ...workers.map(node =>
      sequence(
        onOther(pauseSteps(upgrade, node), node),
        ...drainWorker(upgrade, node),
        there(node),
        uncordon(upgrade, node),
      ),
    ),
  ];
}
