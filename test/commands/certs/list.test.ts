import { beforeAll, describe, expect, it } from 'vitest';
import { allCertificates, type Certificates } from '../../../source/cluster/certificates/certificate-list';
import { certificateLines } from '../../../source/commands/certs/list';
import { parseArguments } from '../../../source/commands/parse';
import { controlPlanePod } from '../../cluster/record/kubeadm-host';
import { answer } from '../../support/http-answer';
import type { Installed } from '../readd/installed';
import { ReaddHost } from '../readd/readd-host';
import { certified } from './certified';
import { usesNamed } from '../../../source/commands/certs/renew/names';

const DAY = 24 * 60 * 60 * 1000;

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 100 });
}, 60_000);

/** The masters and a worker, whose kubelets report how long their certificates are valid. */
function host({ silent = 'nobody' } = {}): ReaddHost {
  const all = new ReaddHost(made);
  all.nodes.set('worker1', '10.0.0.9');
  return all.respond(/\/proxy\/metrics$/, ({ url }) => ({
    ...{ status: url.includes(`/${silent}/`) ? 502 : 200, headers: {}, roundTripMs: 1 },
    body: url.includes(`/${silent}/`) ? '' : TTL,
  }));
}

const TTL = `# TYPE kubelet_certificate_manager_client_ttl_seconds gauge
kubelet_certificate_manager_client_ttl_seconds ${String(300 * 24 * 60 * 60)}
`;

const later = (days: number): Date => new Date(Date.now() + days * DAY);

describe('the certificates of all masters', () => {
  it('include those of this host and those stored for the others, sorted by expiry', async () => {
    const { certificates, unknown } = await allCertificates(host(), later(0));
    expect(unknown).toEqual([]);
    const on = (use: string) => certificates.filter(row => row.use === use).map(({ hosts }) => hosts);
    expect(on('etcd, among its members')).toEqual([['master1'], ['master2'], ['master3']]);
    expect(on('apiserver, to etcd')).toEqual([['master1', 'master2', 'master3']]);
    expect(on("etcd's CA")).toEqual([['master1', 'master2', 'master3']]);
    expect(new Set(certificates.map(({ status }) => status))).toEqual(new Set(['valid']));
    const ends = certificates.map(({ expires }) => expires);
    expect(ends).toEqual([...ends].sort());
    expect(certificates.find(({ use }) => use === 'apiserver')).toMatchObject({
      ...{ path: '/etc/kubernetes/pki/apiserver.crt', ca: false, matchesCa: true },
      issuer: "ca of the cluster's CA",
    });
  });

  it("name this host's files that cannot be read", async () => {
    const damaged = ['/etc/kubernetes/pki/etcd/peer.key', '/etc/kubernetes/pki/apiserver.crt'];
    const spoiled = damaged.reduce((all, path) => all.put(path, '\0\0'), host());
    const found = await allCertificates(spoiled.put('/etc/kubernetes/scheduler.conf', ''), later(0));
    expect(found.damaged).toEqual([...damaged, '/etc/kubernetes/scheduler.conf']);
    expect(certificateLines(found, later(0))).toContain(`  ${damaged[0] ?? ''}`);
    const locked = host().put('/etc/kubernetes/pki/ca.key', '-----BEGIN ENCRYPTED PRIVATE KEY-----');
    expect(await allCertificates(locked, later(0))).not.toHaveProperty('damaged');
  });

  it('name a key of another certificate, but not an absent key or that of a second CA', async () => {
    const pki = '/etc/kubernetes/pki';
    const mixed = host().drop(`${pki}/front-proxy-ca.key`);
    const other = mixed.text(`${pki}/etcd/server.key`) ?? '';
    mixed
      .put(`${pki}/etcd/peer.key`, other)
      .put(`${pki}/ca.key`, other + (mixed.text(`${pki}/ca.key`) ?? ''));
    expect((await allCertificates(mixed, later(0))).damaged).toEqual([`${pki}/etcd/peer.key`]);
  });

  it.each([
    [234, 'valid'],
    [236, 'expiring'],
    [266, 'expired'],
  ])('after %i days have the status %s', async (days, status) => {
    const { certificates } = await allCertificates(host(), later(days));
    const leaves = certificates.filter(({ ca, use }) => !ca && use !== 'kubelet');
    expect(leaves.length).toBeGreaterThan(10);
    expect(new Set(leaves.map(row => row.status))).toEqual(new Set([status]));
    expect(new Set(certificates.filter(({ ca }) => ca).map(row => row.status))).toEqual(new Set(['valid']));
  });

  it('are listed only for this host if the API is down, and the other hosts are named', async () => {
    const master = host();
    master.respond(/:6443/, { error: 'connect ECONNREFUSED' });
    const found = await allCertificates(master, later(0));
    expect(new Set(found.certificates.flatMap(({ hosts }) => hosts))).toEqual(new Set(['master1']));
    expect(found.unknown).toEqual(['master2', 'master3']);
    expect(certificateLines(found, later(0)).slice(-6, -3)).toEqual([
      'The list is incomplete for these hosts:',
      '  master2',
      '  master3',
    ]);
  });

  it('include the kubelet certificates of other nodes, read from their metrics', async () => {
    const { certificates, unknown } = await allCertificates(host({ silent: 'master3' }), later(0));
    const kubelets = certificates.filter(({ use }) => use === 'kubelet');
    expect(kubelets.map(({ hosts }) => hosts).sort()).toEqual([['master2'], ['worker1']]);
    expect(kubelets[0]).toMatchObject({ status: 'valid', issuer: "ca of the cluster's CA" });
    expect(Date.parse(kubelets[0]?.expires ?? '') - Date.now()).toBeGreaterThan(299 * DAY);
    expect(unknown).toEqual(['master3']);
  });

  it('are valid if a kubelet has one for longer than usual', async () => {
    const master = host();
    master.respond(/\/proxy\/metrics$/, answer('kubelet_certificate_manager_client_ttl_seconds 3.1e+08\n'));
    const kubelets = (await allCertificates(master, later(0))).certificates.filter(
      ({ use }) => use === 'kubelet',
    );
    expect(kubelets.map(({ expires, status }) => [Date.parse(expires) > +later(3000), status])).toEqual(
      Array(3).fill([true, 'valid']),
    );
  });

  it.each([
    [5, 'valid'],
    [0.5, 'expiring'],
  ])('with %d days left of a signing duration of a week, those of kubelets are %s', async (days, status) => {
    const master = host().put(
      '/etc/kubernetes/manifests/kube-controller-manager.yaml',
      controlPlanePod('kube-controller-manager', '--cluster-signing-duration=168h'),
    );
    master.respond(
      /\/proxy\/metrics$/,
      answer(`kubelet_certificate_manager_client_ttl_seconds ${days * 86_400}\n`),
    );
    const { certificates } = await allCertificates(master, later(0));
    expect(certificates.filter(({ use }) => use === 'kubelet')).toMatchObject(Array(3).fill({ status }));
  });

  it("are read from the masters' kubelets first, in case the time runs out", async () => {
    const master = host();
    const nodes = [...master.nodes].reverse();
    master.nodes.clear();
    for (const [name, address] of nodes) master.nodes.set(name, address);
    await allCertificates(master, later(0));
    expect(master.calls.filter(({ what }) => what.includes('/proxy/')).at(-1)?.what).toContain('worker1');
  });

  it('do not count as expired if a kubelet reports no date, as that of 1.18', async () => {
    const body = 'kubelet_certificate_manager_client_expiration_seconds 0\n';
    const master = host().respond(/\/proxy\/metrics$/, { status: 200, headers: {}, roundTripMs: 1, body });
    const { certificates, unknown } = await allCertificates(master, later(0));
    expect(certificates.filter(({ status }) => status === 'expired')).toEqual([]);
    expect(unknown).toContain('worker1');
  });

  it('are marked if another CA signed them', async () => {
    const master = host();
    const path = '/etc/kubernetes/pki/apiserver.crt';
    master.put(path, master.text('/etc/kubernetes/pki/etcd/server.crt') ?? '');
    const found = await allCertificates(master, later(0));
    expect(found.certificates.filter(({ matchesCa }) => !matchesCa).map(row => row.path)).toEqual([path]);
    expect(certificateLines(found, later(0)).join('\n')).toContain(`${path} was signed by`);
  });

  it('are shown with host names that omit a common domain', () => {
    const row = (hosts: readonly string[]): Certificates['certificates'][number] => ({
      ...{ hosts, path: 'p', use: 'apiserver', name: 'n', issuer: 'kubernetes', ca: false },
      ...{ matchesCa: true, status: 'valid', expires: later(300).toISOString() },
    });
    const shown = (...names: readonly string[]): string => {
      const certificates = names.map(name => row([name]));
      return certificateLines({ certificates, unknown: [], automatic: true, renewals: [] }, later(0)).join(
        '\n',
      );
    };
    const domain = 'eu-central-1.compute.internal';
    expect(shown(`ip-172-31-100-211.${domain}`, `ip-172-31-100-212.${domain}`)).toMatch(
      / ip-172-31-100-211\n.* ip-172-31-100-212\n/,
    );
    expect(shown('one.a', 'one.b')).toMatch(/ one\.a\n.* one\.b\n/);
  });

  it('are shown with a name that certs renew takes, except for CAs and kubelets', async () => {
    const found = await allCertificates(host(), later(0));
    const lines = certificateLines(found, later(0));
    const below = lines.slice(lines.findIndex(line => line.endsWith('CERTS RENEW TAKES')) + 1);
    const rows = below.slice(0, below.indexOf('')).map(line => line.split(/ {2,}/));
    const renewed = found.certificates.filter(({ ca, use }) => !ca && use !== 'kubelet');
    expect(rows.map(([use]) => use)).toEqual([...new Set(renewed.map(({ use }) => use))].sort());
    expect(rows).toContainEqual(['etcd, to its clients', '/etc/kubernetes/pki/etcd/server.crt']);
    for (const [use, name = ''] of rows) {
      const parsed = parseArguments(['certs', 'renew', ...name.split(' ')], { terminal: true });
      const words = parsed.kind === 'arguments' ? parsed.arguments.words : [];
      expect(usesNamed(words ?? []), name).toEqual({ uses: expect.arrayContaining([use]) as unknown });
    }
  });

  it('are shown in 80 columns, with the renewal command once they have expired', async () => {
    const master = host();
    const well = certificateLines(await allCertificates(master, later(0)), later(0));
    expect(well.join('\n')).toMatch(/apiserver, to etcd .* all masters\n/);
    expect(well.join('\n')).not.toContain('kube-el7-install certs renew');
    const lines = certificateLines(await allCertificates(master, later(300)), later(300));
    expect(lines.at(-1)).toBe('They are not renewed automatically (CERTIFICATE_RENEWAL).');
    const renewals = [
      { hostname: 'master2', checked: 'T', succeeded: true, renewed: '2026-12-19T01:40:00Z', output: [] },
    ];
    expect(
      certificateLines({ certificates: [], unknown: [], automatic: true, renewals }, later(0)).slice(-2),
    ).toEqual([
      'The masters renew due certificates automatically.',
      'Last automatic renewal: 2026-12-19 01:40 UTC by master2',
    ]);
    for (const line of [...well, ...lines]) expect(line.length, line).toBeLessThanOrEqual(80);
    expect(lines[0]).toMatch(/^EXPIRES +LEFT +USE +SIGNED BY +ON$/);
    expect(lines[1]).toMatch(/^\d{4}-\d\d-\d\d +EXPIRED /);
    expect(lines.join('\n')).toContain('kube-el7-install certs renew');
  });
});
