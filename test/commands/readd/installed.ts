import { sha256 } from '../../../source/engine/digest';
import type { CertificateSpec } from '../../../source/engine/change';
import type { Settings } from '../../../source/inputs/settings';
import { certSans } from '../../../source/kubernetes/kubeadm/api-endpoint';
import { etcdManifests, OWN_ETCD } from '../../../source/kubernetes/etcd/manifests';
import { keepalivedFiles } from '../../../source/kubernetes/masters/keepalived';
import { keyOf, masterFilesOf } from '../../../source/kubernetes/masters/files';
import { makeCertificate, type MadeCertificate } from '../../../source/pki/make';
import { settings as settingsOf } from '../../inputs/load-settings';
import { MASTERS } from '../install/etcd-host';
import { configurationOf } from '../../diagnosis/recorded';
import { memberCertificates } from '../../../source/cluster/certificates/specs';
import { podText } from '../../support/pod-text';

const PKI = '/etc/kubernetes/pki';

/** The cluster of three masters that an installation leaves, once for all tests of a file. */
export interface Installed {
  readonly settings: Settings;
  /** The files that the cluster stores for each master, by key. */
  readonly secrets: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly cas: Readonly<Record<string, MadeCertificate>>;
}

/** The inputs of an installation of three masters with a VIP. */
const TOLD = { vip: '10.0.0.100', masters: 'master1,master2,master3' };

/** Builds the cluster state after an installation of three masters, with placeholder certificates. If an earlier version installed it, apiservers use all etcd members. */
export async function installed({
  servers = OWN_ETCD,
  ...more
}: { readonly servers?: string; readonly text?: string } = {}): Promise<Installed> {
  const settings = await settingsOf({ ...TOLD, ...more });
  const configuration = await configurationOf({ ...TOLD, ...more });
  const ca = (commonName: string) =>
    makeCertificate({ ...spec('', commonName), dnsNames: [], addresses: [], usage: 'ca' });
  const cas = { [PKI]: await ca('kubernetes'), [`${PKI}/etcd`]: await ca('etcd-ca') };
  const secrets = new Map<string, ReadonlyMap<string, string>>();
  for (const [index, master] of MASTERS.entries()) {
    const texts = await textsOf(settings, index, configuration, servers, cas);
    const files = masterFilesOf(settings, MASTERS, index, 'end');
    const values = files.map(({ path }) => [keyOf(path), texts.get(path) ?? `${path}\n`] as const);
    const { init, cluster } = etcdManifests(settings, MASTERS, index);
    const list = files.map(({ path, mode }) => {
      const text = texts.get(path) ?? `${path}\n`;
      return `${sha256(text)} ${mode.toString(8)} ${keyOf(path)} ${path}\n`;
    });
    secrets.set(
      master.hostname,
      new Map([
        ...values,
        ['files', list.join('')],
        ['address', master.address],
        ['etcd-cluster.yaml', cluster],
        ...(init === undefined ? [] : [['etcd-init.yaml', init] as const]),
      ]),
    );
  }
  return { settings, secrets, cas };
}

async function textsOf(
  settings: Settings,
  index: number,
  configuration: string,
  servers: string,
  cas: Installed['cas'],
): Promise<ReadonlyMap<string, string>> {
  const [first] = MASTERS;
  const master = MASTERS[index] ?? first;
  const sans = certSans(settings, first);
  const isAddress = (san: string): boolean => /^[\d.]+$/.test(san);
  const apiserver = {
    ...spec(`${PKI}/apiserver`, 'kube-apiserver'),
    dnsNames: ['kubernetes', ...sans.filter(san => !isAddress(san))],
    addresses: ['10.96.0.1', ...sans.filter(isAddress)],
  };
  const texts = new Map<string, string>([
    ['/etc/kubernetes/kube-el7-install/kubeadm-init.yaml', configuration],
    ...['controller-manager', 'scheduler'].map(
      name =>
        [
          `/etc/kubernetes/${name}.conf`,
          `clusters:\n- cluster:\n    server: https://${master.address}:6443\n# key of ${name}\n`,
        ] as const,
    ),
    [
      '/etc/kubernetes/manifests/kube-apiserver.yaml',
      podText({ flags: [`--advertise-address=${master.address}`, `--etcd-servers=${servers}`, '--tls=x'] }),
    ],
    ...keepalivedFiles(settings, MASTERS, index).map(({ path, content }) => {
      const text = typeof content === 'string' ? content : (content as { template: string }).template;
      return [path, text.replace('{{ca}}', sha256(cas[PKI]?.cert ?? ''))] as const;
    }),
  ]);
  for (const one of [apiserver, ...memberCertificates(MASTERS, master, `${PKI}/etcd`)]) {
    const issuer = cas[one.certPath.startsWith(`${PKI}/etcd/`) ? `${PKI}/etcd` : PKI];
    const made = await makeCertificate(one, issuer === undefined ? {} : { issuer });
    texts.set(one.certPath, made.cert).set(one.keyPath, made.key.reveal());
  }
  for (const [folder, { cert, key }] of Object.entries(cas))
    texts.set(`${folder}/ca.crt`, cert).set(`${folder}/ca.key`, key.reveal());
  return texts;
}

function spec(base: string, commonName: string): CertificateSpec {
  const issuer = { certPath: `${PKI}/ca.crt`, keyPath: `${PKI}/ca.key` };
  return {
    ...{ certPath: `${base}.crt`, keyPath: `${base}.key`, commonName, issuer, minutes: 365 * 1440 },
    ...{ dnsNames: [], addresses: [], usage: 'server' },
  };
}
