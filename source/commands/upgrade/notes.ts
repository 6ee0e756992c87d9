import type { Summary } from '../../engine/event';
import { listed } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { inlineShell, shell } from '../../engine/shell';
import { commandLine } from '../../engine/watch';
import { BUILT_PACKAGES, BUNDLE_REGISTRY, SNAPSHOTS } from '../../hosts/paths';
import { withoutTag, tagOf } from '../../inputs/images';
import { type Master, namesOf } from '../../inputs/master';
import type { ImageName, Settings } from '../../inputs/settings';
import { CORRUPT_CHECK } from '../../kubernetes/etcd/manifests';
import { kubeletVersionOf } from '../../kubernetes/masters/node';
import { kubernetesSource } from '../../packages/sources';
import { CLEAN_METADATA, ONLY_BUNDLE, repositoryFlags, yumCommand } from '../../packages/yum';
import { RUNTIMES } from '../../runtime';
import { nodesOf } from '../../steps/upgrade/api';
import { lostMasters } from '../../steps/upgrade/lost-masters';
import { FLAG_FILES, KEEP_PROGRAM, RESTORE_PROGRAM, withKubeadm } from '../../steps/upgrade/node';
import { usesContainerd, type Upgrade } from '../../steps/upgrade/upgrade';
import { summarize } from '../../steps/verify/summary';
import { leftFix } from './master-checks';
import { drainArguments } from './steps/drain';
import { haveNewAddons } from './steps/kubeadm-upgrade';
import { changesEtcd } from '../../steps/upgrade/shared-stages';

const ADDONS: readonly ImageName[] = ['etcd', 'coredns', 'pause', 'flannel'];

const CHECK_ADDED = `etcd gets the flag ${CORRUPT_CHECK}: a member compares its data with the others' when it starts.`;
const CHECK_LEFT = `etcd's flag ${CORRUPT_CHECK} is not added, because the members' data differs or could not be compared. See "etcd's flags" in docs/upgrading.md.`;

export function notesBefore({ before, settings, here, addsCheck }: Upgrade): readonly string[] {
  const { images, kubeVersion, others, workers = [], registry } = settings;
  const changed = ADDONS.filter(name => images[name] !== before.images[name]);
  const same = ADDONS.filter(name => !changed.includes(name));
  const moved = changed.map(name => `${name} ${tagOf(before.images[name])} to ${tagOf(images[name])}`);
  return [
    ...(before.kubeVersion === kubeVersion ? [] : [`Kubernetes ${before.kubeVersion} to ${kubeVersion}.`]),
    `Other images: ${[...moved, `${listed(same)} ${same.length === 1 ? 'stays' : 'stay'}`].join('; ')}.`,
    ...(addsCheck === undefined ? [] : [addsCheck ? CHECK_ADDED : CHECK_LEFT]),
    ...(others.length === 0
      ? [
          `The API does not answer for about a minute, because ${here.hostname} is the only master. Pods keep running.`,
        ]
      : []),
    ...(registry.address === BUNDLE_REGISTRY && others.length + workers.length > 0
      ? [
          `Each host pulls from its own bundle. Before you continue, copy the bundle to ${namesOf([...others, ...workers])}, and run there: \`kube-el7-install bundle unpack FILE\``,
        ]
      : []),
    `Until the new version is recorded, \`kube-el7-install undo\` reverts it. Before anything else, a snapshot of etcd is saved in ${SNAPSHOTS}.`,
  ];
}

/** The summary, with what is left to do. `leftOut` are the masters that were lost when the run was planned: one may be back by now. */
export async function summaryOf(
  host: HostReader,
  upgrade: Upgrade,
  leftOut: readonly Master[] = [],
): Promise<Summary> {
  const { settings, here } = upgrade;
  const [summary, lostNow, addons, nodes] = await Promise.all([
    summarize(host, settings, here),
    lostMasters(host, upgrade),
    haveNewAddons(host, upgrade),
    nodesOf(host, upgrade),
  ]);
  const lost = [...new Set([...leftOut, ...lostNow])];
  const old = nodes
    .filter(node => kubeletVersionOf(node) !== settings.kubeVersion)
    .map(({ metadata }) => metadata.name);
  const left = [
    ...lost.map(({ hostname }) => `the control plane of ${hostname}`),
    ...(leftOut.length > 0 && changesEtcd(upgrade) ? ['etcd'] : []),
    ...(addons ? [] : ['CoreDNS', 'kube-proxy']),
    ...(old.length === 0 ? [] : [`the kubelet of ${listed(old)}`]),
  ];
  const again = `Once all masters have the new version, run \`kube-el7-install upgrade ${settings.kubeVersion}\` again.`;
  return {
    ...summary,
    left,
    notes: [
      ...(lost.length === 0 ? [] : [`The upgrade is not finished. Left to upgrade: ${left.join('; ')}.`]),
      ...lost.map(
        one => `${one.hostname} was not upgraded from here. ${leftFix(one, settings, upgrade.before)}`,
      ),
      ...(addons ? [] : [`CoreDNS and kube-proxy still have the previous version. ${again}`]),
      ...(lost.length === 0
        ? await nodesLeft(host, upgrade, old)
        : [`The kubelets were not upgraded, because their restart could cost etcd its quorum. ${again}`]),
      `Set KUBE_VERSION=${settings.kubeVersion} in your variables file, and remove the previous version's images from it, such as COREDNS_IMAGE.`,
    ],
  };
}

/** The commands for each node with an older kubelet. */
async function nodesLeft(
  host: HostReader,
  upgrade: Upgrade,
  names: readonly string[],
): Promise<readonly string[]> {
  const { kubeVersion } = upgrade.settings;
  if (names.length === 0) return [];
  const drained = names.filter(name => upgrade.masters.every(({ hostname }) => hostname !== name));
  const flags = await repositoryFlags(host);
  const commands = [false, true].flatMap(containerd => {
    const these = names.filter(name => usesContainerd(upgrade, name) === containerd);
    return these.length === 0
      ? []
      : [
          `${listed(these)}: still an older kubelet. Run this as root on one node at a time, or run \`kube-el7-install upgrade ${kubeVersion} --ssh\` here:`,
          nodeCommand(upgrade.settings, containerd, flags),
        ];
  });
  return [
    ...commands,
    ...(await sourceToCopy(host, kubeVersion, names[0] ?? '')),
    ...(drained.length === names.length
      ? []
      : [
          'On a master, this may restart etcd and the apiserver. Continue with the next one when `kube-el7-install doctor` reports all of them healthy.',
        ]),
    ...(drained.length === 0
      ? []
      : [
          `Before that, move the pods of a worker away with \`kubectl ${drainArguments(upgrade.settings, drained[0] ?? '').join(' ')}\` here, and afterwards run \`kubectl uncordon ${drained[0] ?? ''}\`.`,
        ]),
  ];
}

/** Without --ssh, the other nodes do not get the public source that this host has got. */
async function sourceToCopy(host: HostReader, version: string, node: string): Promise<readonly string[]> {
  const { path, binaries } = kubernetesSource(version);
  if ((await host.stat(path)) === undefined) return [];
  const paths = [path, ...(binaries === undefined ? [] : [`${BUILT_PACKAGES}/${binaries}`])];
  return [
    `Without --ssh, first copy the source of these packages to each of them: ${inlineShell`tar -cP ${paths} | ssh root@${node} tar -xP`}`,
  ];
}

/** The shell command that upgrades the packages and the kubelet of any node, and its pause image, unless the node has one of its own. */
export function nodeCommand(
  { kubeVersion: version, images, registry, facts }: Settings,
  containerd: boolean,
  flags: readonly string[] = [],
): string {
  const only = registry.address === BUNDLE_REGISTRY ? ONLY_BUNDLE : flags;
  const yum = (...names: readonly string[]): string =>
    commandLine(
      yumCommand(
        'install',
        names.map(name => `${name}-${version}`),
        only,
      ),
    );
  const { id, pull, pin } = RUNTIMES[containerd ? 'containerd' : 'docker'].images;
  const name = withoutTag(images.pause);
  const files = [...FLAG_FILES, ...(containerd ? [RUNTIMES.containerd.configurationFile] : [])];
  return [
    `{ ${commandLine(id(images.pause))} >/dev/null 2>&1 || ${commandLine(pull(images.pause).command)}; }`,
    ...(pin === undefined ? [] : [commandLine(pin(images.pause).command)]),
    commandLine({ file: 'yum', args: [...only, ...CLEAN_METADATA] }),
    KEEP_PROGRAM,
    yum(...withKubeadm(facts)),
    'kubeadm upgrade node phase kubelet-config',
    yum('kubelet', 'kubectl'),
    RESTORE_PROGRAM,
    // yum install keeps a newer package, which must not be started.
    `rpm -q kubelet-${version}`,
    `sed -i 's|${name}:[[:alnum:]_.-]*|${images.pause}|' ${shell`${files}`}`,
    'systemctl daemon-reload',
    ...(containerd ? ['systemctl restart containerd'] : []),
    'systemctl restart kubelet',
  ].join(' && ');
}
