import { beforeAll, expect, it } from 'vitest';
import { summarizeRenewal } from '../../../source/commands/certs/renew/notes';
import { readRenewal } from '../../../source/commands/certs/renewal';
import { recordOf } from '../../../source/cluster/record/record';
import { Failure } from '../../../source/engine/failure';
import type { Arguments } from '../../../source/installer';
import { planAndApply } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { certified } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';

const APISERVER = '/etc/kubernetes/pki/apiserver.crt';

let ended: Installed;

beforeAll(async () => {
  ended = await certified({ age: 400 });
}, 120_000);

/** Three masters after a reboot. With TLS 1.3, a server that refuses a client's certificate may just close the connection. */
function masters() {
  const hosts = MASTERS.map(master => new RenewHost(ended, master)) as [RenewHost, RenewHost, RenewHost];
  for (const host of hosts) {
    host.rebooted = true;
    for (const other of hosts.filter(one => one !== host)) host.disks.set(other.here.hostname, other);
    for (const [name, secret] of hosts[0].secrets) host.secrets.set(name, secret);
    const request = host.request.bind(host);
    host.request = async asked => {
      const answer = await request(asked);
      return 'error' in answer && answer.error.includes('alert') ? { error: 'socket hang up' } : answer;
    };
  }
  return hosts;
}

async function work(host: RenewHost) {
  const { stages, notes = [] } = await renewalWork(host, { command: 'certs renew' } as Arguments);
  return { steps: stages.flatMap(({ steps }) => steps), notes: notes.join('\n') };
}

const renew = async (host: RenewHost) => planAndApply((await work(host)).steps, host);
const isStored = (host: RenewHost) => host.kept(host.here.hostname, APISERVER) === host.text(APISERVER);

it('the second master claims nothing about the first, and stores its files once it has the quorum', async () => {
  const [first, second] = masters();
  await renew(first);
  expect(isStored(first)).toBe(false);
  const { renewal } = await readRenewal(second, await recordOf(second));
  const { steps, notes } = await work(second);
  expect(notes).toContain('It is not known whether master1 is renewed');
  expect(notes).not.toContain('have expired');
  await planAndApply(steps, second);
  expect(isStored(second)).toBe(true);
  expect((await summarizeRenewal(second, { own: renewal })).notes.join('\n')).not.toMatch(
    /expired\.|not known/,
  );
});

it('a master that shows an expired certificate is called expired', async () => {
  const [first] = masters();
  first.rebooted = false;
  const { notes } = await work(first);
  expect(notes).toContain('The certificates of master2 and master3 have expired.');
  expect(notes).toContain('certs renew --ssh');
});

it('the last run fails with the way on while too few masters are renewed', async () => {
  const [first] = masters();
  await renew(first);
  const { steps } = await work(first);
  const failure = await planAndApply(steps, first).catch((error: unknown) => error);
  if (!(failure instanceof Failure)) return expect.fail('the run has succeeded');
  const report = await steps
    .find(({ id }) => id === 'renew-store-master1')
    ?.diagnose?.(first, failure.report);
  expect(report?.code).toBe('renewal-unfinished');
  expect(report?.hint).toContain('as root on master2 and master3');
});

it('the last run waits for an API that is not back yet, and stores the files', async () => {
  const [first, second, third] = masters();
  for (const host of [first, second, third]) {
    host.edited.set('master1', [APISERVER]);
    await renew(host);
  }
  let isBack = false;
  const request = first.request.bind(first);
  first.request = asked =>
    !isBack && asked.url.includes(':6443') ? Promise.resolve({ error: 'ECONNREFUSED' }) : request(asked);
  const { steps, notes } = await work(first);
  expect(notes).not.toMatch(/master[23]/);
  await planAndApply(steps, first, change => {
    isBack ||= change.kind === 'await';
  });
  expect(isStored(first)).toBe(true);
  expect((await work(first)).steps).toEqual([]);
});
