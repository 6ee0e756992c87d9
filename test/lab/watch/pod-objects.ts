/** The pod from whose network the cluster is probed. */
export const client = 'lab-client';
/** The service that is connected to, and whose name is resolved. */
export const serviceName = 'lab-server';

interface Posted<Body extends object = object> {
  readonly path: string;
  readonly body: Body;
}

interface PodBody extends Readonly<Record<string, unknown>> {
  readonly metadata: { readonly name: string; readonly labels: Readonly<Record<string, string>> };
}

/** A pod that stays where it was put, whatever becomes of its node. */
function pod(name: string, nodeName: string, image: string, args: readonly string[]): Posted<PodBody> {
  return {
    path: '/api/v1/namespaces/default/pods',
    body: {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, labels: { app: args[0] === 'serve' ? serviceName : name } },
      spec: {
        nodeName,
        tolerations: [{ operator: 'Exists' }],
        automountServiceAccountToken: false,
        containers: [{ name: 'probe', image, args }],
      },
    },
  };
}

/** One of the pods of the service. */
export function serverPod(index: number, nodeName: string, image: string): Posted<PodBody> {
  return pod(`${serviceName}-${String(index)}`, nodeName, image, ['serve']);
}

/** The objects for probing from a pod: a service with pods on a master and on the worker, and the client pod. */
export function objects(options: {
  readonly image: string;
  readonly master: string;
  readonly worker: string;
}): readonly Posted[] {
  const { image, master, worker } = options;
  return [
    {
      path: '/api/v1/namespaces/default/services',
      body: {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name: serviceName },
        spec: { selector: { app: serviceName }, ports: [{ port: 80, targetPort: 8080 }] },
      },
    },
    serverPod(1, master, image),
    serverPod(2, worker, image),
    pod(client, worker, image, ['pause']),
  ];
}

/** Throws unless the pod runs. */
export function clientIsThere(found: { readonly status?: { readonly phase?: string } }): void {
  if (found.status?.phase !== 'Running') throw new Error(`${client} is ${found.status?.phase ?? 'new'}`);
}
