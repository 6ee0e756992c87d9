import type { Abilities } from '../runtime/puller';
import { list, object, parseObject, text } from '../engine/json';
import { sha256 } from '../engine/digest';

const TYPES = {
  signed: 'application/vnd.docker.distribution.manifest.v1+prettyjws',
  image: 'application/vnd.docker.distribution.manifest.v2+json',
  list: 'application/vnd.docker.distribution.manifest.list.v2+json',
  ociImage: 'application/vnd.oci.image.manifest.v1+json',
  ociIndex: 'application/vnd.oci.image.index.v1+json',
} as const;
const OCI: readonly string[] = [TYPES.ociImage, TYPES.ociIndex];
/** The media types that docker accepts as an image's configuration (moby distribution.ImageTypes). */
const CONFIGURATIONS = [
  'application/vnd.docker.container.image.v1+json',
  'application/vnd.oci.image.config.v1+json',
  ...['application/octet-stream', 'application/json', 'text/html', ''],
];
/** What newer releases accept, and what older ones can use, in an OCI image (moby checkSupportedMediaType). */
const OF_IMAGES = /^application\/vnd\.(?:oci\.image|docker)\./;
export const DIGEST = /^sha256:[0-9a-f]{64}$/;
const ARCHITECTURE = 'amd64';

/** The digest of a text that a registry stores. */
export function digestOf(text: string): string {
  return `sha256:${sha256(text)}`;
}

/** The reference in a manifest: an image's configuration, or one platform's manifest. Undefined if there is none. */
export type Manifest =
  | { readonly kind: 'image'; readonly configuration: string | undefined }
  | { readonly kind: 'list'; readonly digest: string; readonly size: number }
  | { readonly kind: 'none'; readonly reason: string; readonly fix?: string };

/** The media types that docker requests (docker/distribution ManifestMediaTypes). */
export function acceptedBy({ oci }: Pick<Abilities, 'oci'>): readonly string[] {
  const types = [TYPES.image, TYPES.list, TYPES.signed, 'application/json'];
  return oci ? [...types, ...OCI] : types;
}

/** Parses a registry's answer like docker (docker/distribution UnmarshalManifest, moby pullV2Tag). */
export function readManifest(
  answer: { readonly headers: Readonly<Record<string, string>>; readonly body: string },
  docker: Abilities,
): Manifest {
  const type = mediaType(answer.headers);
  const content = parseObject(answer.body);
  if (OCI.includes(type) && !docker.oci) return ociFor(docker);
  if (content === undefined) return notJson(answer.body, type);
  switch (type) {
    case TYPES.image:
    case TYPES.ociImage:
      return image(content, type, docker);
    case TYPES.list:
    case TYPES.ociIndex:
      return ofList(content, type, docker);
    default:
      return signed(content, type, docker);
  }
}

/** Whether only newer versions of docker can pull this format. */
export function isOci(headers: Readonly<Record<string, string>>): boolean {
  return OCI.includes(mediaType(headers));
}

export function ociFor({ name }: Abilities): Manifest {
  return {
    kind: 'none',
    reason: `exists only as an OCI image, which ${name} cannot pull (19.03 and later can)`,
    fix: 'Convert it in the registry with skopeo copy --format v2s2, or install docker-ce 19.03 or later first.',
  };
}

function image(content: Content, type: string, docker: Abilities): Manifest {
  const configuration = object(content['config']);
  const inside = text(content['mediaType']);
  // An empty media type is valid for OCI; newer versions reject it for docker's own format.
  const wanted = inside !== '' || (type === TYPES.image && docker.typed && content['config'] !== undefined);
  if (wanted && inside !== type) {
    return none(`its manifest is sent as ${type}, but its mediaType is "${inside}", which docker refuses`);
  }
  const kind = text(configuration['mediaType']);
  if (!CONFIGURATIONS.includes(kind) && (type === TYPES.image || !OF_IMAGES.test(kind))) {
    return none(`is not an image, but another type of artifact (${kind})`);
  }
  if (!docker.zstd && list(content['layers']).some(one => /zstd$/.test(text(object(one)['mediaType'])))) {
    return none(
      `has layers that zstd has compressed, which ${docker.name} cannot unpack (23.0 and later can)`,
      GZIP,
    );
  }
  const digest = text(configuration['digest']);
  return { kind: 'image', configuration: DIGEST.test(digest) ? digest : undefined };
}

function ofList(content: Content, type: string, { name, anyList }: Abilities): Manifest {
  const inside = text(content['mediaType']);
  if (inside !== '' && inside !== type) {
    return none(`its manifest is sent as ${type}, but its mediaType is "${inside}", which docker refuses`);
  }
  const platforms = list(content['manifests']).map(one => {
    const { os, architecture } = object(object(one)['platform']);
    const { digest, size } = object(one);
    return { digest: text(digest), size: Number(size), os: text(os), architecture: text(architecture) };
  });
  const fit = platforms.find(one => one.os === 'linux' && one.architecture === ARCHITECTURE);
  if (fit !== undefined) return { kind: 'list', digest: fit.digest, size: fit.size };
  const unlabelled = platforms.find(one => one.os === '' && one.architecture === '');
  if (unlabelled !== undefined) {
    if (anyList) return { kind: 'list', digest: unlabelled.digest, size: unlabelled.size };
    return none(`is in a list without platforms, which ${name} cannot pull (23.0 and later can)`, NO_LIST);
  }
  const others = platforms.map(one => `${one.os || '?'}/${one.architecture || '?'}`).join(', ');
  return none(`exists for ${others || 'no platform'}, but not for linux/${ARCHITECTURE}`);
}

/** Why an image with this configuration does not run here. docker also pulls images for other architectures, and accepts any spelling of the name. */
export function otherPlatform({ os, architecture }: Content): string | undefined {
  if (text(os).toLowerCase() === 'windows') return 'is for Windows, and these hosts are Linux';
  const wanted = text(architecture);
  return ['', ARCHITECTURE, 'x86_64', 'x86-64'].includes(wanted.toLowerCase())
    ? undefined
    : `is for ${wanted}, and these hosts are ${ARCHITECTURE}`;
}

/** Every other media type, or none, is treated as schema 1, which is signed. */
function signed(content: Content, type: string, { name, schema1 }: Abilities): Manifest {
  if (content['schemaVersion'] === 1 && list(content['signatures']).length > 0) {
    if (schema1) return { kind: 'image', configuration: undefined };
    return none(`exists only with a manifest of schema 1, which ${name} cannot pull any more`, PUSH_ANEW);
  }
  return none(
    type === ''
      ? 'the registry does not send the type of its manifest (Content-Type is missing)'
      : `the registry sends it as ${type}, which ${name} cannot pull`,
    content['schemaVersion'] === 2 ? TYPED : undefined,
  );
}

const NO_LIST = 'Copy the image itself in the registry, without the list: skopeo copy --format v2s2.';
const GZIP = 'Compress it with gzip in the registry: skopeo copy --format v2s2 --dest-compress-format gzip.';
const TYPED =
  'Let the registry, or the proxy in front of it, send a manifest with the Content-Type that is its mediaType.';
const PUSH_ANEW = 'Pull it with an older docker, or build it, and push it again.';

function notJson(body: string, type: string): Manifest {
  if (/^\s*<(!doctype|html|\?xml)/i.test(body) || type === 'text/html') {
    return none(
      'the answer is a web page: it is not a docker registry, or there is a login page or a proxy in front of it',
      'Check DOCKER_REGISTRY, and try curl -v with its path /v2/ on this host.',
    );
  }
  return none('the answer is not a manifest (not JSON)');
}

function none(reason: string, fix?: string): Manifest {
  return { kind: 'none', reason, ...(fix === undefined ? {} : { fix }) };
}

/** In Go, the first of several headers counts. */
export function mediaType(headers: Readonly<Record<string, string>>): string {
  const [first = ''] = (headers['content-type'] ?? '').split('\n');
  return (first.split(';')[0] ?? '').trim().toLowerCase();
}

type Content = Readonly<Record<string, unknown>>;
