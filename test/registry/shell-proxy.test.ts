import { expect, it } from 'vitest';
import { ShellProxy } from '../../source/registry/shell-proxy';

const proxyOf = (environment, url = 'https://reg.corp.example:5000/') =>
  new ShellProxy(environment).to(new URL(url))?.reveal();

it.each([
  ['proxy:3128', 'http://proxy:3128/'],
  [' "HTTP://proxy:3128/" ', 'http://proxy:3128/'],
  ['http://CORP\\svc:a@proxy:3128', 'http://CORP%5Csvc:a@proxy:3128/'],
  ['http://CORP%5Csvc:a%40b@proxy:3128', 'http://CORP%5Csvc:a%40b@proxy:3128/'],
  ['me@corp:a#/?:50%@[fd00::1]:3128', 'http://me%40corp:a%23%2F%3F%3A50%25@[fd00::1]:3128/'],
  ['socks5h://proxy:1080', 'socks5://proxy:1080'],
])('the proxy %s is read', (value, url) => {
  expect(proxyOf({ https_proxy: value })).toBe(url);
  expect(new ShellProxy({ https_proxy: value }).warnings).toEqual([]);
});

it.each(['http://', 'proxy:port', 'proxy:99999', 'socks4://proxy', 'a b'])('the proxy %s is named', value => {
  expect(proxyOf({ https_proxy: value })).toBeUndefined();
  expect(new ShellProxy({ https_proxy: value }).warnings).toEqual([expect.stringMatching(/^https_proxy /)]);
});

it.each([
  [{ HTTPS_PROXY: 'a', https_proxy: 'b' }, 'http://a/'],
  [{ HTTPS_PROXY: '', https_proxy: 'b', ALL_PROXY: 'c' }, 'http://b/'],
  [{ http_proxy: 'a', all_proxy: 'c' }, 'http://c/'],
  [{ http_proxy: 'a' }, undefined],
])('of %j, HTTPS uses %s', (environment, url) => {
  expect(proxyOf(environment)).toBe(url);
});

it.each([
  ...['*', 'corp.example', '.CORP.example', '*.corp.example', '.reg.corp.example', 'corp.example.']
    .concat(['a, corp.example', 'a corp.example', 'a;corp.example', 'https://reg.corp.example:5000/'])
    .map(none => [none, true]),
  ...['', 'orp.example', 'reg.corp.example:443', '10.0.0.0/8'].map(none => [none, false]),
])('no_proxy=%s exempts the registry: %s', (none, exempt) => {
  expect(proxyOf({ https_proxy: 'p', no_proxy: none }) === undefined).toBe(exempt);
});

it('no_proxy may name a network', () => {
  expect(proxyOf({ https_proxy: 'p', no_proxy: '10.0.0.0/8' }, 'https://10.1.2.3/')).toBeUndefined();
});
