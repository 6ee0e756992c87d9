import { posix } from 'node:path';
import type { Master } from '../../inputs/master';
import { sha256 } from '../../engine/digest';
import type { HostReader } from '../../engine/host';
import { KUBERNETES, SEALING } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { CRI_SOCKETS } from '../../runtime';
import { allMasters } from '../kubeadm/api-endpoint';
import { cpuOf } from '../cpu-requests';
import { namedFiles } from './files';
import { HOST_SHELL, scriptImage } from './host-shell';
import { masterSecret } from './secret';
import { askList, type ApiAccess, type Pod } from '../api/api';
import { KUBE_SYSTEM, SYSTEM_PODS } from '../api/names';
import { accountObjects, DIRECT, onlyOn, ROOT, type KubeObject } from '../api/objects';
import { templateText } from '../templates';
import { usesKeepalived } from '../../inputs/vip-mode';

const NAME = 'kube-el7-install-masters';

/** The name of the DaemonSet that creates and repairs masters. */
export const MASTERS_DAEMON = NAME;
export const MASTERS_DAEMON_PATH = `/apis/apps/v1/namespaces/${KUBE_SYSTEM}/daemonsets/${NAME}`;
/** Its container. */
export const MASTERS_CONTAINER = 'make-master';
const SCRIPTS = '/kube-el7-install';
/** The script that the container starts. */
const MASTERS_SCRIPT = 'make-master.sh';
/** The scripts that make-master.sh sources. */
const SCRIPT_PARTS = [
  'common.sh',
  'secret.sh',
  'write.sh',
  'sealing.sh',
  'files.sh',
  'watch-files.sh',
  'etcd-decision.sh',
  'etcd.sh',
  'node.sh',
  'main.sh',
];
const WORK = '/run/kube-el7-install';
/** The public half of the host key, in the container (sealing.sh). */
export const HOST_PUBLIC_KEY = `${WORK}/host.pub`;
const LABELS = { app: NAME };

/** The labels of its pods. */
export const MASTERS_SELECTOR = `app=${NAME}`;

/** Its pods; none if the API does not answer. */
export async function mastersPods(host: HostReader, access: ApiAccess): Promise<readonly Pod[]> {
  const path = `${SYSTEM_PODS}?labelSelector=${encodeURIComponent(MASTERS_SELECTOR)}`;
  return (await askList<Pod>(host, access, path)).items;
}

/** The data of the DaemonSet's ConfigMap. Its volume has no `items`, so a pod of an earlier release finds all scripts when its container restarts. */
export function mastersScripts(): Readonly<Record<string, string>> {
  return Object.fromEntries(
    [MASTERS_SCRIPT, ...SCRIPT_PARTS].map(name => [name, templateText(`make-master/${name}`)]),
  );
}

/** The DaemonSet kube-el7-install-masters, which creates and repairs masters, and the only account that can read their Secrets. */
export function mastersObjects(
  settings: Settings,
  master: Master,
  named = namedFiles(settings),
): readonly KubeObject[] {
  const all = allMasters(settings, master);
  const names = all.map(({ hostname }) => hostname);
  const scripts = mastersScripts();
  return [
    ...accountObjects(
      { name: NAME, namespace: KUBE_SYSTEM, labels: LABELS },
      [
        // Only by name: no other Secret of the namespace. A list must select that name.
        {
          apiGroups: [''],
          resources: ['secrets'],
          verbs: ['get', 'watch', 'list'],
          resourceNames: names.map(masterSecret),
        },
      ],
      [{ apiGroups: [''], resources: ['nodes'], verbs: ['get', 'patch'], resourceNames: names }],
    ),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: namespaced, data: scripts },
    daemonSet(settings, all, JSON.stringify(scripts), named),
  ];
}

export type Containers = readonly { readonly name: string; readonly image?: string }[];

/** The parts of a DaemonSet in the cluster that are used. */
export interface DaemonSet {
  readonly spec?: {
    readonly template?: {
      readonly spec?: {
        readonly initContainers?: Containers;
        readonly containers?: Containers;
        readonly affinity?: unknown;
      };
    };
  };
}

const namespaced = { name: NAME, labels: LABELS, namespace: KUBE_SYSTEM };

function daemonSet(
  settings: Settings,
  all: readonly Master[],
  scripts: string,
  named: readonly string[],
): KubeObject {
  return {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: namespaced,
    spec: {
      selector: { matchLabels: LABELS },
      updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: '100%' } },
      template: {
        metadata: {
          labels: LABELS,
          // A changed script restarts the pods.
          annotations: { 'kube-el7-install/script': sha256(scripts) },
        },
        spec: {
          hostNetwork: true,
          // The host's own DNS, not the cluster's: the endpoint may be a name that only the host resolves.
          dnsPolicy: 'Default',
          serviceAccountName: NAME,
          automountServiceAccountToken: true,
          priorityClassName: 'system-node-critical',
          terminationGracePeriodSeconds: 5,
          // In any state of the node, because it may have to be repaired.
          tolerations: [{ operator: 'Exists' }],
          affinity: onlyOn(all.map(({ hostname }) => hostname)),
          // Only to pull etcd's image before it is needed.
          initContainers: [
            {
              name: 'etcd-image',
              image: settings.images.etcd,
              imagePullPolicy: 'IfNotPresent',
              command: ['etcd', '--version'],
            },
          ],
          containers: [container(settings, all, named)],
          volumes: [
            ...volumes,
            ...namedDirectories(named).map(({ name, path }) => ({
              name,
              hostPath: { path, type: 'DirectoryOrCreate' },
            })),
          ],
        },
      },
    },
  };
}

function container(settings: Settings, all: readonly Master[], named: readonly string[]): object {
  const { vip, facts } = settings;
  const own = (name: string, fieldPath: string): object => ({ name, valueFrom: { fieldRef: { fieldPath } } });
  const set = (name: string, value: string): object => ({ name, value });
  const address = usesKeepalived(vip) ? vip.addresses[0] : vip?.endpoint;
  return {
    name: MASTERS_CONTAINER,
    image: scriptImage(settings),
    imagePullPolicy: 'IfNotPresent',
    command: [...HOST_SHELL.command, `${SCRIPTS}/${MASTERS_SCRIPT}`],
    env: [
      HOST_SHELL.path,
      DIRECT,
      own('NODE', 'spec.nodeName'),
      own('HOST_IP', 'status.hostIP'),
      // Not the Service's address, which works only after kube-proxy and the network have started.
      set('ENDPOINT', `https://${address ?? all[0]?.address ?? ''}:6443`),
      set('LABELS', facts.masterLabels.join(' ')),
      set('TAINTS', facts.masterTaints.join(' ')),
      set('CRI_SOCKETS', CRI_SOCKETS),
    ],
    resources: { requests: { cpu: cpuOf('masters'), memory: '30Mi' } },
    // Not allowPrivilegeEscalation: EL7's docker does not start such containers while it labels them for SELinux, as on a host that was not prepared (kubeadm#998).
    securityContext: { ...ROOT, readOnlyRootFilesystem: true },
    volumeMounts: [
      { name: 'script', mountPath: SCRIPTS, readOnly: true },
      { name: 'work', mountPath: WORK },
      { name: 'kubernetes', mountPath: '/etc/kubernetes' },
      { name: 'etcd', mountPath: '/var/lib/etcd' },
      ...namedDirectories(named).map(({ name, path }) => ({ name, mountPath: `/named${path}` })),
      { name: 'sealing', mountPath: SEALING },
      ...HOST_SHELL.mounts,
    ],
  };
}

/** The other directories in which the script writes files that extra flags name (`locate` in write.sh). */
function namedDirectories(
  named: readonly string[],
): readonly { readonly name: string; readonly path: string }[] {
  const outside = named.filter(path => !path.startsWith(`${KUBERNETES}/`));
  const directories = [...new Set(outside.map(path => posix.dirname(path)))].sort();
  return directories.map((path, at) => ({ name: `named-${at}`, path }));
}

const volumes = [
  { name: 'script', configMap: { name: NAME } },
  // It contains keys temporarily, so it is in memory.
  { name: 'work', emptyDir: { medium: 'Memory' } },
  { name: 'kubernetes', hostPath: { path: '/etc/kubernetes', type: 'DirectoryOrCreate' } },
  { name: 'etcd', hostPath: { path: '/var/lib/etcd', type: 'DirectoryOrCreate' } },
  { name: 'sealing', hostPath: { path: SEALING, type: 'DirectoryOrCreate' } },
  ...HOST_SHELL.volumes,
];
