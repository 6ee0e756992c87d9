import { expect, it } from 'vitest';
import { Redactor } from '../../source/engine/redact';
import { isSilence, loginFailure, shellFailure, sudoFailure } from '../../source/hosts/ssh-failures';

const target = { name: 'worker1', address: '10.0.0.2', user: 'admin', keyFile: '/root/.ssh/site' };

it.each([
  'Permission denied (publickey).',
  'Host key verification failed.',
  'REMOTE HOST IDENTIFICATION HAS CHANGED',
  'Bad configuration option: x',
  'no matching cipher found',
  'Connection closed by 10.0.0.2',
  'you must have a tty',
  'Sorry, try again.',
  'a password is required',
  'Your password has expired.',
])('the mask for secrets leaves the advice on %j whole', stderr => {
  const result = { code: 1, stdout: '', stderr };
  const failures = [loginFailure(target, stderr), sudoFailure(target, stderr), shellFailure(target, result)];
  for (const { report } of failures)
    for (const text of [report.message, report.hint]) expect(new Redactor().text(text)).toBe(text);
});

const CLOSED = 'kex_exchange_identification: Connection closed by remote host';

it.each([
  [`channel 0: open failed: connect failed: No route to host\nstdio forwarding failed\n${CLOSED}`, true],
  [`nc: connect to 10.0.0.2 port 22 (tcp) failed: No route to host\n${CLOSED}`, true],
  [`Ncat: Connection timed out.\n${CLOSED}`, true],
  ['Connection timed out during banner exchange', true],
  [`channel 0: open failed: connect failed: Connection refused\nstdio forwarding failed\n${CLOSED}`, false],
  [CLOSED, false],
])('behind a proxy, %j means that nothing answers: %s', (stderr, isSilent) => {
  const { report } = loginFailure({ ...target, isProxied: true }, stderr);
  expect(isSilence(report)).toBe(isSilent);
  expect(report.message).toContain(isSilent ? 'cannot be reached' : 'closes ssh connections');
});

it.each([
  'ssh: connect to host bastion port 22: No route to host',
  'ssh: connect to host bastion port 22: Connection refused',
  'ssh: Could not resolve hostname bastion: Name or service not known',
])('%j of a jump host says nothing of the host behind it', line => {
  const { report } = loginFailure({ ...target, isProxied: true }, `${line}\n${CLOSED}`);
  expect([isSilence(report), report.message]).toEqual([false, expect.stringContaining('The jump host')]);
});

it('without a proxy, a missing banner is an answer', () => {
  expect(isSilence(loginFailure(target, 'Connection timed out during banner exchange').report)).toBe(false);
});
