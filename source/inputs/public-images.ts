import type { ImageName } from './variables';
import { compareVersions, factsFor } from '../versions/table';

/** The repository of an image's makers. It has changed for some of them, so the tag decides. */
export function publicImage(role: ImageName, tag: string): string {
  switch (role) {
    case 'coredns':
      // From 1.8.0 on, its tags begin with a v, and it has a path of its own (kubeadm GetDNSImage).
      return `registry.k8s.io/${tag.startsWith('v') ? 'coredns/' : ''}coredns:${tag}`;
    case 'flannel':
    case 'flannel-cni-plugin':
      return `${flannelHome(role, tag.replace(/^v/, '').replace(/-.*$/, ''))}${role}:${tag}`;
    case 'tiller':
      return `ghcr.io/helm/tiller:${tag}`;
    case 'keepalived':
      return `docker.io/osixia/keepalived:${tag}`;
    default:
      // Up to 1.11, the names of Kubernetes' images end in the architecture.
      return `registry.k8s.io/${role}${factsFor(tag.slice(1))?.oldKubeadm ? '-amd64' : ''}:${tag}`;
  }
}

/** The prefixes of flannel's images, each with its first release, newest first (flannel-io/flannel, Documentation/kube-flannel.yml at each tag). */
const FLANNEL_HOMES = {
  flannel: [
    ['0.26.4', 'ghcr.io/flannel-io/'],
    ['0.21.0', 'docker.io/flannel/'],
    ['0.16.0', 'docker.io/rancher/mirrored-flannelcni-'],
    ['0.0.0', 'quay.io/coreos/'],
  ],
  'flannel-cni-plugin': [
    ['1.6.2', 'ghcr.io/flannel-io/'],
    ['1.1.2', 'docker.io/flannel/'],
    ['0.0.0', 'docker.io/rancher/mirrored-flannelcni-'],
  ],
} as const;

function flannelHome(role: keyof typeof FLANNEL_HOMES, version: string): string {
  const homes = FLANNEL_HOMES[role];
  return homes.find(([first]) => compareVersions(version, first) >= 0)?.[1] ?? 'docker.io/flannel/';
}

/** Kubernetes' own registry, and its mirrors, do not have these. */
export const OTHER_MAKERS: readonly ImageName[] = ['flannel', 'flannel-cni-plugin', 'tiller', 'keepalived'];

/** Where an image is if the variables do not name it; `name` has its tag. Kubernetes' own registry does not have all of them. */
export function imageBelow(registry: string, role: ImageName, name: string): string {
  return registry === 'registry.k8s.io'
    ? publicImage(role, name.slice(name.indexOf(':') + 1))
    : `${registry}/${name}`;
}
