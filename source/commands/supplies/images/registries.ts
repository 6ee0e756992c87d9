import type { HostReader } from '../../../engine/host';
import { homeOf } from '../../../hosts/paths';
import { isFault, parseImage, registryName, type ImageReference } from '../../../inputs/images';
import type { Settings } from '../../../inputs/settings';
import { RegistryClient } from '../../../registry/client';
import type { UsedImage } from '../../../registry/needed';
import { publicImage } from '../../../inputs/public-images';
import { runtimeOf } from '../../../runtime';
import { proxiesIn, type Puller } from '../../../runtime/puller';
import { storedLogin } from '../../../steps/node/registry-login';

/** Where images are copied from, as --from names it. */
interface Origin {
  /** host[:port][/path]; absent for the public registries. */
  readonly address?: string;
  readonly plainHttp: boolean;
}

/** "https://" may precede it; only "http://" allows for an unencrypted connection. */
export function originOf(from: string | undefined): Origin {
  if (from === undefined) return { plainHttp: false };
  return { address: from.replace(/^https?:\/\//, ''), plainHttp: from.startsWith('http://') };
}

/** The name of an image at the origin: the same path as below DOCKER_REGISTRY, or its upstream name. */
export function sourceOf(
  { role, image }: UsedImage,
  { registry }: Settings,
  { address }: Origin,
): ImageReference {
  const [, name = ''] = /([^/]+)$/.exec(image) ?? [];
  const inside = image.startsWith(`${registry.address}/`);
  const path = inside ? image.slice(registry.address.length + 1) : `${role}:${name.replace(/^.*:/, '')}`;
  return referenceOf(
    address === undefined ? publicImage(role, name.replace(/^.*:/, '')) : `${address}/${path}`,
  );
}

/** Parses a name that was valid in the settings. */
export function referenceOf(image: string): ImageReference {
  const parsed = parseImage(image);
  if (isFault(parsed)) throw new Error(`${image} ${parsed.wrong}`);
  return parsed;
}

type Environment = Readonly<Record<string, string | undefined>>;

/** Clients for the registries that take part in a copy, each with its own login, by way of this user's proxy. */
export class Registries {
  readonly #clients = new Map<string, Promise<RegistryClient>>();

  constructor(
    private readonly host: HostReader,
    private readonly settings: Settings,
    private readonly origin: Origin,
    private readonly environment: Environment,
  ) {}

  reading({ registry }: ImageReference): Promise<RegistryClient> {
    return this.#client(registry, false);
  }

  writing({ registry }: ImageReference): Promise<RegistryClient> {
    return this.#client(registry, true);
  }

  #client(name: string, pushes: boolean): Promise<RegistryClient> {
    const key = `${name} ${String(pushes)}`;
    const client = this.#clients.get(key) ?? this.#open(name, pushes);
    this.#clients.set(key, client);
    return client;
  }

  async #open(name: string, pushes: boolean): Promise<RegistryClient> {
    const { environment, host, settings, origin } = this;
    const runtime = runtimeOf(settings);
    const variables = Object.entries(environment).flatMap(([key, value = '']) => [[key, value] as const]);
    // Accepts every format that a current runtime can pull.
    const puller: Puller = { mirrors: [], insecure: [], proxies: proxiesIn(new Map(variables)) };
    const own = registryName(settings.registry) === name ? settings.registry : undefined;
    const file = runtime.loginFile.replace('/root', homeOf(environment));
    const login =
      own?.login ??
      (await storedLogin(host, { address: name, plainHttp: false }, file).catch(() => undefined));
    const isOrigin = origin.address?.split('/')[0] === name;
    const site = {
      ...(own ?? { address: name, plainHttp: isOrigin && origin.plainHttp }),
      ...(login === undefined ? {} : { login }),
    };
    const wantsLogin = `it requires a login; \`${runtime.name} login ${name}\` stores one in ${file}`;
    return new RegistryClient(host, name, site, puller, {
      runtime,
      pushes,
      ...(own === undefined ? { wantsLogin } : {}),
    });
  }
}
