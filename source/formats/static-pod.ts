import { list, object, objects, text, texts } from '../engine/json';
import { documentsIn, withEntry, withItems, withReplaced, withValue, type Path } from './yaml-editor';

/** A word of a container's command line. */
interface Word {
  readonly text: string;
  /** The item of `command` or `args` that contains it. */
  readonly item: Path;
  /** The item is a shell command with other words. */
  readonly inScript: boolean;
}

/** A flag of a container's program. */
export interface Flag {
  /** Without dashes. */
  readonly name: string;
  /** "true" if the flag has no value. */
  readonly value: string;
  /** One word, or two for "--name value". */
  readonly words: readonly [Word] | readonly [Word, Word];
}

export interface Container {
  readonly name: string;
  /** Empty if it has none. */
  readonly image: string;
  /** The words of `command` and `args`, including those of a shell command. */
  readonly words: readonly string[];
  readonly flags: readonly Flag[];
  /** Its variables; one with `valueFrom` has no value. */
  readonly environment: ReadonlyMap<string, string | undefined>;
  /** Only a volume of the type hostPath has a host path. */
  readonly mounts: readonly { readonly mountPath: string; readonly hostPath: string | undefined }[];
  /** The HTTP path of its liveness probe; empty if it has none. */
  readonly livenessPath: string;
}

/** The used parts of a pod. Missing texts are empty. */
export interface StaticPod {
  readonly kind: string;
  readonly name: string;
  readonly annotations: Readonly<Record<string, unknown>>;
  readonly containers: readonly Container[];
  readonly initContainers: readonly Container[];
}

/** The pod in a manifest, in YAML or JSON. Of a damaged manifest, the parts that can still be read. */
export function podIn(manifest: string): StaticPod {
  return podOf(documentsIn(manifest)[0]);
}

/** The pod in a parsed document, or in a workload's template. */
export function podOf(document: unknown): StaticPod {
  const { kind, metadata, spec } = object(document);
  const containers = (field: string): readonly Container[] =>
    list(object(spec)[field]).map((one, at) =>
      containerOf(one, [0, 'spec', field, at], object(spec)['volumes']),
    );
  return {
    kind: text(kind),
    name: text(object(metadata)['name']),
    annotations: object(object(metadata)['annotations']),
    containers: containers('containers'),
    initContainers: containers('initContainers'),
  };
}

function containerOf(container: unknown, path: Path, volumes: unknown): Container {
  const { name, image, env, volumeMounts, livenessProbe } = object(container);
  const words = ['command', 'args'].flatMap(field =>
    list(object(container)[field]).flatMap((item, at) => wordsOf(item, [...path, field, at])),
  );
  const hostPaths = new Map(objects(volumes).map(one => [one['name'], object(one['hostPath'])['path']]));
  // What a script runs before `exec` are other programs, with their own flags.
  const program = words.map(word => word.inScript && word.text === 'exec').lastIndexOf(true);
  return {
    name: text(name),
    image: text(image),
    words: words.map(word => word.text),
    flags: flagsOf(words.slice(program + 1)),
    environment: new Map(objects(env).map(one => [text(one['name']), texts([one['value']])[0]])),
    mounts: objects(volumeMounts)
      .map(one => ({ mountPath: text(one['mountPath']), hostPath: texts([hostPaths.get(one['name'])])[0] }))
      .filter(({ mountPath }) => mountPath !== ''),
    livenessPath: text(object(object(livenessProbe)['httpGet'])['path']),
  };
}

/** "--name" or "--name=value", also with one dash. A shell's "-c" is no flag. */
const FLAG = /^(?:--|-(?=\w\w))([a-z][\w-]*)(?:=([^]*))?$/;

function wordsOf(value: unknown, item: Path): readonly Word[] {
  const whole = typeof value === 'number' ? String(value) : text(value).trim();
  const parts = FLAG.test(whole) ? [whole] : whole.split(/\s+/).filter(part => !['', '\\'].includes(part));
  return parts.map(part => ({ text: part, item, inScript: parts.length > 1 }));
}

function flagsOf(words: readonly Word[]): readonly Flag[] {
  return words.flatMap((word, at): readonly Flag[] => {
    const [, name, value] = FLAG.exec(word.text) ?? [];
    if (name === undefined) return [];
    const next = words[at + 1];
    return value !== undefined || next === undefined || next.text.startsWith('-')
      ? [{ name, value: unquoted(value ?? 'true'), words: [word] }]
      : [{ name, value: unquoted(next.text), words: [word, next] }];
  });
}

function unquoted(word: string): string {
  return word.replace(/^(["'])(.*)\1$/, '$2');
}

/** The image of the first container; undefined if there is none. */
export function imageIn(manifest: string): string | undefined {
  const image = podIn(manifest).containers[0]?.image;
  return image === '' ? undefined : image;
}

/** A manifest with another image for its first container. */
export function withImage(manifest: string, image: string): string {
  return withValue(manifest, [0, 'spec', 'containers', 0, 'image'], image);
}

/** A manifest with another kind, as the plain line "kind: KIND", which the scripts on the masters look for. */
export function withKind(manifest: string, kind: string): string {
  const keys = Object.keys(object(documentsIn(manifest)[0]));
  return keys.includes('kind')
    ? withEntry(manifest, [0, 'kind'], kind, keys[keys.indexOf('kind') - 1])
    : manifest;
}

/** The value of an annotation; undefined if the pod does not have it. */
export function annotationIn(manifest: string, name: string): string | undefined {
  return texts([podIn(manifest).annotations[name]])[0];
}

/** A manifest with another value of an annotation; unchanged if the pod does not have it. */
export function withAnnotation(manifest: string, name: string, value: string): string {
  return withValue(manifest, [0, 'metadata', 'annotations', name], value);
}

/** A manifest with this annotation as its first one; unchanged if it has that value already, or has no metadata. */
export function withFirstAnnotation(manifest: string, name: string, value: string): string {
  const hasMetadata = object(documentsIn(manifest)[0])['metadata'] !== undefined;
  if (!hasMetadata || annotationIn(manifest, name) === value) return manifest;
  return withEntry(manifest, [0, 'metadata', 'annotations', name], value);
}

/** The flags of all containers, in their order. A name may repeat. */
export function allFlagsIn(manifest: string): readonly Flag[] {
  return podIn(manifest).containers.flatMap(({ flags }) => flags);
}

/** The values of the flags by their names without dashes; the last one counts. */
export function flagsIn(manifest: string): ReadonlyMap<string, string> {
  return new Map(allFlagsIn(manifest).map(({ name, value }) => [name, value]));
}

function lastFlag(manifest: string, name: string): Flag | undefined {
  return allFlagsIn(manifest)
    .filter(flag => flag.name === name)
    .at(-1);
}

/** A flag as a script has it. */
function sourceOf({ words }: Flag): string {
  return words.map(word => word.text).join(' ');
}

/** A manifest with another value of a flag; unchanged if it does not have the flag. */
export function withFlag(manifest: string, name: string, value: string): string {
  const flag = lastFlag(manifest, name);
  if (flag === undefined || flag.value === value) return manifest;
  const [{ item, inScript }, second] = flag.words;
  if (inScript) return withReplaced(manifest, item, sourceOf(flag), `--${name}=${value}`);
  return second === undefined
    ? withValue(manifest, item, `--${name}=${value}`)
    : withValue(manifest, second.item, value);
}

/** A manifest with more flags, such as "--name=value", next to an existing one; unchanged if it does not have that. */
export function withAddedFlags(
  manifest: string,
  flags: readonly string[],
  side: 'before' | 'after',
  name: string,
): string {
  const flag = lastFlag(manifest, name);
  if (flag === undefined) return manifest;
  const [first, last = first] = flag.words;
  const { item, inScript } = side === 'before' ? first : last;
  if (inScript) {
    const words = side === 'before' ? [...flags, sourceOf(flag)] : [sourceOf(flag), ...flags];
    return withReplaced(manifest, item, sourceOf(flag), words.join(' '));
  }
  const start = Number(item.at(-1)) + (side === 'before' ? 0 : 1);
  return withItems(manifest, item.slice(0, -1), { start, count: 0 }, flags);
}

/** A manifest without the flags of these names. */
export function withoutFlags(manifest: string, names: readonly string[]): string {
  // From the last to the first, so that the indexes of the remaining items stay valid.
  return allFlagsIn(manifest)
    .filter(({ name }) => names.includes(name))
    .reduceRight((result, flag) => {
      const [{ item, inScript }] = flag.words;
      if (inScript) return withReplaced(result, item, ` ${sourceOf(flag)}`, '');
      return withItems(
        result,
        item.slice(0, -1),
        { start: Number(item.at(-1)), count: flag.words.length },
        [],
      );
    }, manifest);
}

/** The address at which the apiserver or the etcd member in a manifest is reached; undefined if its flags do not name one. */
export function advertisedAddress(manifest: string): string | undefined {
  const flags = flagsIn(manifest);
  const [, ofEtcd] = /^https:\/\/([\d.]+):/.exec(flags.get('advertise-client-urls') ?? '') ?? [];
  return flags.get('advertise-address') ?? ofEtcd;
}
