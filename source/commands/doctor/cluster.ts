import { apiAccess, etcdRequest } from '../../cluster/access';
import type { ClusterRecord } from '../../cluster/record/record';
import {
  okBody,
  type HostReader,
  type Command,
  type CommandResult,
  type FileStat,
  type HttpOutcome,
  type HttpRequest,
} from '../../engine/host';
import { systemClock } from '../../engine/watch';
import { askApi, items, type ApiAnswer, type Node, type Pod } from '../../kubernetes/api/api';
import { NODES } from '../../kubernetes/api/names';

/** The data that several examinations need. It is requested once, and awaited only by those that use it. */
export interface Cluster {
  readonly now: Date;
  readonly record: ClusterRecord;
  /** Undefined if the apiserver on this host does not answer. */
  readonly nodes: Promise<readonly Node[] | undefined>;
  readonly pods: Promise<readonly Pod[] | undefined>;
  /** Why the apiserver does not answer. */
  readonly silence: Promise<string | undefined>;
  /** The /metrics page of each etcd member that answers, by hostname. */
  readonly metrics: Promise<ReadonlyMap<string, string>>;
}

export function askCluster(host: HostReader, record: ClusterRecord, now: Date): Cluster {
  const access = apiAccess(record.here);
  const nodes = askApi(host, access, NODES);
  const namespaces = new Set(['kube-system', record.settings.facts.flannel.namespace]);
  const pods = Promise.all(
    [...namespaces].map(async name => items(await askApi(host, access, `/api/v1/namespaces/${name}/pods`))),
  );
  return {
    now,
    record,
    nodes: nodes.then(answer => items(answer) as readonly Node[] | undefined),
    pods: pods.then(lists => (lists.includes(undefined) ? undefined : (lists.flat() as readonly Pod[]))),
    // The list of a large cluster may take too long, although the apiserver answers.
    silence: askApi(host, access, `/api/v1/nodes/${record.here.hostname}`).then(silenceOf),
    metrics: etcdMetrics(host, record),
  };
}

function silenceOf(answer: ApiAnswer): string | undefined {
  return answer.kind === 'silent' ? answer.reason : undefined;
}

/** The current /metrics page of each member that answers, by hostname. */
export async function etcdMetrics(
  host: HostReader,
  { masters }: ClusterRecord,
): Promise<ReadonlyMap<string, string>> {
  const answers = await Promise.all(
    masters.map(async ({ hostname, address }) => {
      const body = okBody(await host.request(etcdRequest(address, '/metrics')));
      return body === undefined ? [] : [[hostname, body] as const];
    }),
  );
  return new Map(answers.flat());
}

/** The error of a request that the overall time limit cut short. It says nothing about the server. */
export const LATE = 'no answer in time';

/** A host that is up answers within milliseconds. */
const REQUEST_MS = 3000;
/** The timeout for slow requests in the retry, such as to a registry that must fetch an image first. */
export const PATIENT_MS = 8000;
/** Extra time for a program, which can take this long to start on a busy host. */
const START_MS = 2000;

/**
 * Limits the time of each request and program, and of all of them together, so that a check ends even if hosts are down.
 * Runs each program once, for everyone who asks: `docker info` takes seconds on a busy host.
 */
export class TimeLimitedHost implements HostReader {
  readonly name: string;
  readonly #until: number;
  readonly #asked = new Map<string, Promise<CommandResult>>();

  constructor(
    readonly host: HostReader,
    limitMs: number,
    /** The upper limit for a request that asks for a longer timeout. */
    private readonly mostMs = REQUEST_MS,
  ) {
    this.name = host.name;
    this.#until = systemClock.elapsed() + limitMs;
  }

  /** The time that is left for all of them. */
  get leftMs(): number {
    return this.#until - systemClock.elapsed();
  }

  read(path: string): Promise<Buffer | undefined> {
    return this.host.read(path);
  }

  stat(path: string): Promise<FileStat | undefined> {
    return this.host.stat(path);
  }

  list(path: string): Promise<readonly string[] | undefined> {
    return this.host.list(path);
  }

  query(command: Command, { timeoutMs = Infinity } = {}): Promise<CommandResult> {
    const most = this.mostMs + START_MS;
    const key = JSON.stringify(command);
    const asked =
      this.#asked.get(key) ?? this.host.query(command, { timeoutMs: this.#limit(timeoutMs, most) });
    this.#asked.set(key, asked);
    return asked;
  }

  async request(request: HttpRequest): Promise<HttpOutcome> {
    const wanted = Math.min(request.timeoutMs ?? REQUEST_MS, this.mostMs);
    const timeoutMs = this.#limit(wanted, this.mostMs);
    const outcome = await this.host.request({ ...request, timeoutMs });
    const isLate = timeoutMs < wanted && 'error' in outcome && outcome.error.includes('no answer within');
    return isLate ? { error: LATE } : outcome;
  }

  #limit(wanted: number, most: number): number {
    return Math.max(1, Math.min(wanted, most, this.#until - systemClock.elapsed()));
  }
}
