import { beforeAll, expect, it } from 'vitest';
import { examine } from '../../../../source/commands/readd/diagnosis/examine';
import { ETCD_CLIENT, ETCD_HEALTH_CHECK, ADMINISTRATOR, type Pair } from '../../../../source/hosts/paths';
import { diagnosisLines } from '../../../../source/renderers/diagnosis-text';
import { diagnosisRows, examinedRows, verdictRows } from '../../../../source/screens/recovery/rows';
import { certified } from '../../renew/certified';
import type { Installed } from '../installed';
import { ReaddHost } from '../readd-host';

const { certPath, keyPath } = ETCD_HEALTH_CHECK;
const LOG = '/var/lib/etcd/member/wal/0000000000000000-0000000000000000.wal';
const LOSS = /no (?:etcd )?member answers|does not answer|has no quorum/i;

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

function silent(): ReaddHost {
  return new ReaddHost(made)
    .respond(/:23(?:79|80|81)\//, { error: 'an error of OpenSSL' })
    .respond(/:6443\//, { error: 'connect ECONNREFUSED' })
    .answer(/^docker ps /, '');
}

function withPair(host: ReaddHost, pair: Pair): ReaddHost {
  return host.put(certPath, host.text(pair.certPath) ?? '').put(keyPath, host.text(pair.keyPath) ?? '');
}

/** The verdict, and the text of the plain output and of the screen. */
async function shown(host: ReaddHost): Promise<readonly [string, string]> {
  const found = await examine(host);
  if (found === undefined) throw new Error('no diagnosis');
  const rows = [verdictRows(found, 500), examinedRows(found.members, 500), diagnosisRows(found, 500)];
  return [found.verdict, [...diagnosisLines(found), ...rows.flat(2).map(({ text }) => text)].join('\n')];
}

it.each<readonly [string, (host: ReaddHost) => ReaddHost]>([
  ['is missing', host => host.drop(certPath)],
  ['has another key', host => host.put(keyPath, host.text(ETCD_CLIENT.keyPath) ?? '')],
  ['is from another CA', host => withPair(host, ADMINISTRATOR)],
])('no member is called silent if the certificate to ask them %s', async (_, spoil) => {
  const [verdict, text] = await shown(spoil(silent().put(LOG, '')));
  expect.soft(verdict).toBe('wait');
  expect.soft(text).toContain(`cannot tell whether etcd works, because ${certPath}`);
  expect(text).not.toMatch(LOSS);
});

it("a host without etcd's data can still be restored, but does not claim that the quorum is lost", async () => {
  const [verdict, text] = await shown(silent().drop(certPath));
  expect(verdict).toBe('quorum-lost');
  expect(text).not.toMatch(LOSS);
  expect(text).toContain('They may be healthy.');
});
