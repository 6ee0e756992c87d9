import { describe, expect, it } from 'vitest';
import { make } from '../support/certificates';
import { load, lookedUpHost, problems, settings } from './load-settings';

const R = 'DOCKER_REGISTRY=10.0.0.5:5000\n';

describe('the CA of a registry', () => {
  const { pem, key } = make({ name: 'Site CA', ca: true });
  const wrong = async (content: string | Buffer, registry = R) => {
    const text = `${registry}DOCKER_REGISTRY_CA=/ca.pem\n`;
    const loaded = await load({ text, host: lookedUpHost({ '/ca.pem': content }) });
    return 'problems' in loaded ? loaded.problems.map(problem => problem.wrong) : [];
  };

  it.each([
    ['one', pem],
    ['several, with words between', `# Site\n${pem}\nsubject=CN\n${pem}`],
    ['with the line ends of Windows', pem.replace(/\n/g, '\r\n')],
  ])('is a PEM file with certificates: %s', async (_, content) => {
    expect(await wrong(content)).toEqual([]);
  });

  it.each([
    ['nothing', '', /no PEM certificate/],
    ['DER', Buffer.from(pem.replace(/-.*-|\n/g, ''), 'base64').toString('latin1'), /is in DER form/],
    ['DER with several', Buffer.from('308202e406092a864886f70d010702a0', 'hex'), /PKCS #7 form/],
    ['PKCS #12', Buffer.from('3082098f0201033082094506', 'hex'), /PKCS #12/],
    ['base64 around it, from a Secret', Buffer.from(pem).toString('base64'), /in base64/],
    ['signs for line breaks, from JSON', pem.replace(/\n/g, '\\n'), /instead of line breaks/],
    ['half of one', pem.slice(0, 300), /that docker can read/],
    ['letters that are no certificate', pem.replace(/\nM/, '\nA'), /that docker can read/],
    ["OpenSSL's own form", pem.replace(/CERTIFICATE/g, 'TRUSTED CERTIFICATE'), /OpenSSL's own form/],
    ['a mark before it', `\uFEFF${pem}`, /byte order mark/],
    ['a mark before the first of two', `\uFEFF${pem}${pem}`, /byte order mark/],
    ['UTF-16', Buffer.from(pem, 'utf16le').toString(), /UTF-16/],
    ['blanks, as from a YAML file', pem.replace(/^/gm, '    '), /blanks before/],
    ["a Windows CA's bundle", pem.replace(/CERTIFICATE/g, 'PKCS7'), /PKCS #7/],
    ['two that were joined without a line break', `${pem}${pem.trimEnd()}${pem}`, /END line/],
    ['the private key, too', `${pem}${key.pem}`, /contains a private key/],
  ])('is refused with %s', async (_, content, reason) => {
    const [first, ...more] = await wrong(content);
    expect(first).toMatch(reason);
    expect(more).toEqual([]);
  });

  it.each(['docker.io/acme', 'index.docker.io/acme'])('is refused for %s', async address => {
    expect(await wrong(pem, `DOCKER_REGISTRY=${address}\n`)).toEqual([
      'is set for docker.io, where docker does not use it',
    ]);
    const found = await problems({ text: `DOCKER_REGISTRY=${address}\nDOCKER_REGISTRY_PLAIN_HTTP=yes\n` });
    expect(found.map(problem => problem.field)).toEqual(['DOCKER_REGISTRY_PLAIN_HTTP']);
  });

  it.each(['/dev/stdin', '/dev/fd/63'])('is refused in %s, because it is read again later', async path => {
    const text = `${R}DOCKER_REGISTRY_CA=${path}\n`;
    expect(await problems({ text, host: lookedUpHost({ [path]: pem }) })).toMatchObject([
      { field: 'DOCKER_REGISTRY_CA', wrong: 'is a pipe or standard input, not a regular file' },
    ]);
  });
});

it("commands that pull nothing do not need the registry's CA and password files", async () => {
  const text = `${R}DOCKER_REGISTRY_CA=/ca.pem\nDOCKER_REGISTRY_USER=a\nDOCKER_REGISTRY_PASSWORD_FILE=/password\n`;
  expect((await problems({ text })).map(({ wrong }) => wrong)).toEqual([
    'does not exist on master1',
    'does not exist on master1',
  ]);
  const { registry } = await settings({ text, registry: 'optional' });
  expect(registry).toEqual({ address: '10.0.0.5:5000', plainHttp: false });
});

it.each<[string, Buffer, string | undefined]>([
  ['colons, percent signs and umlauts', Buffer.from('50%:Grüße:x\r\n'), '50%:Grüße:x'],
  [
    "Google's key file for _json_key",
    Buffer.from('{\n  "type": "service_account"\n}\n'),
    '{\n  "type": "service_account"\n}',
  ],
  ['a key in base64, on several lines', Buffer.from(`${'k'.repeat(76)}\nAA==\n`), `${'k'.repeat(76)}AA==`],
  ['the characters of ISO 8859-1', Buffer.from('Grüße\n', 'latin1'), undefined],
  ['UTF-16, as PowerShell writes it', Buffer.from('\ufeffhunter2\r\n', 'utf16le'), undefined],
])('a password file with %s is read if it is UTF-8, and refused otherwise', async (_, content, password) => {
  const text = `${R}DOCKER_REGISTRY_USER=a\nDOCKER_REGISTRY_PASSWORD_FILE=/password\n`;
  const loaded = await load({ text, host: lookedUpHost().put('/password', content, 0o600) });
  if (password === undefined) {
    expect(loaded).toMatchObject({
      problems: [{ wrong: expect.stringContaining('not in UTF-8') as string }],
    });
  } else expect('settings' in loaded && loaded.settings.registry.login?.password.reveal()).toBe(password);
});

it("docker's config.json is refused as a password file, unlike Google's JSON key file", async () => {
  const text = `${R}DOCKER_REGISTRY_USER=a\nDOCKER_REGISTRY_PASSWORD_FILE=/password\n`;
  const host = lookedUpHost().put('/password', '{"auths": {"r:5000": {"auth": "YTpi"}}}', 0o600);
  expect((await problems({ text, host })).map(({ wrong }) => wrong)).toEqual([
    "is a JSON file without a key, such as docker's own with logins",
  ]);
});

it('an unquoted dollar sign in a Harbor user name causes one problem, not two', async () => {
  const text = `${R}DOCKER_REGISTRY_USER=robot$puller\nDOCKER_REGISTRY_PASSWORD_FILE=/password\n`;
  const host = lookedUpHost().put('/password', 'hunter2', 0o600);
  expect((await problems({ text, host })).map(({ field }) => field)).toEqual(['DOCKER_REGISTRY_USER']);
});

it.each([
  ['/mnt/repository', 'file:///mnt/repository'],
  ['http://mirror/el7/repodata/repomd.xml', 'http://mirror/el7'],
  [
    'https://node:canary@mirror/el7',
    'none: write a .repo file with username= and password= to /etc/yum.repos.d of each host',
  ],
  ['http://mirror/kubernetes.repo', 'the URL after baseurl= in that file'],
])('the yum repository %s is refused with a suggested fix', async (value, right) => {
  const found = await problems({ text: `${R}YUM_REPOSITORY=${value}\n` });
  expect(found.map(problem => problem.right)).toEqual([right]);
});
