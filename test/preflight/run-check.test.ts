import { expect, it } from 'vitest';
import { check, ok, warning } from '../../source/engine/check';
import type { HostReader } from '../../source/engine/host';
import { ask } from '../../source/hosts/ask';
import { unwitnessed } from '../../source/hosts/witness';
import { runCheck } from '../../source/preflight/run-check';
import { FakeHost } from '../support/fake-host';
import { answer } from '../support/http-answer';

const host = new FakeHost()
  .answer(/^ip /, { code: 1, stderr: 'Cannot open netlink socket\n' })
  .answer(/^getent /, { code: 2, stderr: 'sudo: unable to resolve host\n' })
  .answer('iptables-save', { code: 127, stderr: 'not found\n' })
  .answer('lvs', { code: 139 })
  .respond(/\/\/10\.0\.0\.1:/, answer({}))
  .respond(/\/\/10\.0\.0\.2:/, answer('', 403))
  .respond(/\/\/10\.0\.0\.3:/, { error: 'connect EHOSTUNREACH' });

const nodesAt = (from: HostReader, master: number, more: object = { certFile: '/admin.crt' }) =>
  from.request({ url: `https://10.0.0.${master}:6443/api/v1/nodes`, ...more });

function after(read: (from: HostReader) => Promise<unknown>, finding = ok('all is well')) {
  return runCheck(
    check('one', 'One', async from => (await read(from), finding)),
    host,
  );
}

it.each<[string, (from: HostReader) => Promise<unknown>]>([
  ['`ip -o link show` failed (Cannot open netlink socket)', from => ask(from, 'ip', ['-o', 'link', 'show'])],
  ['`lvs` was killed', from => ask(from, 'lvs', [])],
  ['10.0.0.2:6443 answered a request for nodes with the status 403', from => nodesAt(from, 2)],
  ['10.0.0.3:6443 did not answer a request for nodes (connect EHOSTUNREACH)', from => nodesAt(from, 3)],
])('a check is not ok if %s', async (cause, read) => {
  expect(await after(read)).toMatchObject([
    { level: 'warning', code: 'not-checked', message: `not checked: "One", because ${cause}` },
  ]);
});

it.each<[string, (from: HostReader) => Promise<unknown>]>([
  ['a program says no', from => ask(from, 'getent', ['hosts', 'nobody'])],
  ['a program is not installed', from => ask(from, 'iptables-save', [])],
  ['another master answers', from => Promise.all([nodesAt(from, 1), nodesAt(from, 3)])],
  ['a port scan finds nothing', from => nodesAt(from, 3, {})],
  ['it judges the silence itself', from => nodesAt(unwitnessed(from), 3)],
])('a check stays ok if %s', async (_, read) => {
  expect(await after(read)).toEqual([ok('all is well')]);
});

it('a check keeps the problem that it has found without an answer', async () => {
  const lost = warning('master3 is lost', 'Replace it.');
  expect(await after(from => nodesAt(from, 3), lost)).toEqual([lost]);
});
