import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { onTestFinished } from 'vitest';
import { runCommand } from '../../../../source/commands';
import { parseArguments } from '../../../../source/commands/parse';
import { WritableRegistry } from '../../../registry/writable';
import { temporaryDirectory } from '../../../support/temporary-directory';

/** A stand-in that is closed after the test. */
export async function started(login?: string) {
  const registry = await new WritableRegistry(login).start();
  onTestFinished(() => registry.close());
  return registry;
}

/** A user's machine, a source that has the cluster's images, and an empty target. */
export async function copying({ version = '1.20.2', source = undefined, target = undefined } = {}) {
  const home = temporaryDirectory();
  const [from, to] = [await started(source), await started(target)];
  const write = (path, content, mode = 0o600) => {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), typeof content === 'string' ? content : JSON.stringify(content), {
      mode,
    });
    return join(home, path);
  };
  const site = (address, more = '') =>
    write(
      'variables',
      `DOCKER_REGISTRY=${address}/site\nDOCKER_REGISTRY_PLAIN_HTTP=yes\nTILLER=no\nKUBE_VERSION=${version}\n${more}`,
    );
  const run = async (argv, environment = {}) => {
    const parsed = parseArguments(argv, { terminal: false });
    if (parsed.kind !== 'arguments') throw new Error(JSON.stringify(parsed));
    const never = new AbortController().signal;
    let printed = '';
    const code = await runCommand(parsed.arguments, {
      ...{ program: [], environment: { HOME: home, ...environment }, workingDirectory: home },
      ...{ packageRoot: home, product: 'test', root: false, exitNow: () => undefined },
      ...{ signal: never, now: never, hangUp: never },
      print: text => (printed += text),
      complain: text => (printed += text),
    });
    return { code, printed };
  };
  site(to.address);
  const { images } = JSON.parse((await run(['images', 'list', '--output', 'json'])).printed);
  for (const { image } of images) from.put(image.replace(`${to.address}/site`, 'old'));
  const mirror = (environment = {}, origin = `http://${from.address}`) =>
    run(['images', 'mirror', '--from', `${origin}/old`], environment);
  return { home, from, to, write, site, run, mirror };
}

/** Answers with an error in the form of registries. */
export function refuse(response, status, code = 'UNKNOWN', message = '', headers = {}) {
  return response.writeHead(status, headers).end(JSON.stringify({ errors: [{ code, message }] }));
}

export const basic = login => `Basic ${Buffer.from(login).toString('base64')}`;
export const auth = login => ({ auth: Buffer.from(login).toString('base64') });
