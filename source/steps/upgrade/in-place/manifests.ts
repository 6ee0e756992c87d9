// The next manifests of a master of kubeadm's cluster: its own, with only what the new version needs.
import { isObject, object, objects, text } from '../../../engine/json';
import {
  allFlagsIn,
  annotationIn,
  flagsIn,
  podIn,
  withAddedFlags,
  withFirstAnnotation,
  withImage,
  withoutFlags,
} from '../../../formats/static-pod';
import { fromYaml, leadingComments, toYaml } from '../../../formats/yaml';
import type { Settings } from '../../../inputs/settings';
import { SIGNING } from '../../../kubernetes/kubeadm/timings';
import { idleFlags, KUBEADM_FLAGS, LATER_KUBEADM_FLAGS } from '../../../versions/control-plane-flags';

type Fields = Readonly<Record<string, unknown>>;
type Version = Pick<Settings, 'kubeVersion' | 'facts'>;

function partsOf(manifest: string) {
  const pod = object(fromYaml(manifest)?.[0]);
  const spec = object(pod['spec']);
  const [main = {}, ...sidecars] = objects(spec['containers']);
  return { pod, metadata: object(pod['metadata']), spec, main, sidecars };
}

/** A manifest with only this container, so that a sidecar's flags are not taken for the program's. */
const alone = (container: Fields): string => toYaml({ spec: { containers: [container] } });

function withLastFlags(manifest: string, flags: readonly string[]): string {
  return flags.length === 0
    ? manifest
    : withAddedFlags(manifest, flags, 'after', allFlagsIn(manifest).at(-1)?.name ?? '');
}

/**
 * `own` with the new image, and with what only `kubeadms` has, which the new kubeadm would write. Wherever both have a value,
 * the one that runs stays. So it needs no record of the owner's edits, and a second merge changes nothing.
 */
export function upgradedManifest(own: string, kubeadms: string, image: string, version: Version): string {
  const [mine, theirs] = [partsOf(own), partsOf(kubeadms)];
  const flags = upgradedFlags(alone(mine.main), alone(theirs.main), version);
  const lacking = (field: string, key: string, of: 'main' | 'spec') =>
    objects(theirs[of][field]).filter(one =>
      objects(mine[of][field]).every(other => other[key] !== one[key]),
    );
  const volumes = lacking('volumes', 'name', 'spec');
  const mounts = lacking('volumeMounts', 'mountPath', 'main').filter(one =>
    volumes.some(({ name }) => name === one['name']),
  );
  const main = {
    ...partsOf(flags).main,
    ...upgradedProbes(mine.main, theirs.main, flagsIn(flags).get('anonymous-auth') !== 'false'),
    image,
    volumeMounts: [...objects(mine.main['volumeMounts']), ...mounts],
  };
  const used = volumes.filter(one => mounts.some(({ name }) => name === one['name']));
  const annotations = { ...object(theirs.metadata['annotations']), ...object(mine.metadata['annotations']) };
  // The apiserver refuses a mirror pod whose priority is not that of its class, and kubeadm had another class up to 1.18.
  const { priority, ...added } = theirs.spec;
  const isSameClass = mine.spec['priorityClassName'] === added['priorityClassName'];
  const spec = {
    ...added,
    ...(isSameClass && priority !== undefined && { priority }),
    ...mine.spec,
    containers: [main, ...mine.sidecars],
    volumes: [...objects(mine.spec['volumes']), ...used],
  };
  return leadingComments(own) + toYaml({ ...mine.pod, metadata: { ...mine.metadata, annotations }, spec });
}

function upgradedFlags(own: string, kubeadms: string, { kubeVersion, facts }: Version): string {
  const present = flagsIn(own);
  const signing = [...present].find(([name]) => SIGNING.test(name));
  const renamed = signing === undefined || signing[0] === facts.signingDuration ? undefined : signing;
  const added = allFlagsIn(kubeadms)
    .filter(({ name }) => !present.has(name) && !(signing !== undefined && SIGNING.test(name)))
    .filter(({ name }) => !KUBEADM_FLAGS.has(name) || LATER_KUBEADM_FLAGS.test(name))
    .map(({ name, value }) => `--${name}=${value}`);
  const all = withLastFlags(own, [
    ...added,
    ...(renamed ? [`--${facts.signingDuration}=${renamed[1]}`] : []),
  ]);
  return withoutFlags(all, [...idleFlags(kubeVersion), ...(renamed?.slice(0, 1) ?? [])]);
}

/** The flags with which the program of a manifest will start, as far as they are the owner's. */
export function carriedFlags(own: string, version: Version): readonly string[] {
  const flags = allFlagsIn(upgradedFlags(alone(partsOf(own).main), '', version));
  return flags.map(({ name, value }) => `--${name}=${value}`);
}

/** kubeadm has changed what its probes ask: other paths, and HTTPS at other ports. Their addresses and times stay the owner's. */
function upgradedProbes(own: Fields, kubeadms: Fields, answersAnybody: boolean): Fields {
  const requestOf = (probe: unknown): Fields => object(object(probe)['httpGet']);
  const isKubeadms = (probe: unknown): boolean =>
    /^\/(?:healthz|livez|readyz)$/.test(text(requestOf(probe)['path']));
  const probes = ['livenessProbe', 'readinessProbe', 'startupProbe'].flatMap(name => {
    const model = own[name] ?? (answersAnybody ? own['livenessProbe'] : undefined);
    if (!isObject(kubeadms[name]) || !isKubeadms(model)) return [];
    const [before, after] = [requestOf(model), requestOf(kubeadms[name])];
    const port = before['scheme'] === after['scheme'] ? before['port'] : after['port'];
    const httpGet = { ...before, path: after['path'], scheme: after['scheme'], port };
    return [[name, { ...object(own[name] ?? kubeadms[name]), httpGet }] as const];
  });
  return Object.fromEntries(probes);
}

/** From 1.22 on, kubeadm finds the members only by this annotation, which it writes since 1.18 (cmd/kubeadm/app/util/etcd). */
const CLIENT_URLS = 'kubeadm.kubernetes.io/etcd.advertise-client-urls';
const METRICS = 'listen-metrics-urls';

/** etcd's manifest with another image. The probe of kubeadm 1.15 needs a shell, which today's images lack. */
export function upgradedEtcd(own: string, image: string): string {
  const flags = flagsIn(own);
  const urls = annotationIn(own, CLIENT_URLS) ?? flags.get('advertise-client-urls');
  const next = withImage(urls === undefined ? own : withFirstAnnotation(own, CLIENT_URLS, urls), image);
  const { pod, spec, main, sidecars } = partsOf(next);
  const { exec, ...times } = object(main['livenessProbe']);
  if (exec === undefined) return next;
  const listed = flags.get(METRICS)?.split(',') ?? [];
  const url = new URL(listed.find(one => one.startsWith('http:')) ?? 'http://127.0.0.1:2381');
  const more = listed.includes(url.origin) ? [] : [`--${METRICS}=${[...listed, url.origin].join()}`];
  const flagged = more.length === 0 ? alone(main) : withLastFlags(withoutFlags(alone(main), [METRICS]), more);
  const host = url.hostname === '0.0.0.0' ? '127.0.0.1' : url.hostname;
  const httpGet = { host, path: '/health', port: Number(url.port), scheme: 'HTTP' };
  const container = { ...partsOf(flagged).main, livenessProbe: { ...times, httpGet } };
  return toYaml({ ...pod, spec: { ...spec, containers: [container, ...sidecars] } });
}

/** The new manifests in the output of `kubeadm upgrade diff` with `wholeDiffFlags`, by the names of their pods. */
export function manifestsInDiff(diff: string): ReadonlyMap<string, string> {
  const added = (part: string): string =>
    (part.match(/^(?:\+| .).*\n/gm) ?? []).map(line => line.slice(1)).join('');
  const manifests = diff
    .split(/^\+\+\+ .*\n/m)
    .slice(1)
    .map(added);
  return new Map(manifests.map(manifest => [podIn(manifest).name, manifest]));
}
