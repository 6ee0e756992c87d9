import { describe, expect, it } from 'vitest';
import { MAKES } from './makes';
import { NEW, OLD, UNKNOWN, ETCD, reason, start } from './real';
import type { Make, Respond } from './standins';
import { CONFIGURATION, digestOf, image, list, SIGNED, TYPES } from './stored';
import type { Stored } from './stored';
import { readManifest } from '../../source/registry/manifest';
import { containerdRuntime } from '../../source/runtime/containerd';
import { abilities } from '../../source/runtime/docker/images';

describe('manifest formats', () => {
  const holding = (...stored: readonly Stored[]) =>
    start({ make: MAKES.distribution, images: { [ETCD]: stored } });
  const ociIndex = () => list(['linux/amd64'], { type: TYPES.ociIndex, of: image(TYPES.ociImage) });

  it.each([
    ['schema 2', [image()]],
    ['a list', list(['linux/arm64', 'linux/amd64'])],
    ['schema 1', [SIGNED]],
    ['schema 1 of a type that says little', [{ ...SIGNED, type: 'application/json' }]],
  ])('every docker pulls %s', async (_, stored) => {
    expect(await reason(await holding(...stored), false, NEW)).toBe('');
    expect(await reason(await holding(...stored), false, OLD)).toBe('');
  });

  it('a manifest with the wrong Content-Type is reported with a hint about its mediaType', () => {
    const answer = { headers: { 'content-type': 'text/plain' }, body: image().body };
    expect(JSON.stringify(readManifest(answer, abilities(NEW)))).toContain('that is its mediaType');
  });

  it.each([
    ['an OCI image', [image(TYPES.ociImage)]],
    ['an OCI index', ociIndex()],
  ])('docker 1.13 to 18.09 do not pull %s, and 19.03 does', async (_, stored) => {
    const registry = await holding(...stored);
    expect(await reason(registry, false, OLD)).toMatch(/OCI image, which docker 1\.13\.1 cannot pull/);
    expect(await reason(registry, false, { ...OLD, version: '18.09.9' })).toMatch(/OCI image/);
    expect(await reason(registry, false, { ...OLD, version: '19.03.0' })).toBe('');
    expect(await reason(registry, false, UNKNOWN)).toBe('');
  });

  it('docker 1.13 does not pull a list of OCI images either', async () => {
    const registry = await holding(...list(['linux/amd64'], { of: image(TYPES.ociImage) }));
    expect(await reason(registry, false, OLD)).toMatch(/OCI image/);
    expect(await reason(registry, false, NEW)).toBe('');
  });

  it('an OCI image is recognized even if the registry answers 404 to older Accept types', async () => {
    const make: Make = {
      answers: ({ accepted, path }, respond) => {
        const hidden = path.includes('/manifests/') && !accepted.includes(TYPES.ociImage);
        if (hidden) respond(404, {}, '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}');
        return hidden;
      },
    };
    const registry = await start({ make, images: { [ETCD]: [image(TYPES.ociImage)] } });
    expect(await reason(registry, false, OLD)).toMatch(/OCI image, which docker 1\.13\.1 cannot pull/);
    expect(await reason(registry, false, NEW)).toBe('');
  });

  it.each([
    [
      'for other platforms',
      list(['linux/arm64', 'windows/amd64']),
      /for linux\/arm64, windows\/amd64, but not for linux\/amd64/,
    ],
    ['without its type', [{ ...image(), type: '' }], /Content-Type/],
    ['as some text', [{ ...image(), type: 'text/plain' }], /sends it as text\/plain/],
    ['of another type than it says', [{ ...image(), type: TYPES.ociImage }], /which docker refuses/],
    ['with a page in its place', [{ type: 'text/html', body: '<html>Sign in</html>' }], /a web page/],
    ['with half of it', [{ ...image(), body: '{"schemaVersion":2,' }], /not a manifest/],
    ['that is a chart', [chart()], /another type.*helm/],
    ['that is a chart in an OCI manifest', [chart(TYPES.ociImage)], /another type.*helm/],
  ])('docker does not pull a manifest %s', async (_, stored, wrong) => {
    expect(await reason(await holding(...stored), false)).toMatch(wrong);
  });

  it.each([
    ['{"architecture":"arm64","os":"linux"}', 'is for arm64, and these hosts are amd64'],
    ['{"architecture":"amd64","os":"windows"}', 'is for Windows, and these hosts are Linux'],
    ['{"architecture":"x86_64","os":""}', ''],
    ['{"architecture":""}', ''],
  ])('an image with the configuration %s is refused only for another platform', async (body, wrong) => {
    const make: Make = {
      answers: ({ path }, respond) => {
        if (path.includes('/blobs/')) respond(200, {}, body);
        return path.includes('/blobs/');
      },
    };
    expect(await reason(await start({ make }), false)).toBe(wrong);
  });

  it.each([
    ['names no platforms', list(['/']), /list without platforms, which docker 20\.10\.24/],
    [
      'has another list',
      [outer(list(['linux/amd64'])[0]), ...list(['linux/amd64'])],
      /list of manifest lists/,
    ],
  ])('docker before 23.0 does not pull a manifest list that %s', async (_, stored, wrong) => {
    const registry = await holding(...stored);
    expect(await reason(registry, false)).toMatch(wrong);
    expect(await reason(registry, false, { ...NEW, version: '23.0.6' })).toBe('');
  });

  it('docker before 23 does not unpack zstd layers', async () => {
    const type = 'application/vnd.oci.image.layer.v1.tar+zstd';
    const { body } = image(TYPES.ociImage);
    const layers = `[{"mediaType":"${type}","size":1,"digest":"${digestOf(CONFIGURATION)}"}]`;
    const registry = await holding({ type: TYPES.ociImage, body: body.replace('[]', layers) });
    expect(await reason(registry, false)).toMatch(/zstd.*docker 20\.10\.24/);
    expect(await reason(registry, false, { ...NEW, version: '23.0.6' })).toBe('');
  });

  it('an image with a missing layer is refused, unless a cache can still fetch the layer', async () => {
    const { type, body } = image();
    const stored = { type, body: body.replace('[]', `[{"digest":"${digestOf('layer')}"}]`) };
    expect(await reason(await holding(stored), false)).toMatch(/layers cannot be pulled: .* 404 to blobs\//);
    // The second case is a proxy that does not answer HEAD.
    for (const [status, headers] of [[404], [307, { Location: 'http://127.0.0.1:1/' }]] as const) {
      const answers: Make['answers'] = ({ method, path }, respond) => {
        const isLayer = path.endsWith(digestOf('layer'));
        if (isLayer && method === 'HEAD') respond(status, headers);
        else if (isLayer) respond(206, {}, 'l');
        return isLayer;
      };
      expect(await reason(await start({ make: { answers }, images: { [ETCD]: [stored] } }), false)).toBe('');
    }
  });

  it('docker 26 does not pull schema 1', async () => {
    expect(await reason(await holding(SIGNED), false, { ...NEW, version: '26.1.4' })).toMatch(/schema 1/);
  });

  it('each type is sent in its own Accept header, as registries up to 2.5 require', async () => {
    const seen: string[] = [];
    const make: Make = {
      answers: ({ accepted, path }) => {
        if (path.includes('/manifests/')) seen.push(...accepted);
        return false;
      },
    };
    await reason(await start({ make }), false, OLD);
    expect(seen).toEqual([TYPES.image, TYPES.list, TYPES.signed, 'application/json']);
  });
});

describe("the HEAD request for a tag's digest, sent by docker 20.10 and later", () => {
  const answering = (method: string, path: RegExp, ...answer: Parameters<Respond>): Make => ({
    answers: (asked, respond) => {
      const fits = asked.method === method && path.test(asked.path);
      if (fits) respond(...answer);
      return fits;
    },
  });

  it.each([400, 403, 404, 405, 500, 501])('is ignored if it is answered with %i', async status => {
    const registry = await start({ make: answering('HEAD', /manifests/, status) });
    expect(await reason(registry, false)).toBe('');
  });

  it.each([
    [404, /answers 404 to HEAD/],
    [405, /^$/],
  ])('must not get 404 with containerd, but may get 405: %i', async (status, expected) => {
    const registry = await start({ make: answering('HEAD', /manifests/, status) });
    expect(await reason(registry, false, { ...NEW, version: '1.6.33' }, ETCD, containerdRuntime)).toMatch(
      expected,
    );
  });

  it('fails the pull if a proxy removes Content-Length, unlike with an older docker', async () => {
    const headers = {
      'Docker-Content-Digest': digestOf('x'),
      'Content-Type': TYPES.image,
      'Content-Length': '',
    };
    const registry = await start({ make: answering('HEAD', /manifests/, 200, headers) });
    expect(await reason(registry, false)).toMatch(/without Content-Length, which docker 20\.10\.24 requires/);
    expect(await reason(registry, false, { ...NEW, version: '19.03.15' })).toBe('');
  });

  it('falls back to the tag only if the error for the digest names a tag', async () => {
    const unknown = (detail: string) => `{"errors":[{"code":"MANIFEST_UNKNOWN","detail":${detail}}]}`;
    const seen = async (body: string) =>
      reason(await start({ make: answering('GET', /manifests\/sha256/, 404, {}, body) }), false);
    expect(await seen(unknown('{"Tag":"1"}'))).toBe('');
    expect(await seen(unknown('null'))).toMatch(/not in the registry/);
    expect(await seen('x')).toMatch(/not in the registry/);
  });
});

function chart(of?: string): Stored {
  const { type, body } = image(of);
  return {
    type,
    body: body.replace(/vnd.(?:docker.container.image|oci.image.config)/, 'vnd.cncf.helm.config'),
  };
}

function outer(of: Stored): Stored {
  return list(['linux/amd64'], { of })[0];
}
