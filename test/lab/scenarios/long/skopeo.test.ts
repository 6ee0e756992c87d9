import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { BUNDLE_REGISTRY } from '../../../../source/hosts/paths';
import { startServer, stopServers } from '../../artifacts/server';
import { statusOf } from '../../artifacts/servers';
import { perform } from '../../hosts/command';
import { Lab, type LabHost } from '../../lab';
import { createBundles } from '../closed-site';
import { complaint, freshHost, home, install, writeVariables } from '../support';

describe('skopeo, as an independent client', () => {
  const folder = mkdtempSync(join(tmpdir(), 'kube-el7-install-skopeo-'));
  let lab: Lab;
  let host: LabHost;
  let flags = '';
  /** The cluster's images without their registry, such as pause:3.2. */
  let names: readonly string[] = [];

  /** Copies an image, which verifies each of its parts, and returns the digest of its configuration. */
  async function read(image: string): Promise<string> {
    const copy = join(folder, 'copy');
    rmSync(copy, { recursive: true, force: true });
    await perform('skopeo', ['copy', '--quiet', '--src-tls-verify=false', image, `dir:${copy}`]);
    const manifest = readFileSync(join(copy, 'manifest.json'), 'utf8');
    return (JSON.parse(manifest) as { config: { digest: string } }).config.digest;
  }

  async function expectOriginals(place: (name: string) => string): Promise<void> {
    for (const name of names)
      expect(await read(place(name)), name).toBe(await read(`docker://${lab.registry.plain}/${name}`));
  }

  /** Starts a registry that accepts pushes, which the lab's own do not. */
  async function emptyRegistry(): Promise<string> {
    const address = `${lab.instance.gateway}:5001`;
    const storage = { filesystem: { rootdirectory: join(folder, 'storage') } };
    const content = JSON.stringify({ version: '0.1', storage, http: { addr: address } });
    writeFileSync(join(folder, 'registry.json'), content);
    await startServer(folder, {
      ...{ name: 'registry', program: 'docker-registry', content },
      parameters: ['serve', join(folder, 'registry.json')],
      answers: async () => expect(await statusOf(`http://${address}/v2/`)).toBe(200),
    });
    return address;
  }

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    host = await freshHost(lab, 'master1');
    flags = `--vip ${lab.vip.name} --from http://${lab.registry.plain}`;
    const stdout = await host.succeed(
      `cd ${home} && ./kube-el7-install images list --vip ${lab.vip.name} --output json`,
    );
    const { images } = JSON.parse(stdout) as { images: { image: string }[] };
    names = images.map(({ image }) => image.replace(`${lab.registry.plain}/`, ''));
    expect(names.length).toBeGreaterThan(8);
  });

  afterAll(async () => {
    await stopServers(folder);
    rmSync(folder, { recursive: true });
  });

  test('reads the archive of `images save`', async () => {
    expect(complaint(await install(host, `images save /root/images.tar ${flags}`))).toBe('');
    const file = join(host.rootPath, 'root/images.tar');
    await expectOriginals(name => `docker-archive:${file}:${lab.registry.plain}/${name}`);
  });

  test('reads what `images mirror` has pushed', async () => {
    const site = `${await emptyRegistry()}/site`;
    await writeVariables(lab, host, { variables: { DOCKER_REGISTRY: site } });
    expect(complaint(await install(host, `images mirror ${flags}`))).toBe('');
    await expectOriginals(name => `docker://${site}/${name}`);
  });

  test('reads the images of a bundle', async () => {
    const file = join(folder, 'site.tar');
    await createBundles(lab, { [file]: {} });
    await expectOriginals(name => `docker-archive:${file}:${BUNDLE_REGISTRY}/${name}`);
  });
});
