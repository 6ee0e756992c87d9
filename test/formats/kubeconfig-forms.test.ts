import { dump, load } from 'js-yaml';
import { expect, it } from 'vitest';
import { embeddedPair, kubeconfigIn, withClientPair } from '../../source/formats/kubeconfig';

const base64 = (text: string): string => Buffer.from(text).toString('base64');
const [CERTIFICATE, KEY] = [base64('certificate'.repeat(9)), base64('key'.repeat(30))];
const wrapped = (text: string, joint = '') => text.match(/.{1,70}/g)?.join(`${joint}\n      `);

const kubeconfig = (user: string): string =>
  `clusters:\n- name:  kubernetes\n  cluster: {server: "https://a.invalid"}\nusers:\n- name: u\n  user:\n    ${user}\n# end\n`;
const embedded = (value: (data: string) => string): string =>
  kubeconfig(`client-certificate-data: ${value(CERTIFICATE)}\n    client-key-data: ${value(KEY)}`);

it.each([
  ['a folded block', embedded(data => `>-\n      ${data}`)],
  ['a literal block', embedded(data => `|\n      ${wrapped(data)}`)],
  ['!!binary', embedded(data => `!!binary |\n      ${wrapped(base64(data))}`)],
  ['continued lines', embedded(data => `"${wrapped(data, '\\')}"`)],
  ['the next line', embedded(data => `\n      ${data}`)],
  ['JSON', `${JSON.stringify(load(embedded(data => data)), undefined, 4)}\n# end\n`],
])('reads and replaces a certificate and key in %s', (_, text) => {
  expect(embeddedPair(text)).toEqual({ certificate: CERTIFICATE, key: KEY });
  const renewed = withClientPair(text, 'bmV3', 'a2V5');
  expect(embeddedPair(renewed)).toEqual({ certificate: 'bmV3', key: 'a2V5' });
  expect(renewed).toContain('# end\n');
});

it('reads the paths of files, and does not embed a certificate beside them', () => {
  const text = kubeconfig('client-certificate: /a.crt\n    client-key: a.key');
  expect(kubeconfigIn(text)?.user).toEqual({ certificate: { path: '/a.crt' }, key: { path: 'a.key' } });
  expect(withClientPair(text, 'bmV3', 'a2V5')).toBe(text);
});

it('tells a text that is no kubeconfig from one without entries', () => {
  expect(['', 'text', dump({ users: 1 })].map(kubeconfigIn)).toEqual([
    undefined,
    undefined,
    { contexts: [], hasOthers: false },
  ]);
});
