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
    ['nothing', '', /no certificate in PEM, DER or PKCS #7/],
    ['PKCS #12', Buffer.from('3082098f0201033082094506', 'hex'), /PKCS #12/],
    ['half of one', pem.slice(0, 300), /that docker can read/],
    ['letters that are no certificate', pem.replace(/\nM/, '\nA'), /that docker can read/],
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

it.each<[string, Buffer, string]>([
  ['colons, percent signs and umlauts', Buffer.from('50%:Grüße:x\r\n'), '50%:Grüße:x'],
  [
    "Google's key file for _json_key",
    Buffer.from('{\n  "type": "service_account"\n}\n'),
    '{\n  "type": "service_account"\n}',
  ],
  ['a key in base64, on several lines', Buffer.from(`${'k'.repeat(76)}\nAA==\n`), `${'k'.repeat(76)}AA==`],
  ['UTF-16, as PowerShell writes it', Buffer.from('\ufeffhunter2\r\n', 'utf16le'), 'hunter2'],
  ['an empty line first, and blanks of its own', Buffer.from('\r hunter2 \r'), ' hunter2 '],
])('a password file with %s is read', async (_, content, password) => {
  const text = `${R}DOCKER_REGISTRY_USER=a\nDOCKER_REGISTRY_PASSWORD_FILE=/password\n`;
  const loaded = await load({ text, host: lookedUpHost().put('/password', content, 0o600) });
  expect('settings' in loaded && loaded.settings.registry.login?.password.reveal()).toBe(password);
});

it('a password file in ISO 8859-1 is refused, and not read as another password', async () => {
  const text = `${R}DOCKER_REGISTRY_USER=a\nDOCKER_REGISTRY_PASSWORD_FILE=/password\n`;
  const host = lookedUpHost().put('/password', Buffer.from('Grüße\n', 'latin1'), 0o600);
  expect(await problems({ text, host })).toMatchObject([{ wrong: 'is not a text file in UTF-8' }]);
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
  [
    'https://node:canary@mirror/el7',
    'none: write a .repo file with username= and password= to /etc/yum.repos.d of each host',
  ],
  ['http://mirror/kubernetes.repo', 'the URL after baseurl= in that file'],
])('the yum repository %s is refused with a suggested fix', async (value, right) => {
  const found = await problems({ text: `${R}YUM_REPOSITORY=${value}\n` });
  expect(found.map(problem => problem.right)).toEqual([right]);
});
