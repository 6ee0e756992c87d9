import { expect, it } from 'vitest';
import { clock } from '../../../source/commands/certs/checks';
import { FakeHost } from '../../support/fake-host';
import { settings } from '../../inputs/load-settings';

const HOUR = 3_600_000;

/** The findings with other masters whose clocks are so many hours ahead, or that do not answer. */
async function findings(hours: readonly (number | undefined)[], apiPort = 6443) {
  const host = new FakeHost();
  for (const [at, there] of hours.entries()) {
    const date = new Date(Date.now() + (there ?? 0) * HOUR).toUTCString();
    const answer = { status: 401, headers: { date }, body: '', roundTripMs: 1 };
    host.respond(
      `https://10.0.0.${at + 2}:${apiPort}/healthz`,
      there === undefined ? { error: 'refused' } : answer,
    );
  }
  const loaded = await settings({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
  const others = loaded.others.map(one => ({ ...one, access: { apiPort } as never }));
  return (await clock({ ...loaded, others }).run(host))
    .map(({ level, message }) => `${level}: ${message}`)
    .join('\n');
}

it.each([
  ['60 days ahead of all others', [-1440, -1440], /^fatal: .*60 days ahead of that of master2 and master3/],
  ['2 h behind the only one that answers', [2, undefined], /^fatal: .*2 h behind that of master2,/],
  ['right, and another one is wrong', [0, -1440], /^warning: .* of master3,/],
  [
    'not to compare with any',
    [undefined, undefined],
    /^warning: not checked: the clock of master2 and master3/,
  ],
  ['right', [0, 0], /^ok: /],
])('the clock check refuses renewal only if this clock is wrong: it is %s', async (_, hours, expected) => {
  expect(await findings(hours)).toMatch(expected);
});

it("the clock check asks each apiserver's own port", async () => {
  expect(await findings([2, 2], 8443)).toMatch(/^fatal: /);
});
