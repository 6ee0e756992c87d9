import { isObject, list, object, text } from '../../engine/json';
import { fromYaml } from '../../formats/yaml';

const PROGRAMS = {
  apiServer: 'kube-apiserver',
  controllerManager: 'kube-controller-manager',
  scheduler: 'kube-scheduler',
} as const;

type ByProgram = ReadonlyMap<(typeof PROGRAMS)[keyof typeof PROGRAMS], readonly string[]>;

/** The flags that kubeadm's ClusterConfiguration adds to each program of the control plane, as "--name=value". */
export function configuredFlags(configuration: string): ByProgram {
  return extra(configuration, 'Args', flagsOf);
}

/** The paths in each program's container at which it adds volumes. */
export function configuredMounts(configuration: string): ByProgram {
  return extra(configuration, 'Volumes', volumes => list(volumes).map(one => text(object(one)['mountPath'])));
}

function extra(configuration: string, kind: string, read: (value: unknown) => readonly string[]): ByProgram {
  const document = object(fromYaml(configuration)?.[0]);
  return new Map(
    Object.entries(PROGRAMS).map(([part, program]) => [
      program,
      // The second form is that before kubeadm.k8s.io/v1beta1.
      read(object(document[part])[`extra${kind}`] ?? document[`${part}Extra${kind}`]),
    ]),
  );
}

/** A map, or from kubeadm.k8s.io/v1beta4 on a list. */
function flagsOf(document: unknown): readonly string[] {
  const pairs = Array.isArray(document)
    ? document.filter(isObject).map(one => [text(one['name']), one['value']] as const)
    : Object.entries(object(document));
  return pairs.map(([name, value]) => `--${name}=${String(value)}`);
}
