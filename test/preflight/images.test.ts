import { describe, expect, it } from 'vitest';
import { images } from '../../source/preflight/images';
import { neededImages } from '../../source/registry/needed';
import type { HttpOutcome } from '../../source/engine/host';
import { Secret } from '../../source/engine/secret';
import { image, TYPES } from '../registry/stored';
import type { Stored } from '../registry/stored';
import { yumTable } from '../support/yum';
import { El7, settingsWith } from '../steps/node/el7';
import { settings as load } from '../inputs/load-settings';
import { found, levels } from './found';

const settings = await settingsWith();

/** A registry that answers everything with one manifest, and its data with what may be that. */
function manifest({ type, body }: Stored) {
  return { status: 200, headers: { 'content-type': type }, body, roundTripMs: 1 };
}

describe('images', () => {
  const answering = (status: (url: string) => number) =>
    new El7().respond(
      () => true,
      ({ url }): HttpOutcome => ({ ...manifest(image()), status: status(url) }),
    );

  it('passes if the registry has a manifest for every image', async () => {
    const [finding] = await found(
      images(settings),
      answering(() => 200),
    );
    expect(finding).toEqual({
      level: 'ok',
      message: `all ${neededImages(settings).length} images are in 10.0.0.5:5000`,
    });
  });

  it.each([
    ['localhost:5000', ['ok', 'warning']],
    ['127.0.0.1:5000/k8s', ['ok', 'warning']],
    ['127.0.0.1:5017', ['ok']],
    ['localhost.example:5000', ['ok']],
  ])('warns only if the registry at %s is local to this host: %j', async (address, expected) => {
    const other = await load({ text: `DOCKER_REGISTRY=${address}\n` });
    const host = answering(() => 200);
    expect(await levels(images(other), host)).toEqual(expected);
  });

  it('warns about a cloud login that expires within hours', async () => {
    const as = (username: string) =>
      images({
        ...settings,
        registry: { ...settings.registry, login: { username, password: new Secret('x') } },
      });
    const host = answering(() => 200);
    expect(await levels(as('AWS'), host)).toEqual(['ok', 'warning']);
    expect(await levels(as('_json_key'), host)).toEqual(['ok']);
  });

  it('requires the keepalived image only if keepalived holds the VIP', async () => {
    const images = async (more: object) => neededImages(await load({ vip: '10.0.0.100', ...more }));
    expect(await images({})).toContain('10.0.0.5:5000/keepalived:2.0.20');
    expect((await images({ platform: 'aws' })).join()).not.toContain('keepalived');
    expect(neededImages(settings).join()).not.toContain('keepalived');
  });

  it('names each missing image with its tag', async () => {
    const host = answering(url => (/coredns|etcd/.test(url) ? 404 : 200));
    const findings = await found(images(settings), host);
    expect(findings.map(one => one.message.replace(/: .*$/, ''))).toEqual(
      neededImages(settings).filter(image => /coredns|etcd/.test(image)),
    );
    expect(findings.every(one => one.level === 'fatal')).toBe(true);
  });

  it('finds an image that was copied with its upstream path', async () => {
    const other = await load({
      text: 'DOCKER_REGISTRY=10.0.0.5:5000/k8s\nKUBE_VERSION=1.21.14\nTILLER=no\n',
    });
    const isThere = (url: string) => !/\/(?:coredns|flannel)\//.test(url) || /coredns\/coredns/.test(url);
    const findings = await found(
      images(other),
      answering(url => (isThere(url) ? 200 : 404)),
    );
    const there = '10.0.0.5:5000/k8s/coredns/coredns:v1.10.1';
    expect(findings.map(({ fix }) => fix)).toEqual([
      `The registry has it as ${there}: set COREDNS_IMAGE=${there}.`,
      expect.stringMatching(/^Push it/),
    ]);
  });

  it('reports an unreachable registry once, and still lists the images', async () => {
    const host = new El7().respond(() => true, { error: 'connect ECONNREFUSED 10.0.0.5:5000' });
    const findings = await found(images(settings), host);
    expect(findings.map(one => one.level)).toEqual(['fatal']);
    expect(findings[0]?.message).toContain('ECONNREFUSED');
    for (const image of neededImages(settings))
      expect(findings[0]?.message).toContain(image.replace('10.0.0.5:5000/', ''));
  });

  it.each([
    [
      'is there',
      (host: El7) =>
        host.answer(/^docker info/, '{"ServerVersion":"1.13.1"}').answer(/^docker version/, 'go1.10.3\n'),
    ],
    ['is installed and does not run', (host: El7) => void host.packages.set('docker', '1.13.1')],
    ['yum will install', () => undefined],
    [
      'yum will install by another name',
      (host: El7) => host.answer(/ --assumeno /, yumTable({ Installing: [['docker-engine', '1.13.1']] })),
    ],
  ])(
    'refuses OCI images if the docker that %s is too old to pull them',
    async (_, prepare: (host: El7) => unknown) => {
      const host = new El7().respond(() => true, manifest(image(TYPES.ociImage)));
      prepare(host);
      const [finding] = await found(images(settings), host);
      expect(finding?.message).toMatch(/only as an OCI image, which docker 1\.13\.1 cannot pull/);
      expect(finding?.fix).toMatch(/skopeo copy --format v2s2/);
    },
  );

  it('accepts OCI images if docker is new enough', async () => {
    const host = new El7().respond(() => true, manifest(image(TYPES.ociImage)));
    host.packages.set('docker-ce', '19.03.15');
    expect(await levels(images(settings), host)).toEqual(['ok']);
  });

  it('is fatal, and names the file, if the CA file has no certificate', async () => {
    const registry = { ...settings.registry, plainHttp: false, caFile: '/root/ca.pem' };
    const host = new El7({ '/root/ca.pem': 'not a certificate' });
    const [finding] = await found(images({ ...settings, registry }), host);
    expect(finding?.level).toBe('fatal');
    expect(finding?.message).toContain('/root/ca.pem');
  });
});
