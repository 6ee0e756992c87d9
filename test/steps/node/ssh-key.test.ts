import { spawnSync } from 'node:child_process';
import { mkdirSync, readFileSync, readlinkSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { OWN_SSH_KEY, OWN_SSH_PUBLIC_KEY } from '../../../source/hosts/paths';
import { sshKeyStage, withdrawKey } from '../../../source/steps/node/ssh-key';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { temporaryDirectory } from '../../support/temporary-directory';

const KEY = 'ecdsa-sha2-nistp256 AAAA kube-el7-install@master1';
const node = { hostname: 'worker1', address: '10.0.0.2' };
const [generate, authorize] = sshKeyStage([{ node, user: 'root', with: { password: 'canary' } }]).steps;

/** A host whose scripts really run, with a temporary home. */
function worker() {
  const home = temporaryDirectory();
  const host = new FakeHost({ [OWN_SSH_PUBLIC_KEY]: `${KEY}\n` }).answer(/^sh -c/, command => {
    const env = { PATH: process.env['PATH'], HOME: home };
    return { code: spawnSync(command.file, command.args, { env }).status };
  });
  return { host, home, file: join(home, '.ssh/authorized_keys') };
}

describe("this master's own ssh key", () => {
  it('is created only if a part of it is missing, before it is authorized on the other host', async () => {
    const whole = new FakeHost({ [OWN_SSH_KEY]: 'private', [OWN_SSH_PUBLIC_KEY]: KEY });
    await whole.makeDirectory('/root/.ssh', 0o700);
    expect(generate.plan(await generate.probe(whole))).toEqual([]);
    expect(generate.plan(await generate.probe(whole.drop(OWN_SSH_PUBLIC_KEY)))).toMatchObject([
      { kind: 'run' },
    ]);
    expect(authorize).toMatchObject({ host: 'worker1', after: [generate.id] });
  });

  it('is authorized once, in a private file', async () => {
    const { host, file } = worker();
    expect(await apply([authorize, authorize], host)).toEqual([authorize.id]);
    expect([readFileSync(file, 'utf8'), statSync(file).mode & 0o777]).toEqual([`${KEY}\n`, 0o600]);
    expect(host.executed.join()).not.toContain('canary');
  });

  it("is taken away again, and leaves the operator's keys and link", async () => {
    const { host, home, file } = worker();
    mkdirSync(join(home, '.ssh'));
    writeFileSync(join(home, 'keys'), 'ssh-rsa BBBB operator');
    symlinkSync('../keys', file);
    await apply([authorize], host);
    expect(readFileSync(file, 'utf8')).toBe(`ssh-rsa BBBB operator\n${KEY}\n`);
    expect(await apply([withdrawKey, withdrawKey], host)).toEqual([withdrawKey.id]);
    expect([readFileSync(file, 'utf8'), readlinkSync(file)]).toEqual(['ssh-rsa BBBB operator\n', '../keys']);
  });
});
