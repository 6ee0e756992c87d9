import { expect, it } from 'vitest';
import { stages } from '../../../source/commands/install';
import { JOIN_TOKEN } from '../../../source/hosts/paths';
import { joinCommandForMasters, joinToken } from '../../../source/steps/join/join';
import { revokeToken } from '../../../source/steps/join/revoke-token';
import { MASTER } from '../../commands/install/cluster-host';
import { settings as settingsOf } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';

const settings = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2' });
const withSsh = { ...settings, ssh: {} as never };

/** A cluster that waits for master2, and accepts the tokens with these IDs. */
function cluster(...ids: string[]) {
  const tokens = new Set(ids.map(id => `bootstrap-token-${id}`));
  const host: FakeHost = new FakeHost({ [JOIN_TOKEN]: 'kept00.0123456789abcdef' })
    .answer(/^docker info/, { code: 1 })
    .answer(
      /^kubeadm .*bootstrap-token/,
      () => (tokens.add(`bootstrap-token-${host.text(JOIN_TOKEN)?.slice(0, 6) ?? ''}`), {}),
    )
    .answer(
      /^kubectl .* delete secret/,
      ({ args }) => (tokens.delete(args[args.indexOf('secret') + 1] ?? ''), {}),
    )
    .respond(/\/nodes/, answer({ items: [{ metadata: { name: 'master1' } }] }))
    .respond(/\/secrets\?/, () => answer({ items: [...tokens].map(name => ({ metadata: { name } })) }))
    .respond(/\/secrets\//, ({ url }) =>
      tokens.has(url.replace(/.*\//, '')) ? answer({}) : answer('', 404),
    );
  return { host, tokens };
}

it.each([
  ['masters add is revoked', joinToken(settings, MASTER, 'run'), 0],
  ['an installation with --ssh is revoked', joinCommandForMasters(withSsh, MASTER), 0],
  ['an installation that tells the operator to use it stays', joinCommandForMasters(settings, MASTER), 1],
  ['join-command stays', joinToken(settings, MASTER), 1],
])('a new token of %s', async (_, making, left) => {
  const { host, tokens } = cluster();
  await apply([making], host);
  expect(tokens.size).toBe(1);
  await apply([revokeToken(MASTER)], host);
  expect(tokens.size).toBe(left);
});

it('a token that was valid before the run stays', async () => {
  const { host, tokens } = cluster('kept00');
  await apply([joinToken(settings, MASTER, 'run'), revokeToken(MASTER)], host);
  expect([...tokens]).toEqual(['bootstrap-token-kept00']);
});

it('an installation with --ssh revokes its token once the masters are ready', () => {
  const steps = stages(withSsh, MASTER).flatMap(stage => stage.steps);
  expect(steps.find(({ id }) => id === 'revoke-token')?.after).toContain('master-master2');
});
