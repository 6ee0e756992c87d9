import { expect, it } from 'vitest';
import { clock } from '../../../source/commands/certs/checks';
import { FakeHost } from '../../support/fake-host';
import { settings } from '../../inputs/load-settings';

const HOUR = 3_600_000;

it.each([
  ['60 days ahead of all others', [-1440, -1440], /60 days ahead of that of master2 and master3/],
  ['2 h behind the only one that answers', [2, undefined], /2 h behind that of master2,/],
  ['right, and another one is wrong', [0, -1440], undefined],
  ['not to compare with any', [undefined, undefined], undefined],
])('the clock check refuses renewal only if this clock is wrong: it is %s', async (_, hours, refused) => {
  const host = new FakeHost();
  for (const [at, there] of hours.entries()) {
    const date = new Date(Date.now() + (there ?? 0) * HOUR).toUTCString();
    const answer = { status: 401, headers: { date }, body: '', roundTripMs: 1 };
    host.respond(
      `https://10.0.0.${at + 2}:6443/healthz`,
      there === undefined ? { error: 'refused' } : answer,
    );
  }
  const loaded = await settings({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
  const [finding] = await clock(loaded).run(host);
  expect(finding?.level).toBe(refused === undefined ? 'ok' : 'fatal');
  if (refused !== undefined) expect(finding?.message).toMatch(refused);
});
