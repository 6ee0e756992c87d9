import type { HostReader } from '../engine/host';
import { parseObject } from '../engine/json';
import type { Reached } from '../hosts/local-request';
import { streamRequest, type StreamAnswer, type StreamRequest } from '../hosts/stream-request';
import type { ImageReference } from '../inputs/images';
import type { Abilities, Mirror } from '../runtime/puller';
import type { Login } from '../runtime/user-logins';
import { Challenges, challengesIn } from './challenges';
import { Layers } from './layers';
import {
  acceptedBy,
  digestOf,
  isOci,
  mediaType,
  ociFor,
  otherPlatform,
  readManifest,
  type Manifest,
} from './manifest';
import { errorText, isSuccess, refusal, withManifest, type Answer } from './refusal';
import { refusedImage, type Ping } from './refused';
import { briefly, CHECKS, type RetryPolicy } from './retries';
import { answerFor, byDigest } from './tag';
import { basic, parseChallenges, Tokens, type Challenge } from './token';
import { follow, get, type Followed, type Headers, type Reply, type TransportOptions } from './transport';

export interface EndpointOptions {
  /** "https://registry.example:5000" */
  readonly base: string;
  /** Set for a mirror that containerd asks: its API may have another path, and it is told which registry is meant. */
  readonly mirror?: (Mirror & { readonly of: string }) | undefined;
  readonly manner: TransportOptions;
  readonly login: Login | undefined;
  /** Whether the login may be sent unencrypted. */
  readonly plainHttp: boolean;
  /** The message if a login is required but not set. */
  readonly wantsLogin: string;
  readonly docker: Abilities;
  /** Set if images are copied: whether they are pushed to it, too. */
  readonly pushes: boolean | undefined;
}

/** An image as its registry has it. */
export interface OfferedImage {
  /** The digest that the tag refers to, as docker shows it. It may be that of a list for several platforms. */
  readonly digest: string;
  /** The manifest for this architecture, and its media type. */
  readonly type: string;
  readonly text: string;
}

/** Lists that contain each other would never end. */
const MOST_LISTS = 4;

/** A pull-through cache must fetch the manifest first. Docker waits for it without a timeout, unlike for the first answer and the token. */
const CACHED_MS = 60_000;

const STORAGE =
  "Check the registry's storage, its access to that, and the clocks of both; or turn off its redirects to the storage.";

/** A request of a copy. Its content is opened for each attempt and each redirect. */
export interface TransferRequest extends Pick<StreamRequest, 'method' | 'headers' | 'timeoutMs'> {
  readonly content?: () => NonNullable<StreamRequest['content']>;
}

type Tagged = Readonly<{ manifest: Manifest; answer: Answer }>;

/** One address of a registry, with the same requests as docker (moby distribution.NewV2Repository, pullV2Tag). Throws Refusals. */
export class Endpoint {
  #ping: Promise<Ping> | undefined;
  #challenges: Challenges | undefined;
  /** By repository, how containerd has to log in there. */
  readonly #refusals = new Map<string, readonly Challenge[]>();
  readonly #layers = new Layers();
  readonly #tokens = new Tokens();

  constructor(
    private readonly host: HostReader,
    private readonly options: EndpointOptions,
  ) {}

  get base(): string {
    return this.options.base;
  }

  get retries(): RetryPolicy {
    return this.options.manner.retries ?? CHECKS;
  }

  /** The first request, whose challenges apply to all others. Its status does not matter: docker always continues. */
  ping(): Promise<Ping> {
    this.#ping ??= get(this.host, this.#briefly, this.#url('/v2/'), () => ({})).then(found => ({
      ...found,
      challenges:
        found.answer.status === 401 ? parseChallenges(found.answer.headers['www-authenticate']) : [],
    }));
    return this.#ping;
  }

  /** Returns if docker could pull the image: its manifest exists in a supported format, and so does its configuration. */
  async offers(image: ImageReference): Promise<OfferedImage> {
    const tagged = await this.#manifest(image, image.tag);
    return this.#pullable(image, tagged).catch(withManifest(tagged.answer.body));
  }

  async #pullable(image: ImageReference, { manifest, answer: found }: Tagged): Promise<OfferedImage> {
    const { docker } = this.options;
    const digest = digestOf(found.body);
    for (let lists = 1; manifest.kind === 'list'; lists += 1) {
      if (lists > (docker.anyList ? MOST_LISTS : 1))
        throw refusal('image', `is a manifest list of manifest lists, which ${docker.name} cannot pull`);
      ({ manifest, answer: found } = await this.#manifest(image, manifest.digest, manifest.size));
    }
    if (manifest.kind === 'none') throw refusal('image', manifest.reason, manifest.fix);
    const offered = { digest, type: mediaType(found.headers), text: found.body };
    if (manifest.configuration === undefined) return offered;
    const path = `blobs/${manifest.configuration}`;
    const answer = await this.#get(image, path, []);
    const problem = isSuccess(answer)
      ? await this.#layers.lost(found.body, (layer, part) => this.#get(image, layer, [], part))
      : `answers ${answer.status}${errorText(answer)} to ${path}`;
    const configuration = parseObject(answer.body);
    if (problem !== undefined || configuration === undefined) {
      throw refusal(
        'image',
        `its manifest is in the registry, but its layers cannot be pulled: the registry ${problem ?? `returns other content for ${path}`}`,
        "Push it to the registry again; if that does not help, check the registry's storage.",
      );
    }
    const others = otherPlatform(configuration);
    if (others !== undefined) throw refusal('image', others);
    return offered;
  }

  /** Transfers content that is too large for memory, from or to this host. The caller repeats it after a failure. */
  async transfer(
    image: ImageReference,
    to: string,
    { headers = {}, content, ...asked }: TransferRequest,
  ): Promise<Followed<StreamAnswer>> {
    const headersFor = async (at: URL): Promise<Headers> => ({
      ...headers,
      ...(await this.#authorization(at, image.path)),
    });
    const url = to.startsWith('/') ? this.#url(to) : new URL(to);
    const send = (request: Reached) =>
      streamRequest({ ...request, ...asked, ...(content && { content: content() }) });
    const how = { once: true, writes: asked.method !== 'GET' && asked.method !== 'HEAD' };
    return this.#renewing(image, () => follow<StreamAnswer>(send, this.options.manner, url, headersFor, how));
  }

  /** How a copy logs in; undefined if the runtime's pull is checked. */
  async #ofCopy(): Promise<Challenges | undefined> {
    if (this.options.pushes === undefined) return undefined;
    const ping = await this.ping();
    return (this.#challenges ??= new Challenges({ ...this.options, host: this.host }, ping));
  }

  get #briefly(): TransportOptions {
    return { ...this.options.manner, retries: briefly(this.retries) };
  }

  /**
   * A registry may reject a token before it expires, so the request is repeated with a new token. containerd sends a login only after a refusal,
   * using the scheme that the refusal asks for (remotes/docker/resolver.go, retryRequest).
   */
  async #renewing<Found extends Reply>(
    { path }: ImageReference,
    ask: () => Promise<Followed<Found>>,
  ): Promise<Followed<Found>> {
    const copy = await this.#ofCopy();
    if (copy !== undefined) return copy.answering(path, ask);
    const known = this.#tokens.get(path);
    const found = await ask();
    const { answer } = found;
    const first = this.options.docker.needsHead && !this.#refusals.has(path);
    if (answer.status !== 401 || !(first || (known && this.#tokens.get(path) === known))) return found;
    if (first) {
      const asked = parseChallenges(answer.headers['www-authenticate']);
      const tokens = asked.filter(({ scheme }) => scheme === 'bearer');
      this.#refusals.set(path, tokens.length > 0 ? tokens : asked);
    }
    this.#tokens.delete(path);
    return ask();
  }

  async #manifest(image: ImageReference, tag: string, size = NaN): Promise<Tagged> {
    const { docker } = this.options;
    const ask = (what: string, method?: 'HEAD') =>
      this.#get(image, `manifests/${what}`, acceptedBy(docker), method);
    // A copy has only the manifest itself, so what the registry says about it does not matter.
    const copies = this.options.pushes !== undefined;
    const answer = await (tag.includes(':')
      ? byDigest(ask, tag, copies ? NaN : size, docker)
      : answerFor(ask, tag, docker, copies));
    if (isSuccess(answer)) return { manifest: readManifest(answer, docker), answer };
    if (answer.status === 404 && !docker.oci) {
      // Newer registries answer 404 if they have the manifest only in formats that were not requested.
      const asOci = await this.#get(image, `manifests/${tag}`, acceptedBy({ oci: true }));
      if (isSuccess(asOci) && isOci(asOci.headers)) return { manifest: ociFor(docker), answer: asOci };
    }
    const ping = await this.ping();
    const own = copies ? challengesIn(answer) : [];
    const challenges = own.length > 0 ? own : this.#asked(image.path, ping.challenges);
    throw refusedImage(answer, { ...ping, challenges }, image, this.options.login);
  }

  async #get(
    image: ImageReference,
    path: string,
    accept: readonly string[],
    part?: 'HEAD' | 'first byte',
  ): Promise<Answer> {
    await this.ping();
    const url = this.#url(`/v2/${image.path}/${path}`);
    const headers = async (at: URL): Promise<Headers> => ({
      ...(accept.length === 0 ? {} : { accept }),
      ...(part === 'first byte' ? { range: 'bytes=0-0' } : {}),
      ...(await this.#authorization(at, image.path)),
    });
    const how = { ...(part === 'HEAD' && { method: part }), timeoutMs: CACHED_MS };
    const manner = part === undefined ? this.options.manner : this.#briefly;
    const { answer, url: at } = await this.#renewing(image, () => get(this.host, manner, url, headers, how));
    const isOwn = at.host === url.host || !path.startsWith('blobs/');
    if (isOwn || isSuccess(answer) || [404, 429].includes(answer.status)) return answer;
    throw refusal(
      'registry',
      `it redirects to ${at.host}, which answers ${answer.status}${errorText(answer)}`,
      STORAGE,
    );
  }

  /** Tokens are used first, and a Basic login overrides them (docker/distribution endpointAuthorizer); an address other than the challenge's gets neither. */
  async #authorization(at: URL, repository: string): Promise<Headers> {
    const copy = await this.#ofCopy();
    if (copy !== undefined) return copy.authorization(at, repository);
    const { url, challenges } = await this.ping();
    const { login, plainHttp, manner, wantsLogin, pushes, docker, mirror } = this.options;
    const isMirrored = mirror !== undefined && at.href.startsWith(mirror.root.href);
    const root = isMirrored ? mirror.root.pathname : /^.*?\/v2\//.exec(at.pathname)?.[0];
    // containerd does not ask for /v2/, so it does not matter where that leads.
    const roots = docker.needsHead ? [url, this.#url('/v2/')] : [url];
    if (!roots.some(one => at.origin === one.origin && root === one.pathname)) return {};
    let authorization: Headers = {};
    const asked = this.#asked(repository, challenges);
    const challenge = asked.find(({ scheme }) => scheme === 'bearer');
    if (challenge !== undefined) {
      const token = this.#tokens.for({
        host: this.host,
        manner,
        challenge,
        repository,
        login,
        plainHttp,
        pushes,
        containerd: docker.needsHead,
      });
      authorization = { authorization: await token };
    }
    if (asked.some(({ scheme }) => scheme === 'basic')) {
      if (login === undefined) throw refusal('registry', wantsLogin);
      if (at.protocol === 'http:' && !plainHttp) {
        throw refusal('registry', `it requires an unencrypted login at ${at.host}, which is refused`);
      }
      authorization = { authorization: basic(login) };
    }
    return { ...(isMirrored && mirror.headers), ...authorization };
  }

  #asked(repository: string, first: Ping['challenges']): Ping['challenges'] {
    return this.options.docker.needsHead ? (this.#refusals.get(repository) ?? []) : first;
  }

  #url(path: string): URL {
    const { base, mirror } = this.options;
    if (mirror === undefined) return new URL(`${base.replace(/\/+$/, '')}${path}`);
    return new URL(`${mirror.root.href}${path.slice('/v2/'.length)}?ns=${encodeURIComponent(mirror.of)}`);
  }
}
