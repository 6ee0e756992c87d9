import { apiAccess } from '../../cluster/access';
import { clusterConfiguration, writeClusterConfiguration } from '../../cluster/record/configuration';
import { apiserverHealthyOn, endpointHealthy, awaitVoters, withQuorum } from '../../cluster/etcd/health';
import { etcdView, isVoter } from '../../cluster/etcd/view';
import { vipHolder } from '../../cluster/etcd/membership';
import { answerOf } from '../../cluster/etcd/answers';
import { storedText, readStored, type StoredMaster } from '../../cluster/record/stored';
import { type Change, until, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { escapeRegExp } from '../../engine/format';
import { APISERVER_MANIFEST } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { askApi } from '../../kubernetes/api/api';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { withLocalEtcd, usesRemoteEtcd, OWN_ETCD } from '../../kubernetes/etcd/manifests';
import { APISERVER_KEY } from '../../kubernetes/masters/files';
import { masterReport, askNode } from '../../kubernetes/masters/node';
import { SYSTEM_PODS } from '../../kubernetes/api/names';
import { handVipOver } from '../vip/hand-vip-over';
import { podShows } from '../shared/master-condition';
import { mastersCurrent } from '../stored-files/masters-daemon';
import { giveText } from '../stored-files/store-masters';
import { listIn, withList } from '../../formats/kubeadm-configuration';
import { podOf } from '../../formats/static-pod';

/** A member in the list of etcd's endpoints in kubeadm's ConfigMap. */
const MEMBER_URL = /^https:\/\/[\d.]+:2379$/;

/** A master whose apiserver uses other masters' etcd members, although its own member can vote. */
export interface ApiserverToSwitch {
  readonly master: Master;
  /** The change to its stored files, if one is needed; it may be stored already, but not be in effect yet. */
  readonly stored?: StoredMaster;
  /** It has the VIP. */
  readonly holds: boolean;
}

export interface ObservedApiservers {
  /** The owner of the VIP is the last one. */
  readonly pending: readonly ApiserverToSwitch[];
  /** The steps that deploy the DaemonSet, which changes the manifests on masters. */
  readonly program: readonly Change[];
  /** The desired manifest of this host, if the cluster does not store one yet. */
  readonly manifest?: string;
  /** The desired configuration of kubeadm in the cluster, if it must change. */
  readonly configuration?: string;
}

/** Reads the stored files and the running pods of each master; etcd is queried only if an apiserver uses other members. */
export async function lookAtApiservers(
  host: HostReader,
  settings: Settings,
  here: Master,
): Promise<ObservedApiservers> {
  const all = allMasters(settings, here);
  const [found, configuration, own] = await Promise.all([
    Promise.all(all.map(master => lookAt(host, here, master))),
    kubeadmConfiguration(host, here),
    host.read(APISERVER_MANIFEST),
  ]);
  const manifest = own?.toString('utf8');
  const unstored = found.some(
    ({ master, stored, heard }) => master === here && heard && stored === undefined,
  );
  const others = found.filter(
    ({ stored, runs, edited }) =>
      !edited && mayStart(stored) && (usesRemoteEtcd(storedManifest(stored)) || runs),
  );
  const pending = others.length === 0 ? [] : await able(host, settings, here, others);
  const updates = pending.map(({ master, stored, holds }): ApiserverToSwitch =>
    stored !== undefined && usesRemoteEtcd(storedManifest(stored))
      ? { master, stored, holds }
      : { master, holds },
  );
  return {
    pending: updates,
    program: updates.some(({ stored }) => stored) ? await mastersCurrent(host, settings, here) : [],
    ...(unstored && manifest !== undefined && usesRemoteEtcd(manifest)
      ? { manifest: withLocalEtcd(manifest) }
      : {}),
    ...(configuration === undefined ? {} : { configuration }),
  };
}

interface Found {
  readonly master: Master;
  readonly stored: StoredMaster | undefined;
  /** Its apiserver pod uses other masters' members. */
  readonly runs: boolean;
  /** Its manifest there was changed by someone else, or by `kubeadm upgrade`: it is left unchanged, and nothing waits for it. */
  readonly edited: boolean;
  /** The API has answered. */
  readonly heard: boolean;
}

async function lookAt(host: HostReader, here: Master, master: Master): Promise<Found> {
  const access = apiAccess(here);
  const pod = `${SYSTEM_PODS}/kube-apiserver-${master.hostname}`;
  const [stored, answer, node] = await Promise.all([
    readStored(host, access, master.hostname),
    askApi(host, access, pod),
    askNode(host, access, master.hostname),
  ]);
  const { containers } = podOf(answer.kind === 'found' ? answer.body : undefined);
  const flag = containers.flatMap(({ flags }) => flags).find(({ name }) => name === 'etcd-servers');
  const heard = answer.kind !== 'silent';
  const runs = stored !== undefined && flag !== undefined && flag.value !== OWN_ETCD;
  const report = node && masterReport(node);
  return { master, stored, heard, runs, edited: report?.changed.includes(APISERVER_MANIFEST) === true };
}

/** The first master's control plane starts at once, that of another one when its member can vote. */
function mayStart(stored: StoredMaster | undefined): boolean {
  return stored?.values.has('etcd-init.yaml') !== true || ['vote', 'cluster'].includes(stored.turn.kind);
}

/** The stored manifest of a master's apiserver. */
export function storedManifest(stored: StoredMaster | undefined): string {
  return storedText(stored, APISERVER_KEY);
}

/** The masters whose own member can be used; the one with the VIP comes last. */
async function able(host: HostReader, settings: Settings, here: Master, others: readonly Found[]) {
  const [view, holder] = await Promise.all([
    etcdView(host, allMasters(settings, here), 'unhealthy'),
    vipHolder(host, settings, here),
  ]);
  const voters = others
    .filter(({ master }) => isVoter(view, master) && answerOf(view, master).healthy)
    .map(one => ({ ...one, holds: one.master.hostname === holder?.hostname }));
  return [...voters.filter(({ holds }) => !holds), ...voters.filter(({ holds }) => holds)];
}

/** The desired configuration of kubeadm in the cluster; undefined if it is already correct, or cannot be read. */
async function kubeadmConfiguration(host: HostReader, here: Master): Promise<string | undefined> {
  const text = await clusterConfiguration(host, here);
  if (text === undefined) return undefined;
  const endpoints = listIn(text, 'etcdEndpoints');
  const others = endpoints.filter(url => !MEMBER_URL.test(url));
  if (others.length === endpoints.length) return undefined;
  const wanted = withList(text, 'etcdEndpoints', [OWN_ETCD, ...others]);
  return wanted === text ? undefined : wanted;
}

const STARTED_MS = 5 * 60_000;

/**
 * Makes each apiserver use its local etcd, in a cluster of an earlier version, where all used all members. One master
 * at a time, so that the others answer. A member that cannot vote yet follows later: its control plane is then written again.
 */
export function ownEtcd(settings: Settings, here: Master): Step {
  const all = allMasters(settings, here);
  return step<ObservedApiservers>({
    id: 'own-etcd',
    title: 'Make each apiserver use its local etcd',
    probe: host => lookAtApiservers(host, settings, here),
    plan: ({ pending, manifest, configuration, program }) => [
      ...(manifest === undefined ? [] : writeHere(here, manifest)),
      ...program,
      ...pending.flatMap(one => move(settings, here, one)),
      ...(configuration === undefined
        ? []
        : [
            writeClusterConfiguration(
              "Update kubeadm's configuration: each apiserver uses its local etcd",
              configuration,
            ),
          ]),
    ],
    diagnose: (host, failure) => withQuorum(host, failure, all),
  });
}

function move(
  settings: Settings,
  here: Master,
  { master, stored, holds }: ApiserverToSwitch,
): readonly Change[] {
  const { hostname } = master;
  const pod = podShows(
    here,
    `kube-apiserver-${hostname}`,
    `the apiserver on ${hostname} uses its local etcd`,
    `--etcd-servers=${escapeRegExp(OWN_ETCD)}"`,
  );
  const waits = [pod, apiserverHealthyOn(master), endpointHealthy(settings, here)];
  return [
    awaitVoters([master]),
    ...(stored !== undefined && holds
      ? handVipOver({ settings, here, masters: allMasters(settings, here) }, master)
      : []),
    ...(stored === undefined
      ? []
      : giveText(here, master, stored, APISERVER_MANIFEST, withLocalEtcd(storedManifest(stored)))),
    ...waits.flatMap((condition): readonly Change[] =>
      condition === undefined ? [] : [until(condition, STARTED_MS)],
    ),
  ];
}

function writeHere(here: Master, content: string): readonly Change[] {
  return [write(APISERVER_MANIFEST, content, 0o600), until(apiserverHealthyOn(here), STARTED_MS)];
}
