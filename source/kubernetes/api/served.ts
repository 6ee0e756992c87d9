import type { VersionFacts } from '../../versions/facts';
import type { KubeObject } from './objects';

/** An API path or an apiVersion, with the version of its group that this Kubernetes serves. */
export function served({ betaApis }: VersionFacts, text: string): string {
  return Object.entries(betaApis).reduce(
    (now, [stable, beta]) => (now === stable ? beta : now.replace(`/${stable}/`, `/${beta}/`)),
    text,
  );
}

/** An object in the version that this Kubernetes serves. */
export function asServed(facts: VersionFacts, object: KubeObject): KubeObject {
  const apiVersion = served(facts, object.apiVersion);
  if (apiVersion === object.apiVersion || object.kind !== 'DaemonSet') return { ...object, apiVersion };
  // The default of apps/v1. In extensions/v1beta1, a changed DaemonSet would keep its pods (OnDelete).
  const updateStrategy = { type: 'RollingUpdate' };
  return { ...object, apiVersion, spec: { updateStrategy, ...(object['spec'] as object) } };
}

/** The field that gives a pod the highest priority. Before 1.10, the kubelet refuses a static pod that has it. */
export function nodeCritical({ priorities }: Pick<VersionFacts, 'priorities'>): object {
  return priorities ? { priorityClassName: 'system-node-critical' } : {};
}
