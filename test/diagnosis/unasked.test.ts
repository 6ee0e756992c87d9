import { createElement } from 'react';
import { beforeAll, expect, it } from 'vitest';
import { canAskEtcd } from '../../source/cluster/certificates/certificates';
import { examine } from '../../source/diagnosis/examine';
import { ETCD_CA, ETCD_CLIENT, ETCD_HEALTH_CHECK, ADMINISTRATOR, type Pair } from '../../source/hosts/paths';
import { diagnosisLines } from '../../source/renderers/diagnosis-text';
import { toText } from '../../source/screens/components/to-text';
import { DiagnosisView } from '../../source/screens/recovery/diagnosis';
import { apply } from '../support/apply';
import { certified } from '../commands/certs/certified';
import type { Installed } from '../commands/readd/installed';
import { ReaddHost } from '../commands/readd/readd-host';
import { renewalWork } from '../commands/certs/work';

const { certPath, keyPath } = ETCD_HEALTH_CHECK;
const LOG = '/var/lib/etcd/member/wal/0000000000000000-0000000000000000.wal';
const SERVER = '/etc/kubernetes/pki/etcd/server.crt';
const LOSS = /no (?:etcd )?member answers|does not answer|has no quorum/i;

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

function silent(files = made): ReaddHost {
  return new ReaddHost(files)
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
  const screen = toText(createElement(DiagnosisView, { found }), 500);
  return [found.verdict, [...diagnosisLines(found), screen].join('\n')];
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

it.each<readonly [string, (host: ReaddHost) => ReaddHost]>([
  ['is from another CA', host => withPair(host, ADMINISTRATOR)],
  ['is from another CA, and another one is lost', host => withPair(host, ADMINISTRATOR).drop(SERVER)],
  ['is lost with the key of the CA', host => host.drop(certPath).drop(ETCD_CA.keyPath)],
])('no restore is offered without data either, if the certificate %s', async (_, spoil) => {
  const [verdict, text] = await shown(spoil(silent()));
  expect([verdict, text]).toEqual(['wait', expect.stringContaining(`because ${certPath}`)]);
});

it('a host without data is offered a restore that renews its expired certificates', async () => {
  expect((await shown(silent(await certified({ age: 400 }))))[0]).toBe('quorum-lost');
}, 120_000);

it('a certificate from another CA can be replaced without a backup, as the hint says', async () => {
  const host = withPair(silent(), ADMINISTRATOR);
  expect((await examine(host))?.hint).toContain(
    'move it and its key away, and run `kube-el7-install certs renew`',
  );
  const { stages } = await renewalWork(host.drop(certPath).drop(keyPath), {
    command: 'certs renew',
  } as never);
  await apply(stages[0]?.steps.slice(0, 2) ?? [], host);
  expect(await canAskEtcd(host, new Date())).toBe(true);
});
