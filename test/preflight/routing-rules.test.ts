import { expect, it } from 'vitest';
import { networks } from '../../source/preflight/networks';
import { El7, settingsWith } from '../steps/node/el7';
import { found } from './found';

const settings = await settingsWith();
const TO_PODS = `from all to ${settings.podSubnet} lookup main`;

async function fixes(rules: readonly string[], route = 'default via 10.0.0.254 dev eth0 table site ') {
  const all = ['from all lookup local', ...rules, 'from all lookup main', 'from all lookup default'];
  const host = new El7()
    .answer(/^ip -4 -o addr show/, '2: eth0    inet 10.0.0.1/24 scope global eth0\n')
    .answer('ip -4 route show table all', `${route}\ndefault via 10.0.0.254 dev eth0 \n`)
    .answer('ip -4 rule show', all.map((rule, at) => `${at}:\t${rule} \n`).join(''));
  return (await found(networks(settings), host)).flatMap(({ fix }) => fix ?? []);
}

it.each([
  ['from 10.0.0.1 lookup site'],
  ['from 10.0.0.0/24 lookup site'],
  ['from all lookup site'],
  ['from 10.0.0.1 lookup site', TO_PODS],
])('warns of a rule that sends packets for pods to a router: %s', async (...rules) => {
  expect(await fixes(rules)).toEqual([
    expect.stringContaining(`ip rule add to ${settings.podSubnet} lookup main`),
  ]);
});

it.each([
  ['from 10.7.0.1 lookup site'],
  ['from 10.0.0.1 lookup other'],
  ['from all fwmark 0x1 lookup site'],
  ['from all to 10.7.0.0/16 lookup site'],
  [TO_PODS, 'from 10.0.0.1 lookup site'],
  ['from all lookup main suppress_prefixlength 0', 'from 10.0.0.1 lookup site'],
])('accepts rules that leave these packets alone: %s', async (...rules) => {
  expect(await fixes(rules)).toEqual([]);
});

it('finds a default route over several gateways, and accepts a table without one', async () => {
  const rules = ['from 10.0.0.1 lookup 100'];
  const several = 'default table 100 proto static \n\tnexthop via 10.0.0.253 dev eth0 weight 1';
  expect(await fixes(rules, several)).toHaveLength(1);
  expect(await fixes(rules, '10.7.0.0/16 via 10.0.0.254 dev eth0 table 100')).toEqual([]);
});
