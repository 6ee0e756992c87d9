import type { HttpOutcome } from '../../source/engine/host';
import { ETCD_PODS } from './kubeadm-objects';
import type { Answer, FakeHost } from '../support/fake-host';
import { answer, REFUSED } from '../support/http-answer';
import { MASTERS, type FakeEtcd } from './etcd';
import { copyFields } from './state';

/**
 * What the masters' DaemonSet, the swap Jobs and the kubelets do to etcd's pods, at once, and what the API shows of it:
 * the turns in the masters' Secrets, the Jobs and the pods.
 */
export class FakeEtcdTurns {
  /** By hostname. */
  readonly turns = new Map<string, string>();
  readonly givenTurns: string[] = [];
  /** Masters whose kubelet still lists the init pod after it has stopped. */
  readonly listed = new Set<string>();
  readonly jobs = new Map<string, 'Complete' | 'Failed' | 'active'>();
  /** How many more requests for an existing Job the API fails. */
  silentJobs = 0;
  /** Hosts whose apiserver does not answer. */
  readonly silentApis = new Set<string>();
  /** As the API lists them. */
  nodeList: readonly object[] = MASTERS.map(({ hostname: name }) => ({ metadata: { name }, status: {} }));
  readonly #host: FakeHost;
  readonly #etcd: FakeEtcd;

  constructor(host: FakeHost, etcd: FakeEtcd) {
    this.#host = host;
    this.#etcd = etcd;
    host
      .answer(/^kubectl .* patch secret /, ({ args }) => this.giveTurn(args.join(' ')))
      .accept((path, patch) => void this.giveTurn(`${path} ${JSON.stringify(patch)}`))
      .answer(/^kubectl .* create --validate=false --filename /, ({ args }) => this.#swap(args.at(-1) ?? ''))
      .answer(/^kubectl .* delete job\/kube-el7-install-etcd-swap-/, ({ args }) => {
        const named = (kind: RegExp): readonly string[] =>
          args.filter(arg => kind.test(arg)).map(arg => arg.replace(/^.*-(swap|init)-/, ''));
        for (const name of named(/^job\//)) this.jobs.delete(name);
        for (const name of named(/^pod\/etcd-init-/)) this.listed.delete(name);
        return {};
      })
      .answer(
        /^kubectl .* logs /,
        ({ args }) => `{"msg":"the last words of ${args.join(' ').replace(/^.*logs (\S+) .*$/, '$1')}"}\n`,
      )
      .answer(/^kubectl .* get pod etcd-init-/, ({ args }) => {
        const name = args.find(arg => arg.startsWith('etcd-init-'))?.slice('etcd-init-'.length) ?? '';
        return etcd.pods.get(name) === 'etcd-init' ? 'running' : { code: 1, stderr: 'not found' };
      })
      .answer(/^kubectl .* get node /, ({ args }) =>
        JSON.stringify({ etcd: this.turns.get(args[args.indexOf('node') + 1] ?? '') ?? 'wait' }),
      )
      .respond(/^https:\/\/10\.0\.0\.\d+:6443\//, ({ url }) =>
        this.silentApis.has(etcd.hostAt(new URL(url).hostname)) ? REFUSED : this.#api(new URL(url)),
      );
  }

  take(other: FakeEtcdTurns): void {
    copyFields<FakeEtcdTurns>(this, other, 'turns', 'jobs');
  }

  /** Starts or ends etcd's pod as make-master does. The text has the Secret's name, and the patch. */
  giveTurn(text: string): Answer {
    const [, hostname = '', turn = ''] = /install-master-(\S+).*"etcd-turn":"([^"]*)"/.exec(text) ?? [];
    this.givenTurns.push(turn);
    this.turns.set(hostname, turn);
    if (turn === 'wait' || turn === 'out') this.#etcd.pods.delete(hostname);
    if (/^(start|vote) /.test(turn)) this.#etcd.pods.set(hostname, 'etcd-init');
    this.#etcd.nameStarted();
    return {};
  }

  /** Replaces the init pod as the swap Job does, if the master has the turn for it. */
  #swap(path: string): Answer {
    const hostname = path.replace(/^.*etcd-swap-(.*)\.yaml$/, '$1');
    if (this.turns.get(hostname) !== 'cluster') return { code: 1, stderr: 'the init pod would be put back' };
    if (this.#etcd.leader === hostname)
      this.#etcd.leader = MASTERS.find(one => one.hostname !== hostname)?.hostname ?? '';
    this.#etcd.pods.set(hostname, 'etcd-cluster');
    this.jobs.set(hostname, 'Complete');
    if (hostname === 'master1') {
      this.#host.drop('/etc/kubernetes/manifests/etcd-init.yaml');
      this.#host.put('/etc/kubernetes/manifests/etcd-cluster.yaml', 'kind: Pod\n');
    }
    return {};
  }

  #listPods(node: string): HttpOutcome {
    const pod = this.#etcd.pods.get(node);
    const still = pod === 'etcd-cluster' && this.listed.has(node) ? ['etcd-init'] : [];
    const names = pod === undefined ? [] : [pod, ...still];
    const status = { phase: 'Running' };
    return answer(
      JSON.stringify({ items: names.map(name => ({ metadata: { name: `${name}-${node}` }, status })) }),
    );
  }

  #api({ pathname: path, href }: URL): HttpOutcome {
    const node = ETCD_PODS.exec(href)?.[1];
    if (node !== undefined) return this.#listPods(node);
    if (path === '/healthz') return answer('ok');
    if (path === '/api/v1/nodes') return answer(JSON.stringify({ items: this.nodeList }));
    const secret = /\/secrets\/kube-el7-install-master-(.*)$/.exec(path)?.[1];
    if (secret !== undefined) {
      const turn = this.turns.get(secret);
      const data = turn === undefined ? {} : { 'etcd-turn': Buffer.from(turn).toString('base64') };
      return answer(JSON.stringify({ data }));
    }
    const state = this.jobs.get(/-etcd-swap-(.*)$/.exec(path)?.[1] ?? '');
    if (state === undefined) return answer('', 404);
    if (this.silentJobs > 0) {
      this.silentJobs -= 1;
      return answer('', 500);
    }
    const conditions = state === 'active' ? [] : [{ type: state, status: 'True' }];
    const succeeded = state === 'Complete' ? { succeeded: 1 } : {};
    return answer(JSON.stringify({ status: { conditions, ...succeeded } }));
  }
}
