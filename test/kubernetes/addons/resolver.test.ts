import { expect, it } from 'vitest';
import { localhostFault, parseResolver } from '../../../source/kubernetes/addons/resolver';

it.each([
  ['#\t127.0.0.1       localhost\r\n10.0.0.1 master1\r\n', 'absent'],
  ['10.0.0.1 master1 # was localhost\r\n', 'absent'],
  ['127.0.0.1 localhost\r\n', undefined],
  ['\ufeff127.0.0.1 localhost\r\n::1 localhost\r\n', 'absent'],
  ['\ufeff# hosts\r\n127.0.0.1 localhost\r\n', undefined],
])('reads a hosts file from Windows as the programs do: %j', (hosts, fault) => {
  expect(localhostFault(hosts)).toBe(fault);
});

it('ignores a server behind a byte order mark, as the kubelet does', () => {
  expect(parseResolver('\ufeffnameserver 10.0.0.1\nnameserver 10.0.0.2\n').nameservers).toEqual(['10.0.0.2']);
});
