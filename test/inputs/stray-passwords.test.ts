import { expect, it } from 'vitest';
import { parseArguments } from '../../source/commands/parse';
import { settings } from './load-settings';

it.each([['-pS3cretPw9'], ['--password', '-S3cretPw9']])(
  'the problem with %s does not repeat the password',
  (...words) => {
    const parsed = parseArguments(words, { terminal: false });
    expect(parsed.kind).toBe('problems');
    expect(JSON.stringify(parsed)).not.toContain('cretPw9');
  },
);

it('a password that was wrapped onto its own line is not repeated as a name', async () => {
  const refused = settings({ text: 'DOCKER_REGISTRY=r:5000\nUzNjcmV0UHc5eA==\n' });
  await expect(refused).rejects.toThrow(/not a known variable/);
  await expect(refused).rejects.not.toThrow(/UzNjcmV0/);
});
