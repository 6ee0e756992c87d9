import { expect, it } from 'vitest';
import { refusedImage } from '../../source/registry/refused';

it.each([
  ['registry.k8s.io', false],
  ['r.example', true],
])('a 403 of %s asks for a login: %s', (registry, asks) => {
  const answer = { status: 403, headers: {}, body: '' };
  const ping = { answer, url: new URL(`https://${registry}/v2/`), challenges: [] };
  const { problem } = refusedImage(answer, ping, { registry, path: 'pause', tag: '3.9' }, undefined);
  expect(problem.fix.includes('PASSWORD_FILE')).toBe(asks);
});
