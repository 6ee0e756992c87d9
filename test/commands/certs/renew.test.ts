import { beforeAll, describe, expect, it } from 'vitest';
import { CERTIFICATE_PLACES } from '../../../source/cluster/certificates/places';
import { secretKeys } from '../../../source/commands/certs/checks';
import { RENEWAL_STARTED } from '../../../source/steps/renewal/own';
import type { Step } from '../../../source/engine/step';
import { stamp } from '../../../source/engine/format';
import type { Arguments } from '../../../source/installer';
import { clientCertificate } from '../../../source/formats/kubeconfig';
import { keyOf, ownCopy } from '../../../source/kubernetes/masters/files';
import { withMark } from '../../../source/kubernetes/masters/renewal-mark';
import { planAndApply, momentsOf, type Before } from '../../support/apply';
import { answer } from '../../support/http-answer';
import { found } from '../../preflight/found';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { madeHere, nextRun } from '../readd/next-run';
import { certified, endOf } from './certified';
import { RenewHost } from './renew-host';
import { renewalWork } from './work';

const HARDENED = 'DOCKER_REGISTRY=10.0.0.5:5000\nHARDENING=yes\n';
const DAY = 24 * 60 * 60 * 1000;

let young: Installed;
let old: Installed;
let ended: Installed;

beforeAll(async () => {
  young = await certified({ age: 100, text: HARDENED });
  old = await certified({ age: 340 });
  ended = await certified({ age: 400 });
}, 600_000);

async function steps(host: RenewHost, given: Partial<Arguments> = {}): Promise<readonly Step[]> {
  const { stages } = await renewalWork(host, { command: 'certs renew', ...given } as Arguments);
  return stages.flatMap(stage => stage.steps);
}

async function renew(
  host: RenewHost,
  given: Partial<Arguments> = {},
  before?: Before,
): Promise<readonly string[]> {
  return planAndApply(await steps(host, given), host, before);
}

/** The shortest and the longest remaining validity, in days, of the certificates on a master's disk. */
function daysLeft(host: RenewHost, hostname: string): readonly number[] {
  const leaves = CERTIFICATE_PLACES.filter(({ ca, form }) => ca !== undefined && form === 'pair');
  const found = leaves.map(({ path }) => host.disk(hostname, path)).filter(text => text !== '');
  const days = found.map(text => Math.round((endOf(text) - Date.now()) / DAY));
  return [Math.min(...days), Math.max(...days)];
}

function expectRenewed(host: RenewHost): void {
  for (const { hostname } of MASTERS) {
    expect(daysLeft(host, hostname), hostname).toEqual([365, 365]);
    for (const name of ['controller-manager', 'scheduler', 'admin']) {
      const pem = clientCertificate(host.disk(hostname, `/etc/kubernetes/${name}.conf`)) ?? '';
      expect((endOf(pem.toString()) - Date.now()) / DAY, `${name} on ${hostname}`).toBeGreaterThan(364);
    }
  }
}

const APISERVERS = [
  'master1, the VIP on master2',
  'master2, the VIP on master1',
  'master3, the VIP on master1',
];

describe('certificates are renewed', () => {
  it('with a failure at the end if a keepalived has not started again', async () => {
    const host = new RenewHost(old)
      .respond(/keepalived-master3$/, answer('', 404))
      .answer(/annotate pods keepalived-master3 /);
    const seen = [expect.stringContaining('keepalived on master3')];
    await expect(renew(host)).rejects.toMatchObject({ report: { seen } });
    expectRenewed(host);
  });

  it('on no master if none is due', async () => {
    const host = new RenewHost(young);
    const work = await renewalWork(host, { command: 'certs renew' } as Arguments);
    expect([work.stages, host.changes]).toEqual([[], []]);
    expect(work.notes?.join('\n')).toContain('--all');
    // With --yes, no plan is shown.
    expect((await work.summarize?.(host))?.notes).toEqual(work.notes);
  });

  it("if etcd's are missing or damaged, and are then stored", async () => {
    const host = new RenewHost(young);
    const pki = '/etc/kubernetes/pki/etcd';
    const [crt, key, other] = [`${pki}/peer.crt`, `${pki}/server.key`, `${pki}/healthcheck-client.key`];
    const foreign = host.text(key) ?? '';
    host.drop(crt).put(key, '\0').put(other, foreign);
    // The apiserver here has no etcd until then.
    const request = host.request.bind(host);
    host.request = asked =>
      host.text(key) === '\0' && asked.url.includes(':6443')
        ? Promise.resolve({ error: 'ECONNREFUSED' })
        : request(asked);
    expect((await renew(host))[0]).toBe('renew-own');
    expect(host.text(other)).not.toBe(foreign);
    for (const path of [crt, key]) {
      expect(host.text(path)).toContain('-----BEGIN');
      expect(host.kept('master1', path)).toBe(host.text(path));
    }
  });

  it('on one master at a time, each without the VIP; a second run changes nothing', async () => {
    const host = new RenewHost(old);
    expect(await renew(host)).toEqual([
      ...['renew-own', 'renew-control-plane', 'renew-store-master1'],
      ...['renew-files-master2', 'renew-store-master2', 'renew-files-master3', 'renew-store-master3'],
      'renew-end',
    ]);
    expect(host.starts).toEqual(APISERVERS);
    expectRenewed(host);
    expect(await steps(host)).toEqual([]);
  });

  it('from another master, and a later run on the first does not restore the old ones', async () => {
    const first = new RenewHost(old);
    await madeHere(first);
    const second = new RenewHost({ ...old, secrets: first.secrets }, MASTERS[1]);
    await renew(second);
    const after = new RenewHost({ ...old, secrets: second.secrets });
    for (const [path, mode] of first.modes())
      if (path.startsWith('/var/lib/kube-el7-install/')) after.put(path, first.text(path) ?? '', mode);
    expect(await nextRun(after)).toEqual(['master-certificates-again', 'master-files']);
    expectRenewed(after);
  });

  it('with --all even if none is due, with one restart of each apiserver', async () => {
    const host = new RenewHost(young);
    await renew(host, { all: true });
    expect(host.starts).toEqual(APISERVERS);
    expectRenewed(host);
  });

  it('with --all even after a run was interrupted while the clock was ahead', async () => {
    const host = new RenewHost(young);
    host.put(RENEWAL_STARTED, `${stamp(new Date(Date.now() + 1000 * DAY))}\n`);
    await renew(host, { all: true });
    expectRenewed(host);
  });

  it('with the same result if the run is killed and repeated', async () => {
    const whole = new RenewHost(old);
    const moments = await momentsOf(
      () => whole.copy(),
      before => renew(whole, {}, before),
    );
    expect(moments.length).toBeGreaterThan(40);
    for (const { host, at } of moments.filter((_, index) => index % 9 === 4)) {
      await renew(host).catch((error: unknown) => expect.fail(`after ${at}: ${String(error)}`));
      expectRenewed(host);
      expect(await steps(host), at).toEqual([]);
      expect(host.text('/var/lib/kube-el7-install/renewal/begun'), at).toBeUndefined();
    }
  }, 900_000);

  it('when a third of their validity is left, and not before', async () => {
    for (const [age, begins] of [
      [240, false],
      [247, true],
    ] as const) {
      const host = new RenewHost(await certified({ age }));
      expect((await steps(host)).length > 0, `after ${String(age)} days`).toBe(begins);
    }
  });

  it('together with those due a few days later, so that no master restarts twice', async () => {
    const host = new RenewHost(await certified({ age: 235, etcdAge: 247 }));
    await renew(host);
    expectRenewed(host);
    expect(host.starts).toEqual(APISERVERS);
    expect(await steps(host)).toEqual([]);
  });

  it('selectively if they are named, and a later run without names changes nothing', async () => {
    const host = new RenewHost(young);
    await renew(host, { words: ['etcd, to its clients'] });
    for (const { hostname } of MASTERS) {
      expect(daysLeft(host, hostname), hostname).toEqual([265, 365]);
      const days = (path: string) => Math.round((endOf(host.disk(hostname, path)) - Date.now()) / DAY);
      expect(['server', 'peer'].map(name => days(`/etc/kubernetes/pki/etcd/${name}.crt`))).toEqual([
        365, 265,
      ]);
    }
    expect(await steps(host)).toEqual([]);
  });

  it("and all apiservers get this host's keys for encrypting Secrets", async () => {
    const host = new RenewHost(young);
    const path = '/etc/kubernetes/pki/encryption.yaml';
    host.put(path, 'two keys\n', 0o600);
    await renew(host, { words: ['apiserver'] });
    expect(MASTERS.map(({ hostname }) => host.disk(hostname, path))).toEqual(MASTERS.map(() => 'two keys\n'));
    expect(host.starts).toEqual(APISERVERS);
  });

  it.each([
    [
      'keeps its keys where this host, which was away, lacks the one that encrypts',
      'old',
      'new old',
      'new old',
    ],
    ['loses a key that does not encrypt any more', 'new', 'new old', 'new'],
  ])('and another apiserver %s', async (_, here, there, after) => {
    const host = new RenewHost(young);
    const path = '/etc/kubernetes/pki/encryption.yaml';
    const keys = (names: string): string => names.replace(/\S+/g, '- secret: $&\n');
    host.put(path, keys(here), 0o600);
    host.secrets.get('master2')?.set(keyOf(path), keys(there));
    const [finding] = await found(secretKeys, host);
    expect(finding?.message.includes('master2 encrypts')).toBe(there === after);
    await renew(host, { words: ['apiserver'] });
    expect(host.kept('master2', path)).toBe(keys(after));
  });

  it('except on a master with edited files, for which a note says what to do', async () => {
    const host = new RenewHost(old);
    host.edited.set('master2', ['/etc/kubernetes/pki/apiserver.crt']);
    const { notes = [] } = await renewalWork(host, { command: 'certs renew' } as Arguments);
    expect(notes).toHaveLength(1);
    expect(notes[0]).toMatch(
      /^master2 cannot be renewed from this host: .*apiserver\.crt.*"kube-el7-install certs renew" there/,
    );
    await renew(host);
    expect(daysLeft(host, 'master2')[0]).toBe(25);
    expect(daysLeft(host, 'master3')).toEqual([365, 365]);
  });

  it('except on a master that an unfinished upgrade has not reached, which would not write its manifests', async () => {
    const host = new RenewHost(old);
    host.apiserversOf('v1.20.15', 'v1.20.2', 'v1.20.15');
    const { notes } = await renewalWork(host, { command: 'certs renew' } as Arguments);
    expect(notes).toEqual([expect.stringMatching(/^master2 .* not been upgraded to v1\.20\.15 /)]);
    await renew(host);
    expect(daysLeft(host, 'master2')[0]).toBe(25);
    expect(daysLeft(host, 'master3')).toEqual([365, 365]);
  });
});

describe('certificates that have all expired', () => {
  it.each([
    ['while etcd and the kubelets still run', false],
    ['after a reboot, which no kubelet survives', true],
  ])('are renewed on each master %s, and those of the first are stored last', async (_, rebooted) => {
    const [first, second, third] = MASTERS.map(master => new RenewHost(ended, master)) as [
      RenewHost,
      RenewHost,
      RenewHost,
    ];
    const hosts = [first, second, third];
    for (const host of hosts) host.rebooted = rebooted;
    for (const host of hosts) {
      for (const other of hosts.filter(one => one !== host)) host.disks.set(other.here.hostname, other);
      for (const [name, secret] of first.secrets) host.secrets.set(name, secret);
    }
    // The copies that an earlier renewal left here for the other masters are outdated.
    for (const other of MASTERS.slice(1)) {
      for (const path of [
        '/etc/kubernetes/manifests/kube-apiserver.yaml',
        '/etc/kubernetes/pki/apiserver.crt',
      ])
        first.put(ownCopy(other, path), withMark(first.kept(other.hostname, path), '20250101T000000Z'));
    }
    const run = async (host: RenewHost) => {
      const { notes = [] } = await renewalWork(host, { command: 'certs renew' } as Arguments);
      return { notes: notes.join('\n'), done: await renew(host) };
    };
    const firstRun = await run(first);
    expect(firstRun.done).toEqual(['renew-own', 'renew-control-plane', 'renew-end']);
    expect(firstRun.notes).toContain('as root on master2 and master3, one after the other');
    expect(firstRun.notes).toContain('again on master1');
    for (const host of [second, third]) {
      host.edited.set('master1', ['/etc/kubernetes/pki/apiserver.crt']);
      const { hostname } = host.here;
      expect((await run(host)).done).toEqual([
        ...['renew-own', 'renew-control-plane', `renew-store-${hostname}`, 'renew-end'],
      ]);
    }
    expect((await run(first)).done).toEqual(['renew-store-master1']);
    for (const host of hosts) expectRenewed(host);
  });
});
