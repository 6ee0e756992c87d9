import { beforeAll, expect, it } from 'vitest';
import { TILLER } from '../../../source/cluster/record/addon-images';
import { manifestFile } from '../../../source/steps/shared/manifest-step';
import type { Master } from '../../../source/inputs/master';
import type { DaemonSet } from '../../../source/kubernetes/masters/objects';
import { marked, nodesOf } from '../../../source/kubernetes/api/objects';
import { tillerObjects } from '../../../source/kubernetes/addons/tiller';
import { toYaml } from '../../../source/formats/yaml';
import { MASTERS } from '../install/etcd-host';
import { installed, type Installed } from '../readd/installed';
import { remove, threeMasters } from './grow-host';

const FILE = manifestFile('tiller', '').path;
let made: Installed;

beforeAll(async () => {
  made = await installed();
});

/** What an installation with these other masters applies; the image is not the default one. */
function manifest(others: readonly Master[]) {
  const images = { ...made.settings.images, tiller: 'registry.example/own/tiller:v2.16.1' };
  return tillerObjects({ ...made.settings, images, others }, MASTERS[0]).map(marked);
}

type Fields = Readonly<Record<string, unknown>>;
const isFields = (value: unknown): value is Fields => value instanceof Object && !Array.isArray(value);

/** A JSON merge patch (RFC 7386), without deletions. */
function merged(live: unknown, patch: unknown): unknown {
  if (!isFields(live) || !isFields(patch)) return patch;
  const changed = Object.entries(patch).map(([key, value]) => [key, merged(live[key], value)] as const);
  return { ...live, ...Object.fromEntries(changed) };
}

function withTiller(deployment: object | undefined) {
  const host = threeMasters(made);
  if (deployment !== undefined) host.objects.set(TILLER, deployment);
  return host.answer(/^kubectl .* patch deployment tiller-deploy /, ({ args }) => {
    host.objects.set(TILLER, merged(host.objects.get(TILLER), JSON.parse(args.at(-1) ?? '')) as object);
    return {};
  });
}

it('tiller is bound to the names of the masters, because a worker can give itself any label', () => {
  const { affinity } = (manifest(MASTERS.slice(1)).at(-1) as DaemonSet).spec?.template?.spec ?? {};
  expect(nodesOf(affinity)).toEqual(['master1', 'master2', 'master3']);
  expect(JSON.stringify(affinity)).not.toContain('matchExpressions');
});

it('after a removal, tiller is as an installation of the remaining masters would deploy it', async () => {
  const [before, after] = [manifest(MASTERS.slice(1)), manifest([MASTERS[1]])];
  const host = withTiller(before.at(-1));
  host.put(FILE, toYaml(...before));
  await remove(host, ['master3']);
  expect(host.objects.get(TILLER)).toEqual(after.at(-1));
  expect(host.text(FILE)).toBe(toYaml(...after));
});

it.each([
  ['deleted', () => undefined],
  ["the site's own", () => ({ ...manifest(MASTERS.slice(1)).at(-1), metadata: { name: 'tiller-deploy' } })],
  ['free to run anywhere', () => ({ ...manifest([]).at(-1), spec: { template: { spec: {} } } })],
])('a tiller that is %s is left alone', async (_, deployment) => {
  expect(await remove(withTiller(deployment()), ['master3'])).not.toContain('masters-tiller');
});
