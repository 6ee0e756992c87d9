import { createHash } from 'node:crypto';
import { setTimeout as delay } from 'node:timers/promises';
import { ApiClient, type ApiAccess } from './api';

/** The label and the taint of these nodes. With the taint, they get only the pods of DaemonSets. */
export const HOLLOW = 'kube-el7-install.lab/hollow';

const NODES = '/api/v1/nodes';
const LEASES = '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases';
/** A kubelet renews its Lease every ten seconds, which two cores cannot serve for hundreds of nodes. */
const RENEW_MS = 20_000;
/** As in a kubelet from 1.17 on (nodeStatusReportFrequency). */
const REPORT_MS = 5 * 60_000;

/** A kubelet lists up to 50 images (nodeStatusMaxImages), which are most of a Node's size. */
const images = Array.from({ length: 50 }, (_, at) => {
  const name = `registry.example.com:5000/team/application-${at}`;
  const digest = createHash('sha256').update(name).digest('hex');
  return { names: [`${name}@sha256:${digest}`, `${name}:1.0.${at}`], sizeBytes: 100_000_000 };
});

const ready = () => [{ type: 'Ready', status: 'True', lastHeartbeatTime: new Date().toISOString() }];
const renewed = () => ({ renewTime: new Date().toISOString().replace('Z', '000Z') });

interface Pods {
  readonly items: readonly {
    readonly metadata: { readonly name: string; readonly namespace: string };
    readonly spec: { readonly nodeName?: string };
  }[];
}

/**
 * A stand-in for many workers, named after kubemark's: Node objects without hosts. They stay Ready, and report their pods as Ready,
 * but run nothing and delete no pod. Their addresses are loopback addresses.
 */
export class HollowNodes {
  private readonly names: string[] = [];
  private readonly loops: Promise<void>[] = [];
  private ended = false;

  constructor(private readonly access: ApiAccess) {}

  /** Registers up to 250 nodes with the versions and the capacity of the node `like`. Throws if the API refuses one. */
  async start(count: number, like: string): Promise<void> {
    const client = new ApiClient(this.access, 60_000);
    const must = async (...asked: Parameters<ApiClient['ask']>): Promise<string> => {
      const answer = await client.ask(...asked);
      if ('error' in answer || answer.status >= 300) throw new Error(JSON.stringify(answer));
      return answer.body;
    };
    this.repeat(5000, one => this.reportPods(one));
    try {
      const { status } = JSON.parse(await must('GET', `${NODES}/${like}`)) as { readonly status: object };
      for (let at = 1; at <= count; at += 1) {
        const name = `hollow-${at}`;
        const addresses = [{ type: 'InternalIP', address: `127.1.0.${at}` }];
        await must('POST', NODES, {
          metadata: { name, labels: { [HOLLOW]: '', 'kubernetes.io/os': 'linux' } },
          spec: { taints: [{ key: HOLLOW, effect: 'NoSchedule' }] },
          status: { ...status, addresses, images, conditions: ready() },
        });
        await must('POST', LEASES, { metadata: { name }, spec: { holderIdentity: name, ...renewed() } });
        this.names.push(name);
        this.repeat(RENEW_MS, async (one, round) => {
          await one.ask('PATCH', `${LEASES}/${name}`, { spec: renewed() });
          if ((round + at) % (REPORT_MS / RENEW_MS) === 0)
            await one.ask('PATCH', `${NODES}/${name}/status`, { status: { conditions: ready() } });
        });
        await delay(RENEW_MS / count);
      }
    } finally {
      client.close();
    }
  }

  /** Stops reporting. The objects stay in the cluster. */
  async stop(): Promise<void> {
    this.ended = true;
    await Promise.all(this.loops);
  }

  /** Each loop has its own connection, as each kubelet does. */
  private repeat(everyMs: number, work: (client: ApiClient, round: number) => Promise<void>): void {
    const client = new ApiClient(this.access, 10_000);
    const loop = async () => {
      for (let round = 0; !this.ended; round += 1) await Promise.all([work(client, round), delay(everyMs)]);
      client.close();
    };
    this.loops.push(loop());
  }

  private async reportPods(client: ApiClient): Promise<void> {
    const answer = await client.ask(
      'GET',
      '/api/v1/pods?fieldSelector=status.phase%3DPending&resourceVersion=0',
    );
    if ('error' in answer || answer.status !== 200) return;
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    for (const { metadata, spec } of (JSON.parse(answer.body) as Pods).items) {
      if (!this.names.includes(spec.nodeName ?? '')) continue;
      await client.ask('PATCH', `/api/v1/namespaces/${metadata.namespace}/pods/${metadata.name}/status`, {
        status,
      });
    }
  }
}
