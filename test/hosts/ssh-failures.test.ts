import { expect, it } from 'vitest';
import { Redactor } from '../../source/engine/redact';
import { loginFailure, shellFailure, sudoFailure } from '../../source/hosts/ssh-failures';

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
