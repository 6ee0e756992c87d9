import { afterEach, expect, it, vi } from 'vitest';
import { failureIn } from '../../source/engine/failure';

afterEach(() => {
  vi.restoreAllMocks();
});

it.each([
  ['EIO', 0, /dmesg.*Do not remove/],
  ['ESTALE', 0, /mount it again.*Do not remove/],
  ['EACCES', 0, /^(?!.*as root).*root_squash/],
  ['EACCES', 1000, /^Run it as root\.$/],
  ['EISDIR', 0, /correct or remove it/],
])('the hint for %s fits the cause, for user %i', (code, user, hint) => {
  vi.spyOn(process, 'getuid').mockReturnValue(user);
  expect(failureIn({ code, syscall: 'open', path: '/pki/ca.key' })?.report.hint).toMatch(hint);
});
