import { cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { root, version } from '../../scripts/layout';
import { nodeRuntime, npmOfNode16 } from '../../scripts/runtimes';
import { patiently } from '../lab/patience';
import { packInto } from './installed';

const TARBALL = `./kube-el7-install-${version}.tgz`;
/** What a clone needs to be built and packed. */
const SOURCES = [
  ...['package.json', 'package-lock.json', 'tsconfig.json', '.gitignore', 'LICENSE'],
  ...['source', 'scripts', 'templates', 'recordings', 'variables', 'variables.external'],
];

let folder = '';
/** A stand-in for a registry without images. */
const registry = createServer((_, response) => response.writeHead(404).end());

/** Runs a command in a directory outside the checkout, as on EL7: with Node 16.20.2 and its npm 8. */
function run(directory: string, [file = '', ...args]: readonly string[], env: Record<string, string> = {}) {
  // `npm test` passes on its own prefix and paths in the environment.
  const inherited = Object.entries(process.env).filter(
    ([name]) => !name.startsWith('npm_') || /^npm_config_(registry|.*proxy|cafile|cache)$/.test(name),
  );
  return execa(file, args, {
    cwd: join(folder, directory),
    stdin: 'ignore',
    extendEnv: false,
    env: {
      ...Object.fromEntries(inherited),
      PATH: `${folder}/prefix/bin:/usr/bin:/bin`,
      npm_config_prefix: `${folder}/prefix`,
      npm_config_audit: 'false',
      npm_config_update_notifier: 'false',
      ...env,
    },
  });
}

/** A tarball needs neither a registry nor a cache. */
const offline = () => ({ npm_config_offline: 'true', npm_config_cache: `${folder}/cache` });

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'kube-el7-install-package-'));
  for (const name of ['prefix/bin', 'prefix/lib', 'tarball', 'git', 'repository'])
    await mkdir(join(folder, name), { recursive: true });
  const [node, npm] = await Promise.all([nodeRuntime('16.20.2'), npmOfNode16()]);
  await symlink(`${node}/bin/node`, `${folder}/prefix/bin/node`);
  for (const name of ['npm', 'npx'])
    await symlink(`${npm}/bin/${name}-cli.js`, `${folder}/prefix/bin/${name}`);
  await packInto(join(folder, 'tarball'));
  await new Promise<void>(resolve => registry.listen(0, '127.0.0.1', resolve));
}, patiently(120_000));

afterAll(async () => {
  registry.close();
  await rm(folder, { recursive: true, force: true });
});

/** npm installs the build tools into its clone, from its cache if it has them, and runs `prepare`. */
async function installedFromGit(): Promise<void> {
  for (const name of SOURCES)
    await cp(join(root, name), join(folder, 'repository', name), { recursive: true });
  const git = [
    'git',
    '-c',
    'user.name=test',
    '-c',
    'user.email=test@example.com',
    '-c',
    'commit.gpgsign=false',
  ];
  for (const words of [['init'], ['add', '.'], ['commit', '--message', 'The working tree']])
    await run('repository', [...git, ...words]);
  await writeFile(`${folder}/git/package.json`, '{"private":true}\n');
  await run('git', ['npm', 'install', `git+file://${folder}/repository`], {
    npm_config_prefer_offline: 'true',
  });
}

describe.each([
  ['tarball', () => Promise.resolve(), ['npx', '--yes', TARBALL]],
  ['git', installedFromGit, ['node_modules/.bin/kube-el7-install']],
])('the program installed from %s', (directory, prepare, start) => {
  const program = (...words: string[]) => run(directory, [...start, ...words], offline());

  beforeAll(prepare, patiently(300_000));

  it('shows a plan', async () => {
    const address = `127.0.0.1:${(registry.address() as AddressInfo).port}`;
    const { stdout } = await program('plan', '--docker-registry', address);
    expect(stdout).toContain(`${address}/etcd:3.5.33-0`);
    expect(stdout).toContain('kubeadm init');
  });

  it('replays the demo', async () => {
    const { stdout } = await program('replay', '--demo');
    expect(stdout).toMatch(/^This is a recording /);
    expect(stdout).toContain('install on master1');
  });
});

it('a global installation has the command and its man page, and prints the variables over its own file', async () => {
  await run('tarball', ['npm', 'install', '--global', TARBALL], offline());
  expect(await readFile(`${folder}/prefix/share/man/man8/kube-el7-install.8`, 'utf8')).toContain(
    '.SH COMMANDS',
  );
  const own = 'prefix/lib/node_modules/kube-el7-install';
  await run(own, ['sh', '-c', 'kube-el7-install variables --external > variables.external']);
  expect(await readFile(join(folder, own, 'variables.external'), 'utf8')).toBe(
    await readFile(join(root, 'variables.external'), 'utf8'),
  );
});
