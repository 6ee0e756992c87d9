import { expect, it } from 'vitest';
import { parseArguments } from '../../source/commands/parse';
import { printedBy } from '../support/printed';
import { temporaryDirectory } from '../support/temporary-directory';
import { settings } from './load-settings';

it.each([
  ['-pS3cretPw9'],
  ['--password', '-S3cretPw9'],
  ['--password S3cretPw9'],
  ['install --password S3cretPw9'],
  ['--ssh-user', 'bob:S3cretPw9'],
  ['bundle', 'verify', 'https://bob:S3cretPw9@files.example/site.tar'],
  ['plan', '--bundle', 'https://bob:S3cretPw9@files.example/site.tar'],
  ['plan', '--variables', 'https://bob:S3cretPw9@files.example/variables'],
])('the problem with %s does not repeat the password', (...words) => {
  const parsed = parseArguments(words, { terminal: false });
  expect(parsed.kind).toBe('problems');
  expect(JSON.stringify(parsed)).not.toContain('cretPw9');
});

it('a password that was wrapped onto its own line is not repeated as a name', async () => {
  const refused = settings({ text: 'DOCKER_REGISTRY=r:5000\nUzNjcmV0UHc5eA==\n' });
  await expect(refused).rejects.toThrow(/not a known variable/);
  await expect(refused).rejects.not.toThrow(/UzNjcmV0/);
});

it.each([
  [
    'images mirror --from https://bob:S3cretPw9@r.example',
    /--from "https:..\[secret\]@r.example".*\n.*docker login/,
  ],
  [`snapshot save --plan --copy-to smb://bob:S3cretPw9${'x'.repeat(60)}@nas/etcd`, /"smb:..\[secret\]@nas/],
  ['images verify --ssh --masters a,b --ssh-user bob:S3cretPw9', /--ssh-user "bob:\[secret\]"/],
  ['snapshot schedule --plan --ssh --ssh-user bob:S3cretPw9', /--ssh-user "bob:\[secret\]"/],
])('a login in an address is not repeated: %s', async (line, shown) => {
  const { printed } = await printedBy(temporaryDirectory(), ...line.split(' '));
  expect(printed).not.toContain('cretPw9');
  expect(printed).toMatch(shown);
});
