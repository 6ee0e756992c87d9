import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';

const NODES = ['master1', 'worker1', 'worker2'];
const HASH = 'controller-revision-hash';
const ready = (is: boolean) => ({ conditions: [{ type: 'Ready', status: is ? 'True' : 'False' }] });

/** A cluster whose kube-proxy and flannel have a new template. Their pods are replaced only if they are deleted. */
export class StalledHost extends FakeHost {
  away: readonly string[] = ['worker2'];
  strategy = 'RollingUpdate';
  status: object = {};
  replacement: 'ready' | 'not ready' | 'missing' = 'ready';
  /** The nodes whose pods are not ready, whatever their image. */
  broken: readonly string[] = [];
  /** The nodes whose pods have the template of the latest revision, under an earlier generation. */
  reverted: readonly string[] = [];
  readonly deleted: string[] = [];

  constructor(flannel = 'kube-system') {
    super();
    const daemons = [
      ['kube-system', 'kube-proxy'],
      [flannel, 'kube-flannel-ds'],
    ] as const;
    this.respond(/./, ({ url }) => {
      const { pathname, searchParams } = new URL(url);
      const [, selected] = searchParams.get('fieldSelector')?.split('=') ?? [];
      const [, namespace, kind, name = selected] =
        /namespaces\/([^/]+)\/(\w+)(?:\/(.+))?/.exec(pathname) ?? [];
      const there = daemons.filter(([one]) => one === namespace);
      if (pathname.endsWith('/nodes'))
        return answer({
          items: NODES.map(one => ({ metadata: { name: one }, status: ready(!this.away.includes(one)) })),
        });
      if (kind === 'pods') {
        const pods = there.flatMap(([where, one]) => this.pods(where, one));
        return answer({ items: pods.filter(({ spec }) => spec.nodeName === (selected ?? spec.nodeName)) });
      }
      if (kind === 'controllerrevisions') {
        const revisions = (owner: string, hashes: readonly string[]) =>
          hashes.map((hash, at) => ({
            metadata: { labels: { [HASH]: hash }, ownerReferences: [{ kind: 'DaemonSet', name: owner }] },
            revision: at + 1,
          }));
        const own = there.flatMap(([, one]) => revisions(one, ['old', 'new']));
        return answer({ items: [...own, ...revisions('other', ['a', 'b', 'old'])] });
      }
      const daemon = there.find(([, one]) => kind === 'daemonsets' && one === name);
      if (daemon === undefined) return { ...answer({}), status: 404 };
      const found = this.daemonSet(daemon[0], daemon[1]);
      return answer(selected === undefined ? found : { items: [found] });
    }).answer(/^kubectl .* delete pod\//, ({ args }) => {
      const [pod = '', , namespace = ''] = args.slice(args.indexOf('delete') + 1);
      this.deleted.push(pod.replace('pod', namespace));
      return {};
    });
  }

  private pods(namespace: string, name: string) {
    return NODES.flatMap(nodeName => {
      const isNew = this.deleted.includes(`${namespace}/${name}-${nodeName}`);
      if (isNew && this.replacement === 'missing') return [];
      const metadata = {
        name: `${name}-${nodeName}${isNew ? '-new' : ''}`,
        generateName: `${name}-`,
        labels: {
          'pod-template-generation': isNew ? '2' : '1',
          [HASH]: isNew || this.reverted.includes(nodeName) ? 'new' : 'old',
        },
      };
      const isReady = isNew ? this.replacement === 'ready' : !this.away.includes(nodeName);
      return [{ metadata, spec: { nodeName }, status: ready(isReady && !this.broken.includes(nodeName)) }];
    });
  }

  private daemonSet(namespace: string, name: string): object {
    const running = this.pods(namespace, name).filter(
      ({ status }) => status.conditions[0]?.status === 'True',
    );
    return {
      metadata: { name, generation: 5, annotations: { 'deprecated.daemonset.template.generation': '2' } },
      spec: { updateStrategy: { type: this.strategy } },
      status: {
        observedGeneration: 5,
        desiredNumberScheduled: 3,
        numberReady: running.length,
        ...this.status,
      },
    };
  }
}
