import { EventEmitter } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { untilIdle } from '../../../../source/commands/supplies/bundle/serve';
import { askYum } from '../../../../source/packages/transaction';
import { BUNDLE, REPOSITORY_FILE } from '../../../../source/hosts/paths';
import { FakeHost } from '../../../support/fake-host';

// With real timers: fake ones let a cleared timer be refreshed, which Node does not.
it("the bundle's registry stops when it is idle, and not during a request", async () => {
  const [server, response, ended] = [new EventEmitter(), new EventEmitter(), vi.fn()];
  void untilIdle(server, new AbortController().signal, 1).then(ended);
  server.emit('request', {}, response);
  await delay(20);
  expect(ended).not.toHaveBeenCalled();
  response.emit('close');
  await delay(20);
  expect(ended).toHaveBeenCalled();
});

it("yum disables other repositories only if the bundle is the site's repository", async () => {
  for (const [url, only] of [
    [`file://${BUNDLE}/rpms`, true],
    ['http://mirror.example/el7', false],
  ] as const) {
    const target = new FakeHost({ [REPOSITORY_FILE]: `baseurl=${url}\n` }).answer(/^yum /);
    await askYum(target, ['list', 'kubelet'], undefined);
    const asked = target.calls.find(({ kind }) => kind === 'query')?.what;
    expect(asked?.includes('--disablerepo=* --enablerepo=kube-el7-install list')).toBe(only);
  }
});
