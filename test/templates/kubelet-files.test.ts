import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { templateText } from '../../source/kubernetes/yaml';
import { temporaryDirectory } from '../support/temporary-directory';

type Files = Readonly<Record<string, string>>;

const CURRENT = 'kubelet-client-current.pem';
const LATEST = 'kubelet-client-2027.pem';

/** The files in the kubelet's pki after the script. */
function after(action: string, files: Files): Files {
  const ROOT = temporaryDirectory();
  const pki = join(ROOT, 'var/lib/kubelet/pki');
  mkdirSync(pki, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(pki, name), text);
  if (LATEST in files) symlinkSync(join(pki, LATEST), join(pki, CURRENT));
  const options = { env: { ...process.env, ROOT }, stdio: 'pipe' } as const;
  execFileSync('sh', ['-c', templateText('kubelet-files.sh'), 'sh', action], options);
  return Object.fromEntries(readdirSync(pki).map(name => [name, readFileSync(join(pki, name), 'utf8')]));
}

it('leaves intact files as they are, and also those that a running kubelet is writing', () => {
  const files = { 'kubelet.crt': 'a', 'kubelet.key': 'b', 'kubelet-client-2028.pem': 'c', [LATEST]: 'd' };
  expect(after('repair', files)).toEqual({ ...files, [CURRENT]: 'd' });
  expect(after('sync', { 'kubelet.crt': '' })).toEqual({ 'kubelet.crt': '' });
});

it('makes room for a new serving certificate, and keeps a file that has content', () => {
  expect(after('repair', { 'kubelet.crt': '', 'kubelet.key': 'b' })).toEqual({ 'kubelet.key.unpaired': 'b' });
});

it('replaces an empty client certificate with the most recent other one, or with none', () => {
  const earlier = { 'kubelet-client-2025.pem': 'a', 'kubelet-client-2026.pem': 'b' };
  expect(after('repair', { ...earlier, [LATEST]: '' })[CURRENT]).toBe('b');
  expect(after('repair', { [LATEST]: '' })).toEqual({ [LATEST]: '' });
});
