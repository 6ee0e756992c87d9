import { describe, expect, it } from 'vitest';
import { requiringApi } from '../../source/cluster/required-answers';
import { stopPods } from '../../source/commands/migrate/steps/pods';
import type { HttpOutcome } from '../../source/engine/host';
import { useRuntime } from '../../source/runtime';
import { FakeHost } from '../support/fake-host';

const REQUEST = { url: 'https://10.0.0.1:6443/api/v1/nodes' };
const answer = (status: number): HttpOutcome => ({ status, headers: {}, body: '', roundTripMs: 1 });

describe('a request that a decision depends on', () => {
  it('is repeated after a busy apiserver has refused it', async () => {
    const answers = [answer(429), answer(200)];
    const host = new FakeHost().respond(/nodes/, () => answers.shift() ?? answer(500));
    expect(await requiringApi(host).request(REQUEST)).toMatchObject({ status: 200 });
  });

  it.each([
    ['no answer in 10 s', true, true],
    ['connect ECONNREFUSED 10.0.0.1:6443', false, true],
    ['connect ECONNREFUSED 10.0.0.1:6443', true, false],
  ])('after "%s", with unlessDown %s, fails: %s', async (error, unlessDown, fails) => {
    const host = requiringApi(new FakeHost().respond(/nodes/, { error }), { unlessDown, withinMs: 0 });
    await (fails
      ? expect(host.request(REQUEST)).rejects.toThrow('/api/v1/nodes')
      : expect(host.request(REQUEST)).resolves.toEqual({ error }));
  });
});

it('a migration does not take a docker that hangs for one without containers', async () => {
  useRuntime('containerd');
  const probed = (state: string) =>
    stopPods().probe(
      new FakeHost().answer(/^docker ps/, { code: 124 }).answer(/^systemctl show/, `ActiveState=${state}\n`),
    );
  await expect(probed('active')).rejects.toThrow('some may still run');
  expect(await probed('inactive')).toMatchObject({ left: false });
});
