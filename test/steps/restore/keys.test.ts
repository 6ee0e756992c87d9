import { privateDecrypt, X509Certificate } from 'node:crypto';
import { beforeAll, describe, expect, it } from 'vitest';
import { certificatesIn, certificatesOn } from '../../../source/cluster/certificates/certificates';
import { canDecrypt } from '../../../source/cluster/certificates/current-keys';
import { recordOf } from '../../../source/cluster/record/record';
import type { MembershipPlan } from '../../../source/steps/masters/replacement';
import { readdressFiles, storeReplacement } from '../../../source/steps/masters/store';
import { RENEWAL_STARTED, renewExpired } from '../../../source/steps/renewal/own';
import { restoreKeys } from '../../../source/steps/restore/keys';
import { isMet } from '../../../source/engine/condition';
import { sha256 } from '../../../source/engine/digest';
import {
  APISERVER_MANIFEST,
  CLUSTER_CA,
  SEALING_KEY,
  ENCRYPTION_CONFIG,
  HOST_KEY,
  PKI,
} from '../../../source/hosts/paths';
import type { Arguments } from '../../../source/installer';
import { CLUSTER_INFO_MAP } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { trustedCas } from '../../../source/formats/kubeconfig';
import { keyOf, WRITTEN_FILES } from '../../../source/kubernetes/masters/files';
import { withMark } from '../../../source/kubernetes/masters/renewal-mark';
import { MASTER_ANNOTATION } from '../../../source/kubernetes/masters/secret';
import { newHostKey, wrappedAnew } from '../../../source/pki/seal';
import { apply, perform, planAndApply } from '../../support/apply';
import { MASTERS } from '../../commands/install/etcd-host';
import { planOf } from '../node/el7';
import type { Installed } from '../../commands/readd/installed';
import { openedWith, stored } from '../../commands/restore/stored-secret';
import { certified } from '../../commands/certs/certified';
import { RenewHost } from '../../commands/certs/renew-host';
import { renewalWork } from '../../commands/certs/work';
import { restoreWork } from '../../commands/readd/recovery';

const [HERE, OTHER, LOST] = MASTERS;
const APISERVER = `${PKI}/apiserver.crt`;

let young: Installed;
let other: Installed;
let expiring: Installed;

beforeAll(async () => {
  young = await certified({ age: 10, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nHARDENING=yes\n' });
  other = await certified({ age: 20, text: 'DOCKER_REGISTRY=10.0.0.5:5000\nHARDENING=yes\n' });
  expiring = await certified({ age: 360 });
}, 600_000);

/** Gives the cluster what a snapshot has stored for a master. */
function restored(host: RenewHost, snapshot: Installed, { hostname }: { hostname: string }): RenewHost {
  host.secrets.set(hostname, new Map(snapshot.secrets.get(hostname)));
  return host;
}

it('a restore renews the certificates of this host only if they have expired', async () => {
  const statuses = async (host: RenewHost) => {
    const found = await certificatesOn(host, new Date());
    return new Set(found.filter(one => one.place.ca).map(one => one.status));
  };
  const [late, ended] = [new RenewHost(expiring), new RenewHost(await certified({ age: 400 }))];
  for (const host of [late, ended]) await apply([renewExpired(await recordOf(host))], host);
  expect([await statuses(late), await statuses(ended)]).toEqual([new Set(['expiring']), new Set(['valid'])]);
  expect(await ended.stat(RENEWAL_STARTED)).toBeUndefined();
});

describe('after a restore', () => {
  async function planned(host: RenewHost, own: readonly string[] = []) {
    const written = (young.secrets.get('master1')?.get('files') ?? '').replace(/ \d+ \S+ /g, '  ');
    host.put(WRITTEN_FILES, written);
    for (const path of own) host.put(path, "an operator's");
    const step = restoreKeys(await recordOf(host));
    return step.plan(await step.probe(host));
  }

  it("this host's keys replace the stored keys of the snapshot, except an operator's files", async () => {
    const [, change, ...more] = await planned(restored(new RenewHost(young), other, HERE), [APISERVER]);
    if (change?.kind !== 'merge' || typeof change.content !== 'object' || !('files' in change.content))
      throw new Error('nothing is stored');
    const files = Object.values(change.content.files).flatMap(one => ('path' in one ? [one] : []));
    expect(files).toContainEqual({
      path: CLUSTER_CA.keyPath,
      encoding: 'base64',
      secret: true,
      sealedWith: SEALING_KEY,
    });
    expect(files.map(({ path }) => path)).toContain('/etc/kubernetes/admin.conf');
    expect(files.filter(({ path }) => path === APISERVER || path.includes('manifests'))).toEqual([]);
    expect(more.map(({ kind }) => kind)).toEqual(['await']);
  });

  it('the sealing key is wrapped once for a new host key, and not for a damaged one', async () => {
    const host = new RenewHost(young);
    expect(await planned(host.put(HOST_KEY, 'damaged'))).toEqual([]);
    const hostKey = newHostKey();
    const changes = await planned(host.put(HOST_KEY, hostKey.toString()));
    expect(changes).toHaveLength(1);
    const wrapped = Buffer.from(JSON.parse(changes[0].content).data['sealing-key'], 'base64');
    const key = privateDecrypt(hostKey, wrapped);
    expect(key.toString()).toBe(host.text(SEALING_KEY));
    expect(wrappedAnew(key, wrapped, hostKey)).toBeUndefined();
  });

  it('an encryption key that the operator has added since the snapshot is stored', async () => {
    const host = new RenewHost(young);
    const both = `secret: bmV3\n${host.text(ENCRYPTION_CONFIG) ?? ''}`;
    for (const change of await planned(host.put(ENCRYPTION_CONFIG, both)))
      if (change.kind !== 'await') await perform(change, host);
    expect(host.kept('master1', ENCRYPTION_CONFIG)).toBe(both);
  });

  it('a manifest is stored if only a renewal has changed it, and the DaemonSet does not replace it', async () => {
    const host = new RenewHost(young);
    const paths = ['scheduler', 'controller-manager', 'apiserver'].map(
      name => `/etc/kubernetes/manifests/kube-${name}.yaml`,
    );
    const [renewed, edited, recorded] = paths;
    const stored = () => paths.map(path => host.kept('master1', path));
    const [, ...others] = stored();
    for (const path of paths) host.put(path, withMark(host.text(path), '20260101T000000Z'));
    host.put(edited, `${host.text(edited)}# An operator's.\n`);
    host.put(WRITTEN_FILES, `${sha256(host.text(recorded))}  ${recorded}\n`);
    for (const change of await planOf(restoreKeys(await recordOf(host)), host))
      if (change.kind !== 'await') await perform(change, host);
    expect(stored()).toEqual([host.text(renewed), ...others]);
  });

  it('the DaemonSet has to read the keys, but may refuse manifests from before an upgrade', async () => {
    const host = restored(new RenewHost(young), other, HERE);
    const [, store, wait] = await planned(host);
    if (store?.kind !== 'merge' || wait?.kind !== 'await') throw new Error('nothing is stored');
    const list = () => host.secrets.get('master1')?.get('files') ?? '';
    let read = list();
    host.respond(/\/nodes\?/, () => {
      const annotations = { [MASTER_ANNOTATION]: JSON.stringify({ digest: sha256(read), complete: false }) };
      const items = [{ metadata: { name: 'master1', annotations }, status: {} }];
      return { status: 200, headers: {}, roundTripMs: 1, body: JSON.stringify({ items }) };
    });
    await perform(store, host);
    expect(await isMet(host, wait.condition)).toBe(false);
    read = list();
    expect(await isMet(host, wait.condition)).toBe(true);
  });

  it('a continued restore still waits until the DaemonSet has read the keys', async () => {
    const host = restored(new RenewHost(young), other, HERE);
    const report = (list = '') => {
      const annotations = { [MASTER_ANNOTATION]: JSON.stringify({ digest: sha256(list) }) };
      const items = [{ metadata: { name: 'master1', annotations }, status: {} }];
      host.respond(/\/nodes\?/, {
        status: 200,
        headers: {},
        roundTripMs: 1,
        body: JSON.stringify({ items }),
      });
    };
    report();
    // A restore that stores no keys does not depend on the DaemonSet.
    expect(await planned(restored(host, young, HERE))).toEqual([]);
    for (const change of await planned(restored(host, other, HERE)))
      if (change.kind !== 'await') await perform(change, host);
    expect((await planned(host)).map(({ kind }) => kind)).toEqual(['await']);
    report(host.secrets.get('master1')?.get('files'));
    expect(await planned(host)).toEqual([]);
  });

  it('certificates that the restore has renewed replace the expired ones', async () => {
    const host = restored(new RenewHost(young), await certified({ age: 400 }), HERE).put(WRITTEN_FILES, '');
    const change = JSON.stringify(await planOf(restoreKeys(await recordOf(host)), host));
    for (const path of [APISERVER, `${PKI}/etcd/peer.key`, '/etc/kubernetes/scheduler.conf'])
      expect(change).toContain(path);
    expect(change).not.toContain(CLUSTER_CA.keyPath);
  });

  it('nothing changes if the snapshot has the same keys', async () => {
    expect(await planned(new RenewHost(young))).toEqual([]);
  });

  it.each([
    ['an earlier', () => other, 1],
    ['the present', () => young, 0],
  ])('cluster-info is updated only if its CA is outdated: %s CA', async (_, snapshot, changes) => {
    const host = new RenewHost(young);
    host.objects.set(CLUSTER_INFO_MAP, {
      data: { kubeconfig: snapshot().secrets.get('master1')?.get('admin.conf') },
    });
    expect(await planned(host)).toHaveLength(changes);
  });
});

describe('a master that is added', () => {
  async function store(host: RenewHost): Promise<void> {
    const { settings } = await recordOf(host);
    const pending = { master: LOST, recorded: LOST };
    const rest = { unavailable: [], unavailableIds: [], alarms: [], addressChanges: new Map() };
    const readd: MembershipPlan = {
      settings,
      here: HERE,
      healthyMasters: [HERE, OTHER],
      pending: [pending],
      ...rest,
    };
    await apply([readdressFiles(readd, LOST), storeReplacement(readd, pending)], host);
  }

  async function expectCurrent(host: RenewHost): Promise<void> {
    const stored = (path: string) => Promise.resolve(Buffer.from(host.kept('master3', path)));
    const found = await certificatesIn(stored, new Date(), path => host.read(path));
    expect(found.length).toBeGreaterThan(12);
    const wrong = found.filter(
      ({ ours, status, place }) => place.form !== 'copy' && (!ours || status !== 'valid'),
    );
    expect(wrong.map(({ place }) => place.path)).toEqual([]);
    expect(new X509Certificate(host.kept('master3', APISERVER)).subjectAltName).toContain('DNS:master3');
    expect(host.kept('master3', CLUSTER_CA.keyPath)).toBe(host.text(CLUSTER_CA.keyPath));
    const scheduler = host.kept('master3', '/etc/kubernetes/scheduler.conf');
    expect(trustedCas(scheduler)).toBe(host.text(CLUSTER_CA.certPath));
    expect(scheduler).toContain(LOST.address);
    for (const line of (host.secrets.get('master3')?.get('files') ?? '').trim().split('\n')) {
      const [sum, , , path = ''] = line.split(' ');
      expect(sum, path).toBe(sha256(host.kept('master3', path)));
    }
  }

  it('gets new certificates if it has missed their renewal', async () => {
    const host = new RenewHost(expiring);
    const { stages } = await renewalWork(host, { command: 'certs renew' } as Arguments);
    await planAndApply(
      stages.flatMap(({ steps }) => steps),
      host,
    );
    await store(restored(host, expiring, LOST));
    await expectCurrent(host);
  });

  it('gets the CAs that have replaced the stored ones', async () => {
    const host = restored(new RenewHost(young), other, LOST);
    await store(host);
    await expectCurrent(host);
  });

  it('keeps its valid certificates, and gets the current encryption key and etcd image', async () => {
    const host = new RenewHost(young).put(ENCRYPTION_CONFIG, 'secret: new\nsecret: old\n');
    const stored = host.secrets.get('master3');
    const [before, manifest = ''] = [host.kept('master3', APISERVER), stored?.get('etcd-cluster.yaml')];
    stored?.set(keyOf(ENCRYPTION_CONFIG), 'secret: old\n');
    stored?.set('etcd-cluster.yaml', manifest.replace(/(image: .*:).*/, '$13.3.10'));
    await store(host);
    expect(host.kept('master3', APISERVER)).toBe(before);
    expect(host.kept('master3', ENCRYPTION_CONFIG)).toBe('secret: new\nsecret: old\n');
    expect(host.secrets.get('master3')?.get('etcd-cluster.yaml')).toBe(manifest);
  });
});

describe('a snapshot whose Secrets are encrypted', () => {
  const OPEN = /^sh -c [^]*# Starts etcd with a copy/;
  const encrypted = () => openedWith({ a: Buffer.from('k8s:enc:aescbc:v1:key1:x') });
  const work = async (host: RenewHost, hardened: boolean) => {
    const record = await recordOf(host);
    const sources = [{ id: '/a.db', revision: 1, time: '', bytes: 1, loss: '' }];
    const settings = { ...record.settings, hardened };
    return restoreWork(host, { ...record, settings }, sources, '/a.db');
  };

  it.each([
    ['- name: key2\n', 'restore-key-missing'],
    ['- name: key2\n# - name: key1\n', 'restore-key-missing'],
    ['- name: key2\n- name: key1 # old\n', undefined],
    ['{"keys": [{"name": "key1"}]}', undefined],
  ])('with the keys %j is refused: %s', async (keys, code) => {
    const host = new RenewHost(young).answer(OPEN, encrypted()).put(ENCRYPTION_CONFIG, keys);
    expect((await work(host, true)).refused?.code).toBe(code);
  });

  it('is checked too if the site has set the encryption up itself', async () => {
    const host = new RenewHost(young).answer(OPEN, encrypted());
    expect((await work(host, false)).refused).toBeUndefined();
    const flag = '$&\n    - --encryption-provider-config=/etc/kubernetes/pki/site.yaml';
    host.put(APISERVER_MANIFEST, (host.text(APISERVER_MANIFEST) ?? '').replace(/- kube-apiserver$/m, flag));
    expect((await work(host, false)).refused?.code).toBe('restore-key-missing');
  });

  it('gets a note if it cannot be opened', async () => {
    const { notes } = await work(new RenewHost(young).answer(OPEN, { code: 1, stderr: 'no space' }), true);
    expect(notes).toContainEqual(expect.stringMatching(/^It is not known whether this host has the keys/));
  });
});

it('the key that encrypts is also found in JSON, but no key in a comment', () => {
  expect(canDecrypt('secret: old\n', '{"secret": "new"}')).toBe(false);
  expect(canDecrypt('secret: new\n# secret: old\n', 'secret: old\n')).toBe(false);
  expect(canDecrypt('secret: old\n', '# secret: old\nsecret: new\n')).toBe(false);
});

it.each([
  ['10.0.0.21', 'restore-other-address'],
  [HERE.address, undefined],
])(
  'a snapshot in which this master has the address %s is refused with the code %s',
  async (address, code) => {
    const secrets = { '/registry/secrets/kube-system/kube-el7-install-master-master1': stored({ address }) };
    const host = new RenewHost(expiring).answer(/^sh -c [^]*# Starts etcd with a copy/, openedWith(secrets));
    const sources = [{ id: '/a.db', revision: 1, time: '', bytes: 1, loss: '' }];
    const { refused } = await restoreWork(host, await recordOf(host), sources, '/a.db');
    expect(refused?.code).toBe(code);
  },
);
