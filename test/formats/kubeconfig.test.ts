import { expect, it } from 'vitest';
import {
  embeddedPair,
  kubeconfigTemplate,
  trustedCas,
  withClientPair,
  withTrust,
  kubeconfigIn,
} from '../../source/formats/kubeconfig';
import { toYaml } from '../../source/formats/yaml';

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** As root's kubeconfig is written; its values have single quotes. */
function written(ca: string, certificate: string, key: string): string {
  return toYaml(kubeconfigTemplate('administrator', 'https://10.0.0.1:6443'))
    .replace('{{ca}}', base64(ca))
    .replace('{{certificate}}', base64(certificate))
    .replace('{{key}}', base64(key));
}

it.each([
  ['as this installer writes it', (text: string) => text],
  ['as kubeadm writes it', (text: string) => text.replaceAll("'", '')],
  ['with double quotes', (text: string) => text.replaceAll("'", '"')],
])('reads and renews a kubeconfig %s, and leaves the rest as it is', (_, form) => {
  const text = form(written('ca', 'certificate', 'key'));
  expect(embeddedPair(text)).toEqual({ certificate: base64('certificate'), key: base64('key') });
  expect(trustedCas(text)).toBe('ca');
  const renewed = withTrust(withClientPair(text, base64('another one'), base64('its key')), base64('both'));
  expect(renewed).toBe(form(written('both', 'another one', 'its key')));
});

it.each([
  ['dev', 'kubernetes'],
  ['dev', 'prod'],
  ['kubernetes', 'prod'],
])('leaves the added cluster %s and its user unchanged if ours is called %s', (name, ours) => {
  const other = { 'certificate-authority-data': 'b3RoZXI=', server: 'https://dev' };
  const user = { 'client-certificate-data': 'b3RoZXI=', 'client-key-data': 'b3RoZXI=' };
  const own = kubeconfigTemplate('administrator', 'https://10.0.0.1:6443') as Record<string, object[]>;
  const merged = (ca: string, pair: string): string =>
    toYaml({
      ...own,
      clusters: [{ cluster: other, name: '{{other}}' }, ...(own['clusters'] ?? [])],
      users: [{ name: 'a', user }, ...(own['users'] ?? [])],
    })
      .replace(/(name|cluster): kubernetes$/gm, `$1: ${ours}`)
      .replace('{{other}}', name)
      .replace('{{ca}}', base64(ca))
      .replace('{{certificate}}', base64(pair))
      .replace('{{key}}', base64(pair));
  const text = merged('ca', 'pair');
  expect([trustedCas(text), embeddedPair(text).key]).toEqual(['ca', base64('pair')]);
  expect(withTrust(withClientPair(text, base64('new'), base64('new')), base64('both'))).toBe(
    merged('both', 'new'),
  );
  expect([text, written('ca', 'certificate', 'key')].map(one => kubeconfigIn(one)?.hasOthers)).toEqual([
    true,
    false,
  ]);
});
