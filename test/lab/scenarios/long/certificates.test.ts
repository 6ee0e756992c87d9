import { setTimeout as delay } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Secret } from '../../../../source/engine/secret';
import { makeCertificate } from '../../../../source/pki/make';
import { Lab, until } from '../../lab';
import type { LabHost } from '../../lab';
import type { ApiAccess } from '../../watch/api';
import { administratorAccess } from '../../watch/api';
import { ApiProber } from '../../watch/prober';
import { Writer } from '../../watch/writer';
import { alarms, isChanging } from '../alarms';
import { expectKnownImages } from '../known-images';
import { first, freshNodes, installAndJoin, namesOf, three } from '../masters';
import type { Nodes } from '../masters';
import { becomesWhole } from '../masters-state';
import { expire } from '../expired';
import { complaint, home, install } from '../support';

const minute = 60_000;
const validity = 20;
const pki = '/etc/kubernetes/pki';
/**
 * Each renewal restarts the apiserver, here several times an hour.
 * It begins a minute or two after a certificate is due.
 */
const OF_RENEWALS = ['pod-restarts', 'certificate-expiring'];

interface Listed {
  readonly use: string;
  readonly ca: boolean;
  readonly expires: string;
}

/** The certificates that a master lists, except CAs. */
async function listed(host: LabHost): Promise<readonly Listed[]> {
  const { code, stdout, stderr } = await host.run(`cd ${home} && ./kube-el7-install certs --output json`);
  if (code !== 0 && code !== 1) throw new Error(stderr);
  const { certificates } = JSON.parse(stdout) as { readonly certificates: readonly Listed[] };
  return certificates.filter(({ ca }) => !ca);
}

/** Administrator credentials that outlast the certificates under test, so that the observers keep working. */
async function lastingAccess(lab: Lab, master: LabHost): Promise<ApiAccess> {
  const issuer = { certPath: `${pki}/ca.crt`, keyPath: `${pki}/ca.key` };
  const [access, certificate, key] = await Promise.all([
    administratorAccess(master, lab.vip),
    master.read(issuer.certPath),
    master.read(issuer.keyPath),
  ]);
  const made = await makeCertificate(
    {
      ...{ certPath: '', keyPath: '', issuer, usage: 'client', minutes: 24 * 60 },
      ...{ commonName: 'lab', organization: 'system:masters', dnsNames: [], addresses: [] },
    },
    { issuer: { cert: certificate, key: new Secret(key) } },
  );
  return { ...access, cert: made.cert, key: made.key.reveal() };
}

describe(`three masters and a worker whose certificates last for ${String(validity)} minutes`, () => {
  let lab: Lab;
  let nodes: Nodes;
  let writer: Writer;
  let prober: ApiProber;

  beforeAll(async () => {
    lab = await Lab.open(undefined, console.log);
    const variables = { CERTIFICATE_VALIDITY: `${String(validity)}m` };
    nodes = await freshNodes(lab, { masters: three, workers: ['worker1'] }, { prepared: true, variables });
    await installAndJoin(nodes, `--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`);
    await becomesWhole(first(nodes), nodes.masters, nodes.workers);
    const access = await lastingAccess(lab, first(nodes));
    writer = await Writer.start(access);
    prober = await ApiProber.start(access);
  });

  afterAll(async () => {
    await writer.stop();
    await prober.stop();
    // No other scenario can use a cluster whose certificates expire within minutes.
    await Promise.all([...nodes.masters, ...nodes.workers].map(host => host.powerCut()));
  });

  const nothingLost = async (): Promise<void> => {
    await writer.writesAfter(Date.now());
    for (const { address } of nodes.masters) expect(await writer.lost({ address })).toEqual([]);
  };

  const logOutage = (what: string, since: number): void => {
    const away = prober.longestAbsence(since);
    console.log(
      `renewal, ${what}: API away for ${String(away.ms)} ms at most, from ${new Date(away.from).toISOString()} ` +
        `(${away.met.join('; ')}), longest pause between writes ${String(writer.longestPause(since).ms)} ms`,
    );
  };

  test('are renewed while a client writes, with no acknowledged write lost', async () => {
    const since = Date.now();
    const run = await install(first(nodes), 'certs renew --all --yes --output json');
    expect(complaint(run)).toBe('');
    await becomesWhole(first(nodes), nodes.masters, nodes.workers);
    for (const host of nodes.masters) {
      const old = (await listed(host)).filter(
        ({ use, expires }) => use !== 'kubelet' && Date.parse(expires) < since + validity * minute - 5000,
      );
      expect(old, host.name).toEqual([]);
    }
    await nothingLost();
    logOutage('by command', since);
  });

  test(
    'are renewed automatically, twice, before any expires, and doctor raises no false alarm',
    async () => {
      await haveTimers(nodes);
      const since = Date.now();
      // The first renewal comes within one lifetime, so only the second one leads beyond two.
      const goal = since + 2 * validity * minute;
      const waiting = new Set(nodes.masters);
      const heard = new Set<string>();
      while (waiting.size > 0) {
        await delay(minute);
        for (const host of nodes.masters) {
          const ends = (await listed(host)).filter(({ use }) => use !== 'kubelet');
          expect(ends, host.name).not.toEqual([]);
          const end = Math.min(...ends.map(({ expires }) => Date.parse(expires)));
          expect(end, `${host.name}, at ${new Date().toISOString()}`).toBeGreaterThan(Date.now());
          const before = await isChanging(host);
          const found = await alarms(host, OF_RENEWALS);
          if (before || (await isChanging(host))) continue;
          if (end > goal) waiting.delete(host);
          for (const alarm of found) heard.add(`${new Date().toISOString()} ${alarm}`);
        }
      }
      expect([...heard]).toEqual([]);
      await becomesWhole(first(nodes), nodes.masters, nodes.workers);
      logOutage('automatic, twice', since);
      await nothingLost();
    },
    60 * minute,
  );

  test('are renewed automatically after all have expired and the hosts were off, on the worker by one command', async () => {
    const master = first(nodes);
    await haveTimers(nodes);
    const hosts = [...nodes.workers, ...nodes.masters];
    // Until the next boot: otherwise they are renewed while they are replaced.
    for (const host of nodes.masters)
      await host.succeed('systemctl stop kube-el7-install-renewal.timer kube-el7-install-renewal.service');
    for (const host of nodes.workers) await expire(host, master);
    await Promise.all(nodes.masters.map(host => expire(host)));
    const expired = await master.run(`cd ${home} && ./kube-el7-install certs`);
    expect([expired.code, expired.stdout]).toEqual([1, expect.stringContaining('EXPIRED')]);
    await Promise.all(hosts.map(host => host.powerCut()));
    await Promise.all(hosts.map(host => host.boot()));
    await becomesWhole(master, nodes.masters, [], 15 * minute, nodes.workers);
    let printing = '';
    await until('the command for the worker', 5 * minute, async () => {
      const { stdout } = await master.run(`cd ${home} && ./kube-el7-install certs renew --yes`);
      printing = /^ *(kube-el7-install join-command .*)$/m.exec(stdout)?.[1] ?? '';
      if (printing === '') throw new Error(stdout);
    });
    const command = await master.succeed(`cd ${home} && ./${printing}`);
    for (const worker of nodes.workers) await worker.succeed(command.trim(), { timeoutMs: 5 * minute });
    await becomesWhole(master, nodes.masters, nodes.workers);
    await nothingLost();
    await expectKnownImages(hosts, `--vip ${lab.vip.name}`);
  });
});

/** Waits until each master has its renewal timer. All but the first get the program from another master. */
async function haveTimers({ masters }: Nodes): Promise<void> {
  for (const host of masters) {
    await until(`${host.name} to have its timer`, 5 * minute, () =>
      host.succeed('systemctl is-active kube-el7-install-renewal.timer'),
    );
  }
}
