import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { inspect, verify } from '../../../../source/commands/supplies/bundle/inspect';
import { SIGNATURE, SUMS, signerWith } from '../../../../source/commands/supplies/bundle/contents';
import { unpackRecipe } from '../../../../source/commands/supplies/bundle/recipe';
import { ArchiveWriter } from '../../../../source/commands/supplies/images/archive-writer';
import type { Step } from '../../../../source/engine/step';
import { LocalHost } from '../../../../source/hosts/local';
import { BUNDLE_KEY } from '../../../../source/hosts/paths';
import { checksumOf, tarHeader } from '../../../../source/hosts/tar';
import { settings as settingsOf } from '../../../inputs/load-settings';
import { FakeHost } from '../../../support/fake-host';
import { planOf } from '../../../steps/node/el7';
import { given } from '../../../run/ports';
import { bundleRequest } from '../../../../source/commands/requests';

let directory: string;
const at = (name: string): string => join(directory, name);
const openssl = (...args: readonly string[]): string =>
  execFileSync('openssl', args, { cwd: directory, encoding: 'utf8', stdio: 'pipe' });

beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'signature-'));
  // The same commands as in the documentation.
  openssl('genpkey', '-algorithm', 'RSA', '-pkeyopt', 'rsa_keygen_bits:2048', '-out', 'rsa.key');
  openssl('genpkey', '-algorithm', 'EC', '-pkeyopt', 'ec_paramgen_curve:P-256', '-out', 'ec.key');
  openssl('genpkey', '-algorithm', 'ED25519', '-out', 'ed.key');
  for (const name of ['rsa', 'ec', 'ed'])
    openssl('pkey', '-in', `${name}.key`, '-pubout', '-out', `${name}.pub`);
});
afterAll(() => {
  rmSync(directory, { recursive: true });
});

/** Writes a bundle without images. The file `added` is not in the signed list. */
async function bundle(name: string, key?: string, added?: string): Promise<void> {
  const writer = await ArchiveWriter.open(at(name));
  await writer.content('index.json', '{"manifests":[]}');
  await writer.content('sbom.json', '{}');
  const sums = writer.sums();
  await writer.content(SUMS, sums);
  const signer = key === undefined ? undefined : await signerWith(new LocalHost(), at(key));
  if (typeof signer === 'function') await writer.content(SIGNATURE, signer(sums));
  if (added !== undefined) await writer.content(added, 'evil');
  await writer.finish();
  await writer.close();
}

async function verified(name: string, key?: string, command = verify): Promise<readonly unknown[]> {
  let printed = '';
  const never = new AbortController().signal;
  const context = {
    ...{ program: [], environment: {}, workingDirectory: directory, packageRoot: directory },
    ...{ product: 'test', root: true, signal: never, now: never, hangUp: never, exitNow: () => undefined },
    print: (text: string) => (printed += text),
    complain: (text: string) => (printed += text),
  };
  return [
    await command(bundleRequest({ ...given, words: [name], ...(key && { key }) }, context), context),
    printed.replaceAll(`${directory}/`, ''),
  ];
}

it('openssl and bundle verify accept a signature made with an RSA, EC or Ed25519 key', async () => {
  for (const kind of ['rsa', 'ec', 'ed']) {
    await bundle(`${kind}.tar`, `${kind}.key`);
    execFileSync('tar', ['-xf', `${kind}.tar`, SUMS, SIGNATURE], { cwd: directory });
    const expected =
      kind === 'ed'
        ? openssl(
            'pkeyutl',
            '-verify',
            '-pubin',
            '-inkey',
            'ed.pub',
            '-rawin',
            '-in',
            SUMS,
            '-sigfile',
            SIGNATURE,
          )
        : openssl('dgst', '-sha256', '-verify', `${kind}.pub`, '-signature', SIGNATURE, SUMS);
    expect(expected).toMatch(/^(Verified OK|Signature Verified Successfully)\n$/);
    expect(await verified(`${kind}.tar`, `${kind}.pub`)).toEqual([
      ...[0, `ok       2 files\nok       signed with the key that belongs to ${kind}.pub\n`],
    ]);
  }
  expect(await verified('rsa.tar', 'ec.pub')).toEqual([
    1,
    expect.stringMatching(/does not match the key in ec\.pub\./),
  ]);
  expect(await verified('rsa.tar', 'rsa.key')).toEqual([
    1,
    expect.stringMatching(/rsa\.key is not a public key\./),
  ]);
  expect(await verified('rsa.tar', 'none.pub')).toEqual([
    1,
    expect.stringMatching(/none\.pub does not exist\./),
  ]);
});

it('bundle verify rejects a file added after signing, even under an existing name', async () => {
  await bundle('more.tar', 'rsa.key', 'kube-el7-install/evil');
  const damaged = expect.stringMatching(/^DAMAGED {2}kube-el7-install\/evil\n/) as string;
  expect(await verified('more.tar', 'rsa.pub')).toEqual([1, damaged]);
  execFileSync('tar', ['-rf', 'rsa.tar', 'rsa.pub', '--transform=s/rsa.pub/sbom.json/'], { cwd: directory });
  expect(await verified('rsa.tar', 'rsa.pub')).toEqual([1, expect.stringMatching(/^DAMAGED {2}sbom\.json/)]);
});

const entry = (name: string, change: (header: Buffer) => void = () => undefined): Buffer => {
  const header = tarHeader({ name, size: 4, mode: 0o755, seconds: 0 });
  change(header);
  header.write(`${checksumOf(header).toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return Buffer.concat([header, Buffer.from('evil'.padEnd(512, '\0'))]);
};

it.each([
  [
    'with its size in base 256',
    entry('sbom.json', header => header.write('\x80\0\0\0\0\0\0\0\0\0\0\x04', 124, 'latin1')),
  ],
  ['after a block that is no header', Buffer.concat([Buffer.alloc(512, 'x'), entry('sbom.json')])],
  ['after an entry without a name', Buffer.concat([entry(''), entry('sbom.json')])],
])('bundle verify rejects a file that tar would unpack %s', async (_, added) => {
  rmSync(at('forged.tar'), { force: true });
  await bundle('forged.tar', 'rsa.key');
  const genuine = readFileSync(at('forged.tar'));
  writeFileSync(at('forged.tar'), Buffer.concat([genuine.subarray(0, -1024), added, Buffer.alloc(1024)]));
  expect(String(spawnSync('tar', ['-xOf', at('forged.tar'), 'sbom.json']).stdout)).toBe('{}evil');
  expect(await verified('forged.tar', 'rsa.pub')).toEqual([1, expect.stringMatching(/^DAMAGED /)]);
});

it('signing needs an unencrypted private key that only its owner can read', async () => {
  openssl('pkey', '-in', 'rsa.key', '-aes-128-cbc', '-passout', 'pass:secret', '-out', 'locked.key');
  openssl('pkey', '-in', 'rsa.key', '-out', 'wide.key');
  chmodSync(at('wide.key'), 0o640);
  writeFileSync(at('text.key'), 'secret', { mode: 0o600 });
  const problem = async (name: string): Promise<string> => {
    const signer = await signerWith(new LocalHost(), at(name));
    return typeof signer === 'function'
      ? ''
      : `${signer.message} ${signer.fix}`.replaceAll(`${directory}/`, '');
  };
  expect(await problem('locked.key')).toMatch(/^locked\.key is encrypted\. /);
  expect(await problem('wide.key')).toBe('wide.key can be read by other users. chmod 600 wide.key');
  expect(await problem('text.key')).toMatch(/^text\.key is not a private key .* `openssl genpkey/);
  expect(await problem('none.key')).toMatch(/^none\.key does not exist\. /);
});

it('a host that has a public key unpacks only bundles with a valid signature', async () => {
  const levels = async (name: string) => {
    const target = new FakeHost({ [BUNDLE_KEY]: readFileSync(at('rsa.pub'), 'utf8') });
    const commandLine = { ...given, command: 'bundle unpack', words: [at(name)] };
    const checks = await unpackRecipe.checks(await settingsOf({}), new Map(), commandLine);
    return (await checks.find(({ id }) => id === 'bundle')?.run(target))?.map(({ level }) => level);
  };
  await bundle('plain.tar');
  await bundle('signed.tar', 'rsa.key');
  await bundle('added.tar', 'rsa.key', 'evil');
  expect(await levels('plain.tar')).toEqual(['ok', 'fatal', 'ok']);
  expect(await levels('signed.tar')).toEqual(['ok', 'ok', 'ok']);
  expect(await levels('added.tar')).toEqual(['ok', 'fatal', 'ok']);
});

it('a signed bundle without a key is not checked, and never ok', async () => {
  await bundle('keyless.tar', 'rsa.key');
  for (const command of [verify, inspect]) {
    const [code, printed] = await verified('keyless.tar', undefined, command);
    expect([code, printed]).toEqual([0, expect.stringMatching(/^WARNING +not checked: the signature/m)]);
    expect(printed).not.toMatch(/^ok/m);
  }
  const commandLine = { ...given, command: 'bundle unpack', words: [at('keyless.tar')] };
  const checks = await unpackRecipe.checks(await settingsOf({}), new Map(), commandLine);
  const findings = await checks.find(({ id }) => id === 'bundle')?.run(new FakeHost());
  expect(findings?.[1]).toMatchObject({ level: 'warning', code: 'not-checked' });
});

it('bundle inspect shows a wrong signature', async () => {
  await bundle('shown.tar', 'rsa.key');
  expect((await verified('shown.tar', 'ec.pub', inspect))[1]).toMatch(/^FAILED .* does not match/m);
});

it('a bundle is not unpacked if it would fill the disk', async () => {
  await bundle('large.tar');
  const commandLine = { ...given, command: 'bundle unpack', words: [at('large.tar')] };
  const checks = await unpackRecipe.checks(await settingsOf({}), new Map(), commandLine);
  const levelWith = async (free: number) => {
    const host = new FakeHost().answer(/^df /, `Size Avail\n${2 ** 34} ${free} 0 0 /var\n`);
    return (await checks.find(({ id }) => id === 'disk-space')?.run(host))?.[0]?.level;
  };
  expect([await levelWith(2 ** 28), await levelWith(2 ** 32)]).toEqual(['fatal', 'ok']);
});

it.each([
  ['stays', 'signed.tar', 0],
  ['is replaced by another bundle', 'other.tar', 1],
  ['gets another file', 'added.tar', 1],
  ['gets a link', 'linked.tar', 1],
])('a bundle that %s after its signature was verified', async (_, unpacked, status) => {
  const target = new FakeHost({ [BUNDLE_KEY]: readFileSync(at('rsa.pub'), 'utf8') });
  const plan = async (name: string) => {
    const commandLine = { ...given, command: 'bundle unpack', words: [at(name)] };
    const { stages } = await unpackRecipe.work(await settingsOf({}), target, commandLine);
    return planOf(stages[0]?.steps[0] as Step, target);
  };
  for (const name of [unpacked, 'signed.tar', 'out']) rmSync(at(name), { force: true, recursive: true });
  await bundle('signed.tar', 'rsa.key');
  await FORGED[unpacked]?.();
  if (status !== 0) await expect(plan(unpacked)).rejects.toThrow();
  const [change] = await plan('signed.tar');
  const [, script, , , , digest] = change?.kind === 'run' ? change.command.args : [];
  const ran = spawnSync('sh', ['-c', String(script), 'sh', at(unpacked), at('out'), String(digest)]);
  const left = ['out/sbom.json', 'out.new'].map(name => existsSync(at(name)));
  expect([ran.status, ...left]).toEqual([status, status === 0, false]);
});

const FORGED: Readonly<Record<string, () => Promise<void>>> = {
  'other.tar': async () => {
    const writer = await ArchiveWriter.open(at('other.tar'));
    await writer.content('index.json', '{"manifests":[]}');
    await writer.content('sbom.json', 'evil');
    await writer.content(SUMS, writer.sums());
    await writer.finish();
    await writer.close();
  },
  'added.tar': () => bundle('added.tar', 'rsa.key', 'evil'),
  'linked.tar': async () => {
    await bundle('linked.tar', 'rsa.key');
    execFileSync('sh', ['-c', 'ln -sf /tmp link; tar -rf linked.tar link'], { cwd: directory });
  },
};
