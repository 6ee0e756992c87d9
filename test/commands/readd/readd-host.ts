import type { Command, HttpOutcome } from '../../../source/engine/host';
import { keyOf } from '../../../source/kubernetes/masters/files';
import { mastersObjects } from '../../../source/kubernetes/masters/objects';
import { pathOf, type KubeObject } from '../../../source/kubernetes/api/objects';
import { fromYaml } from '../../../source/formats/yaml';
import { sha256 } from '../../../source/engine/digest';
import { KEEPALIVED_CONFIGURATION } from '../../../source/hosts/paths';
import type { Master } from '../../../source/inputs/master';
import type { Answer } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { EtcdHost, MASTERS } from '../install/etcd-host';
import { node } from '../install/masters-host';
import type { Installed } from './installed';

const API = '/api/v1/namespaces/kube-system';
const CONFIGMAP = `${API}/configmaps/kubeadm-config`;
export const LEASE = '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-el7-install-renewal';

/** A fake of one of three masters with a healthy etcd. The cluster stores what it gets, and masters apply it at once. */
export class ReaddHost extends EtcdHost {
  readonly secrets = new Map<string, Map<string, string>>();
  /** By hostname: the address of its node. */
  readonly nodes = new Map<string, string>(MASTERS.map(one => [one.hostname, one.address]));
  /** Masters whose disk was emptied. */
  readonly emptied = new Set<string>();
  /** By hostname: files that an operator has edited, which make-master leaves unchanged. */
  readonly edited = new Map<string, readonly string[]>();
  readonly objects = new Map<string, object>();
  /** Files that make-master does not recognize as its own, and leaves unchanged. */
  readonly #strange = new Set<string>();
  /** Snapshots that a second master has. */
  readonly copies = new Set<string>();
  /** By hostname: the template that keepalived runs with, once it has reloaded one. */
  readonly reloaded = new Map<string, string>();

  constructor(
    readonly installed: Installed,
    readonly here: Master = MASTERS[0],
  ) {
    super();
    this.drop('/etc/kubernetes/manifests/etcd-init.yaml');
    this.put('/etc/kubernetes/manifests/etcd-cluster.yaml', 'kind: Pod\n');
    this.members = MASTERS.map(({ hostname, address }, at) => ({
      ...{ id: String(161 + at), url: `https://${address}:2380`, name: hostname, learner: false },
    }));
    for (const { hostname } of MASTERS) {
      this.turns.set(hostname, 'cluster');
      this.pods.set(hostname, 'etcd-cluster');
      this.secrets.set(hostname, new Map(installed.secrets.get(hostname)));
    }
    this.leader = here.hostname;
    for (const object of mastersObjects(installed.settings, MASTERS[0]))
      this.objects.set(pathOf(object), object);
    this.objects.set(CONFIGMAP, {
      data: {
        ClusterConfiguration: 'endpoints:\n- https://10.0.0.3:2379\n',
        ClusterStatus: 'apiEndpoints: {}\n',
      },
    });
    this.#write(here.hostname);
    this.#script();
  }

  override copy(): ReaddHost {
    return this.duplicate(new ReaddHost(this.installed, this.here));
  }

  /** Gives a new host the state of this one. */
  duplicate<Kind extends ReaddHost>(blank: Kind): Kind {
    const copy = blank.take(this);
    copy.secrets.clear();
    copy.nodes.clear();
    for (const [name, data] of this.secrets) copy.secrets.set(name, new Map(data));
    for (const [name, address] of this.nodes) copy.nodes.set(name, address);
    for (const name of this.emptied) copy.emptied.add(name);
    for (const [path, object] of this.objects) copy.objects.set(path, object);
    for (const name of this.copies) copy.copies.add(name);
    for (const [name, text] of this.reloaded) copy.reloaded.set(name, text);
    for (const path of this.#strange) copy.#strange.add(path);
    return copy;
  }

  /** Another host of that name has joined, at another address; the old one stays away. */
  replace(hostname: string, address: string): this {
    this.nodes.set(hostname, address);
    this.addresses.set(hostname, address);
    this.pods.delete(hostname);
    return this;
  }

  /** The host has the same name and address, and nothing on its disk. */
  empty(hostname: string): this {
    this.emptied.add(hostname);
    this.broken.add(hostname);
    return this;
  }

  /** Simulates a restore from before the cluster stored a file for its masters. Their disks are unchanged. */
  neverKept(path: string): this {
    this.#strange.add(path);
    for (const secret of this.secrets.values()) {
      secret.delete(keyOf(path));
      const lines = (secret.get('files') ?? '').split('\n').filter(line => !line.endsWith(` ${path}`));
      secret.set('files', lines.join('\n'));
    }
    return this;
  }

  /** The content of one file that the cluster stores for a master. */
  kept(hostname: string, path: string): string {
    return this.secrets.get(hostname)?.get(keyOf(path)) ?? '';
  }

  #script(): void {
    this.answer('hostname', `${this.here.hostname}\n`)
      // No master is known to hold the VIP.
      .answer(/^ip -4 (?:-o addr|neigh) show$/, '')
      .answer(/^kubectl .* (create|replace) --filename -$/, ({ args, input }) =>
        this.#lease(args, String(input)),
      )
      .answer(/^kubectl .* delete lease\//, () => (this.objects.delete(LEASE), {}))
      .answer(/^kubectl .* exec .* keepalived-/, ({ args }) => this.#keepalived(args))
      .accept((path, patch) => this.#store(path, patch))
      .answer(/^kubectl .* patch configmap /, command => this.#patchConfigMap(command))
      .answer(/^kubectl .* (apply|--save-config) --filename \S+\/masters-daemon\.yaml$/, ({ args }) => {
        for (const object of fromYaml(this.text(args.at(-1) ?? '') ?? '') ?? [])
          this.objects.set(pathOf(object as KubeObject), object as object);
        return {};
      })
      .answer(
        ({ args }) => args[1]?.includes('Saves snapshots of etcd') === true,
        ({ args }) => this.#keepCopy(args),
      )
      .respond(/^https:\/\/10\.0\.0\.\d+:6443\/healthz$/, answer('ok'))
      .respond(
        ({ url }) =>
          url.startsWith(`https://${this.here.address}:6443/ap`) && !/\/jobs\/|component%3Detcd/.test(url),
        ({ url }) => this.#object(new URL(url).pathname),
      )
      .respond(/:(?:22|10250)\//, { error: 'connect ETIMEDOUT' })
      .respond(/maintenance\/alarm$/, answer({}));
  }

  #keepalived(args: readonly string[]): Answer {
    const name = /keepalived-(\S+)/.exec(args.join(' '))?.[1] ?? '';
    const stored = this.kept(name, KEEPALIVED_CONFIGURATION);
    if (args.at(-1) === 'reload') this.reloaded.set(name, stored);
    const began = this.installed.secrets.get(name)?.get(keyOf(KEEPALIVED_CONFIGURATION));
    // A new host starts keepalived with what is stored for it.
    const isNew = began?.includes(`unicast_src_ip ${this.nodes.get(name) ?? ''}\n`) !== true;
    return isNew || (this.reloaded.get(name) ?? began) === stored ? {} : { code: 1 };
  }

  /** Like the apiserver, refuses the second of two conflicting writes. */
  #lease(args: readonly string[], text: string): Answer {
    if (args.includes('create') === this.objects.has(LEASE))
      return { code: 1, stderr: 'Error from server (AlreadyExists or Conflict)' };
    const lease = JSON.parse(text) as { readonly metadata: object };
    this.objects.set(LEASE, { ...lease, metadata: { ...lease.metadata, resourceVersion: '2' } });
    return {};
  }

  /** A master with an unexpected address only reports that. */
  override patch(text: string): Answer {
    const name = /kube-el7-install-master-(\S+)/.exec(text)?.[1] ?? '';
    const pod = this.pods.get(name);
    const refused = this.secrets.get(name)?.get('address') !== this.nodes.get(name);
    if (!refused && text.includes('"start ')) {
      this.emptied.delete(name);
      this.broken.delete(name);
    }
    const done = super.patch(text);
    if (refused && pod === undefined) this.pods.delete(name);
    return done;
  }

  #store(path: string, patch: object): HttpOutcome | undefined {
    if ('stringData' in patch) return void this.patch(`${path} ${JSON.stringify(patch)}`);
    const { data } = patch as { readonly data: Readonly<Record<string, string>> };
    const name = /secrets\/kube-el7-install-master-(.*)$/.exec(path)?.[1] ?? '';
    const secret = this.secrets.get(name) ?? new Map<string, string>();
    this.secrets.set(name, secret);
    for (const [key, value] of Object.entries(data)) secret.set(key, Buffer.from(value, 'base64').toString());
    if (name === this.here.hostname) this.#write(name, Object.keys(data));
    return undefined;
  }

  /** Like make-master, leaves files unchanged that were edited on the host. */
  #write(hostname: string, keys?: readonly string[]): void {
    const due = this.#files(hostname).filter(
      ({ key, path }) => !this.#strange.has(path) && keys?.includes(key) !== false,
    );
    for (const { key, mode, path } of due)
      this.put(path, this.secrets.get(hostname)?.get(key) ?? '', parseInt(mode, 8));
  }

  #files(hostname: string): readonly { readonly sum: string; key: string; mode: string; path: string }[] {
    const text = this.secrets.get(hostname)?.get('files') ?? '';
    return text
      .split('\n')
      .filter(line => line !== '')
      .map(line => {
        const [sum = '', mode = '', key = '', path = ''] = line.split(' ');
        return { sum, mode, key, path };
      });
  }

  #patchConfigMap({ args }: Command): Answer {
    const body = JSON.parse(args.at(-1) ?? '') as { readonly data?: object };
    const { data, ...rest } = (this.objects.get(CONFIGMAP) ?? {}) as { readonly data?: object };
    this.objects.set(CONFIGMAP, { ...rest, data: { ...data, ...body.data } });
    return {};
  }

  #keepCopy(args: readonly string[]): Answer {
    const [what, hostname = '', path = ''] = args.slice(-3);
    if (what === 'fits') return {};
    if (what === 'copy') this.copies.add(`${hostname} ${path}`);
    return this.copies.has(`${hostname} ${path}`)
      ? {}
      : { code: 1, stderr: 'it differs from the snapshot here' };
  }

  #object(path: string): HttpOutcome {
    const secret = this.secrets.get(/\/secrets\/kube-el7-install-master-(.*)$/.exec(path)?.[1] ?? '');
    if (secret !== undefined) {
      const turn = this.turns.get(path.replace(/^.*-/, '')) ?? '';
      const data = [...secret, ['etcd-turn', turn] as const].map(([key, value]) => [
        key,
        Buffer.from(value).toString('base64'),
      ]);
      return answer({ data: Object.fromEntries(data) as object });
    }
    if (path === '/api/v1/nodes')
      return answer({ items: [...this.nodes.keys()].map(name => this.#node(name)) });
    const name = /^\/api\/v1\/nodes\/(.*)$/.exec(path)?.[1] ?? '';
    if (this.nodes.has(name)) return answer(this.#node(name));
    const [, pod = '', hostname = ''] = /\/pods\/(.*)-(master\d)$/.exec(path) ?? [];
    if (pod !== '') {
      const manifest = this.kept(hostname, `/etc/kubernetes/manifests/${pod}.yaml`);
      const words = manifest.split('\n').map(line => line.replace(/^\s*(?:- )?/, ''));
      return answer(`${JSON.stringify(words)}"type":"Ready","status":"True"`);
    }
    const object = this.objects.get(path);
    return object === undefined ? answer('', 404) : answer(object);
  }

  #node(name: string): object {
    const address = this.nodes.get(name) ?? '';
    const refused = this.secrets.get(name)?.get('address') !== address;
    const turn = this.turns.get(name) ?? 'wait';
    const lost = this.emptied.has(name) && turn === 'cluster';
    const annotation = {
      digest: sha256(this.secrets.get(name)?.get('files') ?? ''),
      ...{ complete: !refused, missing: [], changed: this.edited.get(name) ?? [] },
      etcd: refused ? 'refused: another address' : lost ? "refused: etcd's data is gone" : turn,
      ...(refused ? { refused: 'this node has another address' } : {}),
    };
    const labels = Object.fromEntries(this.installed.settings.facts.masterLabels.map(one => [one, '']));
    const annotations = { 'kube-el7-install/master': JSON.stringify(annotation) };
    return node(name, address, { labels, annotations });
  }
}
