import type { HostReader } from '../../engine/host';
import { UNIT_FOLDERS } from '../../hosts/paths';
import { DOCKER_ROOT } from '../../runtime';

/** Another tool that creates clusters, which this installer cannot remove. */
export interface OtherTool {
  readonly name: string;
  /** The evidence for it. */
  readonly found: string;
  /** Whether the host has, or may have, the cluster's data. */
  readonly server: boolean;
  /** How to remove it, according to its documentation. */
  readonly remove: string;
}

interface Mark {
  readonly name: string;
  readonly remove: string;
  /** Paths that exist only on hosts with the cluster's data. */
  readonly server: readonly string[];
  readonly agent?: readonly string[];
}

/** The paths that each tool creates on a host; an empty directory does not count. */
const MARKS: readonly Mark[] = [
  {
    // k3s-io/k3s install.sh and pkg/daemons/config: data below server/db, units k3s and k3s-agent.
    name: 'k3s',
    server: [
      '/var/lib/rancher/k3s/server/db',
      '/etc/systemd/system/k3s.service',
      // With another data directory and unit name.
      '/etc/rancher/k3s/k3s.yaml',
    ],
    agent: [
      '/var/lib/rancher/k3s/agent',
      '/etc/systemd/system/k3s-agent.service',
      '/etc/rancher/k3s/config.yaml',
    ],
    remove:
      'Save its data (k3s etcd-snapshot save, or server/db of SQLite), then run k3s-uninstall.sh, on an agent k3s-agent-uninstall.sh.',
  },
  {
    // rancher/rke2 bundle/bin/rke2-uninstall.sh. Its RPMs have either unit, and its archive has both, elsewhere.
    name: 'RKE2',
    server: [
      '/var/lib/rancher/rke2/server/db',
      '/etc/rancher/rke2/rke2.yaml',
      '/usr/lib/systemd/system/rke2-server.service',
    ],
    agent: [
      '/var/lib/rancher/rke2/agent',
      '/etc/rancher/rke2/config.yaml',
      '/usr/lib/systemd/system/rke2-agent.service',
    ],
    remove: 'Save its data (rke2 etcd-snapshot save), then run rke2-uninstall.sh.',
  },
  {
    // rancher/rke pki/constants.go: its certificates; services/etcd.go: etcd is a container of docker, its data in /var/lib/etcd.
    name: 'RKE',
    server: ['/etc/kubernetes/ssl/kube-etcd-ca.pem', '/opt/rke/etcd-snapshots'],
    agent: ['/etc/kubernetes/ssl/kube-ca.pem', '/opt/rke'],
    remove:
      'Save its data (rke etcd snapshot-save), then remove the host from cluster.yml and run rke up, or rke remove for the whole cluster.',
  },
  {
    // k0sproject/k0s pkg/constant: /var/lib/k0s, etcd's data in etcd, SQLite's in db.
    name: 'k0s',
    server: ['/var/lib/k0s/etcd', '/var/lib/k0s/db', '/etc/systemd/system/k0scontroller.service'],
    agent: ['/var/lib/k0s/kubelet', '/etc/systemd/system/k0sworker.service'],
    remove: 'Save its data (k0s backup), then run k0s stop and k0s reset.',
  },
  {
    // openshift/openshift-ansible (release-3.11): static pods are in /etc/origin/node/pods.
    name: 'OpenShift 3',
    server: ['/etc/origin/master'],
    agent: ['/etc/origin/node'],
    remove:
      'Save its data, then run its uninstallation (playbooks/adhoc/uninstall.yml of openshift-ansible).',
  },
  {
    // openshift/cluster-etcd-operator: pods below static-pod-resources; machine-config-operator: /etc/machine-config-daemon.
    name: 'OpenShift 4',
    server: ['/etc/kubernetes/static-pod-resources'],
    agent: ['/etc/machine-config-daemon'],
    remove: 'Remove the host from that cluster as described in its documentation.',
  },
  {
    // kubernetes-sigs/kubespray roles/etcd/templates/etcd.env.j2, and KubeKey after it: etcd is a unit of systemd with this environment.
    name: 'Kubespray or KubeKey',
    server: ['/etc/etcd.env'],
    remove:
      'Save its data, then run remove-node.yml of Kubespray, or kk delete node of KubeKey; for the whole cluster reset.yml, or kk delete cluster.',
  },
  {
    // Programs as units of systemd: kubeasz, "Kubernetes the hard way", and EL7's own packages (kubernetes-master, kubernetes-node).
    name: 'a tool that runs Kubernetes under systemd',
    server: UNIT_FOLDERS.map(folder => `${folder}/kube-apiserver.service`),
    agent: UNIT_FOLDERS.map(folder => `${folder}/kube-proxy.service`),
    remove:
      'Save its data, then remove it as its documentation describes: its units, its etcd and /etc/kubernetes.',
  },
  {
    // Docker's Universal Control Plane before: its components are containers with these volumes.
    name: 'Mirantis Kubernetes Engine',
    server: [`${DOCKER_ROOT}/volumes/ucp-kv`],
    agent: [`${DOCKER_ROOT}/volumes/ucp-node-certs`],
    remove:
      'Save its data (the command backup of its image mirantis/ucp), then remove the host from its swarm (docker node demote, docker swarm leave), or the whole cluster (uninstall-ucp).',
  },
  {
    // Its static pods are in /etc/cfc/pods, its etcd in /var/lib/etcd.
    name: 'IBM Cloud Private',
    server: ['/etc/cfc/pods'],
    agent: ['/etc/cfc'],
    remove: 'Save its etcd, then remove the host with its installer (ibmcom/icp-inception), or uninstall it.',
  },
  {
    // gravitational/gravity: Kubernetes runs in a container of its own (planet), on RHEL 7 also for products such as Anypoint.
    name: 'Gravity',
    server: ['/var/lib/gravity/planet/etcd'],
    agent: ['/var/lib/gravity'],
    remove:
      'Save its data (gravity backup), then run gravity leave; for the whole cluster, gravity system uninstall.',
  },
  {
    // platform9/nodelet pkg/utils/constants: programs of its own, and etcd in a container.
    name: 'Platform9',
    server: ['/var/opt/pf9/kube/etcd/data'],
    agent: ['/etc/pf9/kube.d', '/etc/pf9/kube.env'],
    remove: 'Save its etcd, then run pf9ctl detach-node and pf9ctl decommission-node.',
  },
  {
    name: 'MicroK8s',
    server: ['/var/snap/microk8s'],
    remove: 'Save its data (microk8s dbctl backup), then run microk8s leave and snap remove microk8s.',
  },
  {
    // kubernetes/minikube pkg/minikube/vmpath: its driver "none" works on the host itself.
    name: 'minikube',
    server: ['/var/lib/minikube'],
    remove: 'Run minikube delete.',
  },
];

/** The first tool with evidence on this host. It only checks a few paths, and starts no program. */
export async function readOtherTool(host: HostReader): Promise<OtherTool | undefined> {
  const found = await Promise.all(
    MARKS.map(async ({ name, remove, server, agent = [] }) => {
      const [ofServer, ofAgent] = await Promise.all([firstOf(host, server), firstOf(host, agent)]);
      const mark = ofServer ?? ofAgent;
      return mark === undefined ? [] : [{ name, remove, found: mark, server: ofServer !== undefined }];
    }),
  );
  return found.flat()[0];
}

/** A directory counts only if it is not empty. */
async function firstOf(host: HostReader, paths: readonly string[]): Promise<string | undefined> {
  for (const path of paths) {
    const stat = await host.stat(path);
    if (stat === undefined) continue;
    if (stat.kind !== 'directory' || ((await host.list(path)) ?? []).length > 0) return path;
  }
  return undefined;
}
