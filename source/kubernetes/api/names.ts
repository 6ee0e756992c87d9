import { sha256 } from '../../engine/digest';

/** The maximum length of a label value. A Job's name is also a label value of its pods (job-name, pkg/controller/job of Kubernetes), so it has the same limit. */
const LABEL = 63;
/** The maximum length of other object names (a DNS-1123 subdomain). */
const OBJECT = 253;
/** Long enough that two hosts of a cluster never have the same name. */
const HASH = 10;

/** The namespace of the control plane, and of the installer's own objects. */
export const KUBE_SYSTEM = 'kube-system';
export const SYSTEM_NAMESPACE = `/api/v1/namespaces/${KUBE_SYSTEM}`;
export const SYSTEM_PODS = `${SYSTEM_NAMESPACE}/pods`;
export const NODES = '/api/v1/nodes';

/** For a condition: the list with only that node. */
export function nodeListing(hostname: string) {
  return { path: NODES, query: { fieldSelector: `metadata.name=${hostname}` } };
}

/** For a condition: the list of all pods on a node. */
export function podListing(hostname: string) {
  return { path: '/api/v1/pods', query: { fieldSelector: `spec.nodeName=${hostname}` } };
}

/** For a condition: the list of etcd's pods on a master. */
export function etcdPodListing(hostname: string) {
  return { path: SYSTEM_PODS, query: { labelSelector: 'component=etcd', ...podListing(hostname).query } };
}

/** The name of an object that belongs to one host: "kube-el7-install-master-HOST". */
export function objectName(what: string, hostname: string): string {
  return bounded(`kube-el7-install-${what}-${hostname}`, OBJECT);
}

/** The name of a Job that belongs to one host. */
export function jobName(what: string, hostname: string): string {
  return bounded(`kube-el7-install-${what}-${hostname}`, LABEL);
}

/** The value of a label with a host's name. */
export function labelValue(hostname: string): string {
  return bounded(hostname, LABEL);
}

/** The kubelet's name for a static pod of a host (generatePodName in pkg/kubelet/config/common.go). */
export function staticPodName(pod: string, hostname: string): string {
  return `${pod}-${hostname}`;
}

const KINDS: Readonly<Record<string, string>> = {
  configmaps: 'ConfigMap',
  daemonsets: 'DaemonSet',
  deployments: 'Deployment',
  roles: 'Role',
  rolebindings: 'RoleBinding',
};

/** The object at a path of the API, for a sentence: "the ConfigMap kube-proxy". */
export function objectTitle(path: string): string {
  const [name = '', kind = ''] = path.split('/').reverse();
  return `the ${KINDS[kind] ?? kind} ${name}`;
}

/** The name itself if it is short enough; otherwise its beginning and a hash of the whole name: the same in every run, and different for every host. */
function bounded(name: string, longest: number): string {
  if (name.length <= longest) return name;
  const hash = sha256(name).slice(0, HASH);
  // The parts of a name must end with a letter or a digit.
  const start = name.slice(0, longest - HASH - 1).replace(/[^a-z0-9]+$/, '');
  return `${start}-${hash}`;
}
