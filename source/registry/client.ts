import type { HostReader } from '../engine/host';
import { type ImageReference, DOCKER_IO, registryName } from '../inputs/images';
import type { Registry } from '../inputs/settings';
import { isInsecure, type Mirror, type Puller, proxyFor } from '../runtime/puller';
import type { Runtime } from '../runtime/runtime';
import { Endpoint, type EndpointOptions, type OfferedImage } from './endpoint';
import { Refusal, refusal, type PullProblem, WANTS_LOGIN } from './refusal';
import type { TransportOptions } from './transport';

/** Docker Hub's API has another host name than its images. */
const HUB = 'https://registry-1.docker.io';

const ONLY_MIRRORS = "Make the image available there, or correct the registry's hosts.toml.";

/** An image, and where it is. */
export interface LocatedImage extends OfferedImage {
  readonly endpoint: Endpoint;
}

interface ClientOptions {
  /** The message if a login is required but not set. */
  readonly wantsLogin?: string;
  /** Set if images are copied: whether they are pushed to it, too. */
  readonly pushes?: boolean;
  /** The runtime whose way of pulling the client follows. */
  readonly runtime: { readonly images: Pick<Runtime['images'], 'abilities' | 'certificates' | 'mirrors'> };
  /** Where a copy differs from that runtime. */
  readonly transport?: Pick<TransportOptions, 'proxyTo' | 'proxyAdvice' | 'retries'>;
  /** Set for the client of one of the registry's mirrors. */
  readonly mirror?: Mirror;
}

/** A client for one registry, through all addresses that docker would try. Tokens are kept only in memory. */
export class RegistryClient {
  readonly #site: Registry | undefined;
  #endpoints: Promise<readonly Endpoint[]> | undefined;
  #mirrors: Promise<{ readonly clients: readonly RegistryClient[]; readonly only: boolean }> | undefined;
  #first: Promise<LocatedImage | PullProblem> | undefined;

  constructor(
    private readonly host: HostReader,
    readonly registry: string,
    site: Registry,
    private readonly puller: Puller,
    private readonly options: ClientOptions,
  ) {
    this.#site = registryName(site) === registry ? site : undefined;
  }

  /** The image at the address that the runtime would pull it from, or why it could not. containerd continues after any failure of a mirror. */
  async find(image: ImageReference): Promise<LocatedImage | PullProblem> {
    const { clients, only } = await (this.#mirrors ??= this.#mirrorClients());
    const failed: (PullProblem & { readonly at: string })[] = [];
    for (const client of clients) {
      const found = await client.#find(image);
      if (!('whole' in found)) return found;
      failed.push({ ...found, at: client.options.mirror?.root.host ?? '' });
    }
    const reasons = failed.map(({ at, message }) => `${at}: ${message}`).join('; ');
    if (only) {
      const reason = `containerd asks only its mirrors: ${reasons || 'none can resolve tags'}`;
      return { message: reason, fix: ONLY_MIRRORS, whole: failed.every(({ whole }) => whole) };
    }
    const found = await this.#find(image);
    if (!('whole' in found) || failed.every(({ message }) => message === found.message)) return found;
    // That is how containerd is told that a registry has no TLS.
    const itself = failed.find(({ at, whole }) => at === this.registry && !whole);
    return itself ?? { ...found, message: `${found.message}; from its mirrors: ${reasons}` };
  }

  /** Images are copied from and to the registry itself. */
  async #mirrorClients() {
    const { host, registry, puller, options } = this;
    const read = options.pushes === undefined ? this.#images.mirrors : undefined;
    const { others = [], only = false } = (await read?.(host, registry, this.#site)) ?? {};
    const wantsLogin = "it requires a login, which containerd's config.toml does not have";
    const clients = others.map(mirror => {
      const { root, login } = mirror;
      const site = { address: registry, plainHttp: root.protocol === 'http:', ...(login && { login }) };
      return new RegistryClient(host, registry, site, puller, { ...options, wantsLogin, mirror });
    });
    return { clients, only };
  }

  /** A problem of the registry itself is determined only once, so that a wrong password is not sent repeatedly. */
  async #find(image: ImageReference): Promise<LocatedImage | PullProblem> {
    if (this.#first === undefined) {
      this.#first = this.#look(image);
      return this.#first;
    }
    const first = await this.#first;
    return 'whole' in first && first.whole ? first : this.#look(image);
  }

  /** The address that images are pushed to: the first that answers, and never a mirror. */
  async target(): Promise<Endpoint> {
    this.#endpoints ??= this.#addresses();
    const endpoints = await this.#endpoints;
    const [first, ...others] = this.registry === DOCKER_IO ? endpoints.slice(-1) : endpoints;
    if (first === undefined) throw new Error(`${this.registry} has no address`);
    if (others.length === 0 || (await problemOf(first.ping())) === undefined) return first;
    return others[0] ?? first;
  }

  /** The next address is tried if the last one was not reachable; after a mirror, always (moby distribution.Pull). */
  async #look(image: ImageReference): Promise<LocatedImage | PullProblem> {
    const failed: PullProblem[] = [];
    try {
      this.#endpoints ??= this.#addresses();
      for (const endpoint of await this.#endpoints) {
        const found = await endpoint.offers(image).catch(problemIn);
        if (!('whole' in found)) return { ...found, endpoint };
        failed.push(found);
        if (this.registry !== DOCKER_IO && (await problemOf(endpoint.ping())) === undefined) break;
      }
    } catch (error) {
      return problemIn(error);
    }
    const last = failed.pop();
    if (last === undefined) throw new Error(`${this.registry} has no address`);
    const mirrors = this.registry === DOCKER_IO ? failed.map(({ message }) => message) : [];
    if (mirrors.length === 0) return last;
    return { ...last, message: `${last.message}; from its mirrors: ${mirrors.join('; ')}` };
  }

  async #addresses(): Promise<readonly Endpoint[]> {
    if (this.options.mirror !== undefined) {
      const { root, files, unverified, certFile, keyFile } = this.options.mirror;
      const trust = unverified === true ? 'anyone' : { ...this.#rules, files };
      const pair = certFile !== undefined && keyFile !== undefined && { certFile, keyFile };
      return [this.#endpoint(root.origin, { trust, ...pair })];
    }
    if (this.registry === DOCKER_IO) {
      const { mirrors: urls } = this.puller;
      const mirrors = urls.map(url => this.#mirror(url));
      // No file in certs.d applies to it (moby registry.lookupV2Endpoints).
      return [...(await Promise.all(mirrors)), this.#endpoint(HUB, { trust: { ...this.#rules, files: [] } })];
    }
    if (this.#site?.plainHttp === true) {
      if (this.#images.abilities(this.puller).needsHead && this.options.pushes === undefined) {
        const { files, unverified, triesTls } = await this.#images.certificates(this.host, this.registry);
        const trust = { ...this.#rules, files };
        const schemes = triesTls === true ? ['https', 'http'] : ['http'];
        if (unverified !== true)
          return schemes.map(scheme => this.#endpoint(`${scheme}://${this.registry}`, { trust }));
      }
      return ['https', 'http'].map(scheme =>
        this.#endpoint(`${scheme}://${this.registry}`, { trust: 'anyone' }),
      );
    }
    return [
      this.#endpoint(`https://${this.registry}`, await this.#verified(this.registry, this.#site?.caFile)),
    ];
  }

  async #mirror(url: string): Promise<Endpoint> {
    const base = /^https?:\/\//.test(url) ? url : `https://${url}`;
    // A URL object drops the port 443, but docker does not.
    const [host = ''] = base.replace(/^https?:\/\//, '').split('/');
    return this.#endpoint(
      base,
      isInsecure(this.puller.insecure, host) ? { trust: 'anyone' } : await this.#verified(host, undefined),
    );
  }

  async #verified(registry: string, ca: string | undefined): Promise<EndpointOptions['manner']> {
    const { problem, files, certFile, keyFile } = await this.#images.certificates(this.host, registry, ca);
    if (problem !== undefined) throw refusal('registry', problem.message, problem.fix);
    const named = this.#site?.caFile;
    return {
      trust: { ...this.#rules, files, ...(named !== undefined && files.includes(named) && { named }) },
      ...(certFile !== undefined && keyFile !== undefined && { certFile, keyFile }),
    };
  }

  #endpoint(base: string, manner: EndpointOptions['manner']): Endpoint {
    const { proxies } = this.puller;
    const able = this.#images.abilities(this.puller);
    return new Endpoint(this.host, {
      base,
      mirror: this.options.mirror && { ...this.options.mirror, of: this.registry },
      manner: {
        ...manner,
        proxyTo: url => proxyFor(url, proxies, able.go),
        // "docker/1.13.1 …": docker names its client in the same way.
        agent: `${able.name.replace(/ |$/, '/')} UpstreamClient(kube-el7-install)`,
        ...this.options.transport,
      },
      login: this.#site?.login,
      plainHttp: this.#site?.plainHttp === true,
      wantsLogin:
        this.options.wantsLogin ??
        (this.#site === undefined
          ? 'it requires a login, but only DOCKER_REGISTRY can have one'
          : WANTS_LOGIN),
      pushes: this.options.pushes,
      docker: able,
    });
  }

  get #images() {
    return this.options.runtime.images;
  }

  get #rules() {
    return this.#images.abilities(this.puller).rules;
  }
}

async function problemOf(asked: Promise<unknown>): Promise<PullProblem | undefined> {
  return asked.then(() => undefined, problemIn);
}

/** The problem in a Refusal. Other errors are bugs, and are thrown again. */
function problemIn(error: unknown): PullProblem {
  if (error instanceof Refusal) return error.problem;
  throw error;
}
