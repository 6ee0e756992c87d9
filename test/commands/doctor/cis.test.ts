import { beforeAll, describe, expect, it } from 'vitest';
import { cisLines, examineCis, type CisReport } from '../../../source/commands/doctor/cis';
import { kubeadmConfig } from '../../../source/kubernetes/kubeadm/kubeadm-config';
import { fromYaml, toYaml } from '../../../source/formats/yaml';
import { settings as settingsOf } from '../../inputs/load-settings';
import { FakeHost } from '../../support/fake-host';
import { installed, type Installed } from '../readd/installed';
import { DoctorHost } from './doctor-host';

const PKI = '/etc/kubernetes/pki';
const ENCRYPTION = 'resources:\n- resources: [secrets]\n  providers:\n    - secretbox:\n        keys: []\n';

/** The default flags of kubeadm that are checked (cmd/kubeadm/app/phases/controlplane/manifests.go). */
const USUAL = {
  apiServer: `kube-apiserver --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction --insecure-port=0 --secure-port=6443 --client-ca-file=${PKI}/ca.crt --kubelet-client-certificate=x --kubelet-client-key=x --service-account-key-file=x --etcd-cafile=x --etcd-certfile=x --etcd-keyfile=x --tls-cert-file=x --tls-private-key-file=x`,
  controllerManager:
    'kube-controller-manager --use-service-account-credentials=true --service-account-private-key-file=x --root-ca-file=x --bind-address=127.0.0.1',
  scheduler: 'kube-scheduler --bind-address=127.0.0.1',
};
const ETCD = `etcd --cert-file=x --key-file=x --client-cert-auth=true --trusted-ca-file=${PKI}/etcd/ca.crt --peer-cert-file=x --peer-key-file=x --peer-client-cert-auth=true`;
const KUBELET =
  '/usr/bin/kubelet --kubeconfig=/etc/kubernetes/kubelet.conf --config /var/lib/kubelet/config.yaml';

type Parts = Readonly<Record<string, { readonly extraArgs?: Readonly<Record<string, string>> }>>;

/** A host with the programs and the kubelet's configuration that these variables lead to. */
async function running<Host extends FakeHost>(host: Host, text: string): Promise<Host> {
  const settings = await settingsOf({ text: `DOCKER_REGISTRY=10.0.0.5:5000\n${text}` });
  const own = { hostname: 'master1', address: '10.0.0.1', cgroupDriver: 'systemd' };
  const [, cluster, kubelet] = (fromYaml(kubeadmConfig(settings, own)) ?? []) as readonly Parts[];
  const programs = Object.entries(USUAL).map(([part, usual]) => {
    const more = Object.entries(cluster?.[part]?.extraArgs ?? {}).map(
      ([flag, value]) => `--${flag}=${value}`,
    );
    return [usual, ...more].join(' ');
  });
  const authentication = { x509: { clientCAFile: `${PKI}/ca.crt` } };
  host
    .put(
      '/var/lib/kubelet/config.yaml',
      toYaml({ ...kubelet, authentication, rotateCertificates: true }),
      0o600,
    )
    .put(`${PKI}/encryption.yaml`, ENCRYPTION, 0o600)
    .answer(/^ps /, [...programs, ETCD, KUBELET].join('\n'))
    .answer('kubelet --version', `Kubernetes v${settings.kubeVersion}\n`)
    .answer(/^find -H /, () =>
      host
        .modes()
        .map(([path, mode]) => `${mode.toString(8)} root:root ${path}\n`)
        .join(''),
    );
  return host;
}

const withStatus = ({ items }: CisReport, status: string): readonly string[] =>
  items.filter(item => item.status === status).map(({ id }) => id);

describe('a master, compared with the benchmark', () => {
  let made: Installed;
  beforeAll(async () => {
    made = await installed();
  }, 120_000);

  it('fails only the items that the installer leaves out, with HARDENING=yes', async () => {
    const host = await running(new DoctorHost(made), 'HARDENING=yes');
    const report = await examineCis(host);
    expect(report).toMatchObject({
      host: 'master1',
      role: 'master',
      benchmark: '1.20',
      kubernetes: '1.20.2',
    });
    // The kubelets' certificates, PodSecurityPolicies, and kernel parameters.
    expect(withStatus(report, 'fails')).toEqual(['1.2.5', '1.2.15', '4.2.6']);
    expect(host.changes).toEqual([]);
    for (const line of cisLines(report)) expect(line.length, line).toBeLessThanOrEqual(80);
  });

  it('also fails the items that HARDENING sets if it is off, and gets a fix', async () => {
    const report = await examineCis(await running(new DoctorHost(made), ''));
    expect(withStatus(report, 'fails')).toEqual([
      ...['1.2.5', '1.2.15', '1.2.20', '1.2.21', '1.2.22', '1.2.23', '1.2.24', '1.2.32', '1.2.33', '1.2.34'],
      ...['1.3.2', '1.4.1', '3.2.1', '4.2.6', '4.2.13'],
    ]);
    expect(report.items.find(({ id }) => id === '1.2.20')?.text).toBe(
      'Set --profiling=false in /etc/kubernetes/manifests/kube-apiserver.yaml.',
    );
  });

  it('gets a fix for files with a wrong mode or owner', async () => {
    const host = await running(new DoctorHost(made), 'HARDENING=yes');
    host
      .put(`${PKI}/sa.key`, 'key', 0o640)
      .answer(/^find -H /, () => `640 root:root ${PKI}/sa.key\n600 bin:bin ${PKI}/ca.key\n`);
    const { items } = await examineCis(host);
    const text = (id: string): string | undefined => items.find(item => item.id === id)?.text;
    expect([text('1.1.19'), text('1.1.21')]).toEqual([
      `chown root:root ${PKI}/ca.key`,
      `chmod 600 ${PKI}/sa.key`,
    ]);
  });
});

it('a worker is compared only with the kubelet items of the benchmark', async () => {
  const worker = new FakeHost({ '/etc/kubernetes/kubelet.conf': { content: 'kind: Config', mode: 0o600 } });
  const host = await running(worker.answer('hostname', 'worker1\n'), 'HARDENING=yes');
  host.drop(`${PKI}/encryption.yaml`);
  const report = await examineCis(host);
  expect(report.role).toBe('worker');
  expect(report.items.every(({ id }) => id.startsWith('4.'))).toBe(true);
  expect(withStatus(report, 'fails')).toEqual(['4.2.6']);
});
