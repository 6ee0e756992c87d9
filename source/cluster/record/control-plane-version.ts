import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { askApi, askObject, items, type Pod } from '../../kubernetes/api/api';
import { compareVersions } from '../../versions/table';
import { apiAccess } from '../access';
import { CONTROL_PLANE_MANIFESTS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { tagOf } from '../../inputs/images';
import { kubeletVersion, readText } from '../../hosts/ask';
import { clusterConfiguration } from './configuration';
import { imageIn } from '../../formats/static-pod';
import { fieldIn } from '../../formats/kubeadm-configuration';
import { SYSTEM_PODS } from '../../kubernetes/api/names';

/** One source of the control plane's version. */
export interface Running {
  /** "the apiserver on master2" */
  readonly where: string;
  /** "1.20.2" */
  readonly version: string;
}

/** Reads the control plane's version from all available sources: the apiservers, this host's manifests, and kubeadm's ConfigMap. */
export async function runningVersions(
  host: HostReader,
  masters: readonly Master[],
): Promise<readonly Running[]> {
  const found = await Promise.all([
    ...masters.map(master => ofApiserver(host, master)),
    ...CONTROL_PLANE_MANIFESTS.map(async path => at(path, manifestVersion(await readText(host, path)))),
    // Any of them may be lost.
    Promise.all(masters.map(master => recorded(host, master))).then(all => all.find(Boolean)),
  ]);
  return found.filter((one): one is Running => one !== undefined);
}

/** Adds this host's installed kubelet if its node reports another one: an update of the package does not restart it (kubeadm#954). */
export async function withOwn(
  host: HostReader,
  { hostname }: Master,
  kubelets: readonly Running[],
): Promise<readonly Running[]> {
  const version = await kubeletVersion(host);
  const isKnown = kubelets.some(one => one.where === hostname && one.version === version);
  if (version === undefined || isKnown) return kubelets;
  return [...kubelets, { where: `${hostname} (at its next start)`, version }];
}

async function ofApiserver(host: HostReader, master: Master): Promise<Running | undefined> {
  const found = await askObject<{ gitVersion?: string }>(host, apiAccess(master), '/version');
  return at(`the apiserver on ${master.hostname}`, found?.gitVersion);
}

/** The image tag in a control plane manifest. */
export function manifestVersion(text: string): string | undefined {
  return /:(v\d[^@]*)/.exec(imageIn(text) ?? '')?.[1];
}

/** The version in kubeadm's configuration: "v1.20.2". */
export function configuredVersion(text: string): string | undefined {
  return fieldIn(text, 'kubernetesVersion');
}

async function recorded(host: HostReader, master: Master): Promise<Running | undefined> {
  const text = (await clusterConfiguration(host, master)) ?? '';
  return at('the ConfigMap kubeadm-config', configuredVersion(text));
}

/** Ignores a vendor's suffix. */
function at(where: string, text: string | undefined): Running | undefined {
  const [, version] = /^v?(\d+\.\d+\.\d+)/.exec(text ?? '') ?? [];
  return version === undefined ? undefined : { where, version };
}

/** The latest version; undefined if no control plane runs. */
export function newestOf(running: readonly Running[]): Running | undefined {
  return [...running].sort((one, other) => compareVersions(other.version, one.version))[0];
}

/** The masters that an unfinished upgrade has left with an older apiserver, and the latest version; undefined if there are none. */
export async function notUpgraded(
  host: HostReader,
  { here, masters }: { readonly here: Master; readonly masters: readonly Master[] },
): Promise<{ readonly hostnames: readonly string[]; readonly version: string } | undefined> {
  const path = `${SYSTEM_PODS}?labelSelector=component%3Dkube-apiserver`;
  const pods = (items(await askApi(host, apiAccess(here), path)) ?? []) as readonly Pod[];
  // Any kubelet can create a pod with that label.
  const running = masters.flatMap(({ hostname }) => {
    const pod = pods.find(({ spec }) => spec?.nodeName === hostname);
    return at(hostname, tagOf(pod?.spec?.containers[0]?.image ?? '')) ?? [];
  });
  const version = newestOf(running)?.version ?? '';
  const hostnames = running.filter(one => one.version !== version).map(({ where }) => where);
  return hostnames.length === 0 ? undefined : { hostnames, version };
}

/** Why a control plane of that version must not be written to this cluster; undefined if it is allowed. */
export function versionRefusal(wanted: string, running: readonly Running[]): FailureReport | undefined {
  const newest = newestOf(running);
  if (newest === undefined || newest.version === wanted) return undefined;
  const seen = running.map(({ where, version }) => `${where}: v${version}`);
  const summary = `The control plane runs v${newest.version} (${newest.where}), but KUBE_VERSION is ${wanted}`;
  if (compareVersions(newest.version, wanted) < 0) {
    return {
      code: 'no-upgrade',
      message: `${summary}: the installer does not upgrade it.`,
      hint: `To upgrade it, run \`kube-el7-install upgrade ${wanted}\`. Otherwise, set KUBE_VERSION=${newest.version}.`,
      seen,
    };
  }
  const upgrade = `kube-el7-install upgrade ${newest.version}`;
  const behind = running.filter(({ version }) => version !== newest.version).map(({ where }) => where);
  const unfinished =
    behind.length === 0
      ? ''
      : `The upgrade is incomplete (${behind.join(', ')}): finish it with \`${upgrade}\`. `;
  return {
    code: 'older-than-running',
    message: `${summary}: a newer control plane is never replaced by an older one.`,
    hint: `${unfinished}Set KUBE_VERSION=${newest.version}. If you have run \`kubeadm upgrade\` yourself, run \`${upgrade}\` first: it also updates the files that are stored for the repair of masters.`,
    seen,
  };
}
