import {
  configurationIn,
  fieldIn,
  withField,
  withApiVersion,
  withRenamedArg,
  withTaints,
  type TextField,
} from '../../formats/kubeadm-configuration';
import { word } from '../../cluster/record/configuration';
import type { ClusterRecord } from '../../cluster/record/record';
import type { Settings } from '../../inputs/settings';
import { withoutTag, isNewerTag, tagOf } from '../../inputs/images';
import type { VersionFacts } from '../../versions/facts';
import { compareVersions, factsFor } from '../../versions/table';

/** What the steps of an upgrade have in common; `settings` are those of the new version. */
export interface Upgrade extends ClusterRecord {
  /** The settings that the cluster has recorded, with the version before. */
  readonly before: Settings;
  /** This run reverts to the older version. */
  readonly isBack?: true;
  /** In a rollback: the latest version that any run of the upgrade has tried. */
  readonly attempted?: string;
  /** The namespace that flannel is still in, although this host has recorded a version that has another one. */
  readonly flannelLeft?: string;
  /** The facts of the version that an unfinished upgrade began with, if the record already has a later one. */
  readonly startedWith?: VersionFacts | undefined;
  /** That upgrade was started on another master, and has reached this host's etcd but not all others. */
  readonly etcdLeft?: boolean;
  /** If etcd lacks its corruption check: whether it is added with the new image. */
  readonly addsCheck?: boolean;
  /** The CAs on this host are being replaced. */
  readonly rotates?: boolean;
  /** The nodes that report containerd. Up to 1.23, others may use docker. */
  readonly onContainerd?: readonly string[];
}

export function usesContainerd({ settings, here, onContainerd = [] }: Upgrade, node: string): boolean {
  if (!settings.facts.dockershim) return true;
  return node === here.hostname ? settings.runtime === 'containerd' : onContainerd.includes(node);
}

/** Whether a rollback restarts a kubelet here that was installed with kubeadm. That may restart etcd, so no master may be lost. */
export function revertsKubelet({ attempted = '' }: Upgrade, lost: readonly unknown[]): boolean {
  return factsFor(attempted)?.kubeadmNeedsKubelet === true && lost.length === 0;
}

/** What kubeadm reads from its ConfigMap and does not change itself: CoreDNS's image, and a flag with another name. */
export function upgradedConfiguration(text: string, { before, settings }: Upgrade): string {
  const repository = ({ images }: Settings): string => withoutTag(images.coredns).replace(/\/coredns$/, '');
  const moved = replaced(text, 'dnsImageRepository', repository(before), repository(settings));
  const tagged = replaced(moved, 'dnsImageTag', tagOf(before.images.coredns), tagOf(settings.images.coredns));
  return withRenamedArg(
    tagged,
    'kube-controller-manager',
    before.facts.signingDuration,
    settings.facts.signingDuration,
  );
}

/** The settings that kubeadm's ConfigMap was written for. A restore takes it back, but not the record of a single master. */
export function configuredWith(text: string, before: Settings): Settings {
  const { kubernetesVersion, dns } = configurationIn(text) ?? {};
  const version = word(kubernetesVersion)?.replace(/^v/, '') ?? '';
  const [facts, tag] = [factsFor(version), word(dns?.imageTag)];
  if (facts === undefined || compareVersions(version, before.kubeVersion) >= 0) return before;
  const isOlder = tag !== undefined && isNewerTag(tagOf(before.images.coredns), tag);
  const coredns = isOlder
    ? `${dns?.imageRepository ?? before.imageRepository}/coredns:${tag}`
    : before.images.coredns;
  return { ...before, facts, images: { ...before.images, coredns } };
}

/** The cluster's record, which is kubeadm's configuration as the installer wrote it. */
export function upgradedRecord(text: string, upgrade: Upgrade): string {
  const { before, settings } = upgrade;
  let record = upgradedConfiguration(text, upgrade);
  record = replaced(record, 'kubernetesVersion', `v${before.kubeVersion}`, `v${settings.kubeVersion}`);
  record = replaced(record, 'pauseImage', before.images.pause, settings.images.pause);
  record = withApiVersion(record, before.facts.kubeadmApi, settings.facts.kubeadmApi);
  return withTaints(record, before.facts.masterTaints, settings.facts.masterTaints);
}

/** Changes a field only if it has the expected value: a site's own value stays. */
function replaced(text: string, field: TextField, before: string, after: string): string {
  return fieldIn(text, field) === before ? withField(text, field, after) : text;
}
