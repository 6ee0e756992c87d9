import {
  ADMIN_CONF,
  APISERVER_MANIFEST,
  AUDIT_LOGS,
  AUDIT_POLICY,
  CLUSTER_CA,
  ENCRYPTION_CONFIG,
  ETCD_DATA,
  KUBELET_CONF,
  KUBELET_CONFIG,
  KUBERNETES,
  PKI,
  STATIC_PODS,
  SUPER_ADMIN_CONF,
} from '../../hosts/paths';
import {
  api,
  atLeast,
  etcd,
  has,
  is,
  judge,
  kubelet,
  lacks,
  manager,
  never,
  scheduler,
  SET,
  STRONG,
  SUITES,
  UNSET,
  type Item,
} from './rules';

/** The benchmarks for 1.24 and later want 600 instead of 644. */
const USUAL = (minor: number): number => (minor >= 24 ? 0o600 : 0o644);
/** For certificates, 644 is enough again from 1.29 on. */
const PUBLIC = (minor: number): number => (minor >= 29 ? 0o644 : USUAL(minor));
const access = (what: string, path: string, mode = USUAL): Item => ({
  title: `Access to ${what}`,
  rule: { path: new RegExp(`^${path}$`), mode },
});
const owner = (what: string, path: string): Item => ({
  title: `Owner of ${what}`,
  rule: { path: new RegExp(`^${path}$`) },
});
const both = (what: string, path: string, mode = USUAL): readonly Item[] => [
  access(what, path, mode),
  owner(what, path),
];

/** No flag: the first provider in the file of --encryption-provider-config. */
export const ENCRYPTION_PROVIDER = 'encryption provider';
const PROBES =
  'The probes of the apiserver and joining nodes send anonymous requests; RBAC allows these little else.';
const SELF_SIGNED =
  'Each kubelet signs its own certificate. With serverTLSBootstrap the CA signs it, but somebody has to approve a request for each node, again at each renewal.';

const ROTATES = {
  fix: (name: string) => `Remove RotateKubeletServerCertificate=false from ${name}`,
  holds: (value: string) => !/(?:^|RotateKubeletServerCertificate=)false/.test(value),
};

/**
 * The recommendations of the CIS Kubernetes Benchmark for programs and files. An item's number is its place among those of its section that its version has.
 * Numbers, ranges and values are those of benchmarks 1.5 to 1.11, as kube-bench lists them (aquasecurity/kube-bench, cfg/cis-*).
 */
export const PROGRAMS: Readonly<Record<string, readonly Item[]>> = {
  '1.1': [
    ...both("the apiserver's manifest", APISERVER_MANIFEST),
    ...both("the controller manager's manifest", `${STATIC_PODS}/kube-controller-manager.yaml`),
    ...both("the scheduler's manifest", `${STATIC_PODS}/kube-scheduler.yaml`),
    ...both("etcd's manifest", `${STATIC_PODS}/etcd.*`),
    ...both("the pod network's configuration", '/etc/cni/net.d/.+'),
    access("etcd's data", ETCD_DATA, () => 0o700),
    never("A user of its own for etcd's data", 'etcd runs in a pod, as root.'),
    ...both('admin.conf', `(?:${ADMIN_CONF}|${SUPER_ADMIN_CONF})`, minor => (minor >= 22 ? 0o600 : 0o644)),
    ...both('scheduler.conf', `${KUBERNETES}/scheduler.conf`),
    ...both('controller-manager.conf', `${KUBERNETES}/controller-manager.conf`),
    owner('the PKI', `${PKI}(?:/.*)?`),
    access('certificates', `${PKI}/.*\\.crt`, PUBLIC),
    access('keys', `${PKI}/.*\\.key`, () => 0o600),
  ],
  '1.2': [
    judge('Anonymous requests to the apiserver', `--anonymous-auth=false refuses them. ${PROBES}`),
    api('No passwords in a file', 'basic-auth-file', UNSET, { until: 18 }),
    api('No tokens in a file', 'token-auth-file', UNSET),
    judge(
      'Services with external IPs',
      'DenyServiceExternalIPs in --enable-admission-plugins refuses them, if nobody needs any.',
      { since: 22 },
    ),
    api('HTTPS to kubelets', 'kubelet-https', is('true'), { unset: 'true', until: 23 }),
    api('A client certificate for kubelets', 'kubelet-client-certificate kubelet-client-key', SET),
    api("The kubelets' certificates are verified", 'kubelet-certificate-authority', SET, {
      left: SELF_SIGNED,
    }),
    api('Not every request is authorized', 'authorization-mode', lacks('AlwaysAllow')),
    api('Kubelets read only what their node needs', 'authorization-mode', has('Node')),
    api('Authorization by roles', 'authorization-mode', has('RBAC')),
    judge('A limit for the rate of events', 'EventRateLimit needs limits that fit the site.'),
    api('AlwaysAdmit is off', 'enable-admission-plugins', lacks('AlwaysAdmit')),
    judge(
      'Images are pulled for each start of a container',
      'AlwaysPullImages protects private images from other tenants, but then no pod starts while the registry is down.',
    ),
    judge('SecurityContextDeny', 'It refuses pods that set a user or SELinux options.', { until: 26 }),
    api('Service accounts are on', 'disable-admission-plugins', lacks('ServiceAccount')),
    api('No new objects in terminating namespaces', 'disable-admission-plugins', lacks('NamespaceLifecycle')),
    api('Pods are subject to PodSecurityPolicies', 'enable-admission-plugins', has('PodSecurityPolicy'), {
      until: 21,
      left: 'Without policies for all workloads, no pod starts; and 1.25 removes them.',
    }),
    api('Kubelets change only their own node', 'enable-admission-plugins', has('NodeRestriction')),
    api('No address for plain HTTP', 'insecure-bind-address', UNSET, { until: 21 }),
    api('No port for plain HTTP', 'insecure-port', is('0'), { until: 21 }),
    api('A port for HTTPS', 'secure-port', lacks('0'), { until: 25 }),
    api('No profiling of the apiserver', 'profiling', is('false'), { hardened: 'false' }),
    api('An audit log', 'audit-log-path', SET, { hardened: `${AUDIT_LOGS}/audit.log` }),
    api('The audit log is kept for 30 days', 'audit-log-maxage', atLeast(30), { hardened: '30' }),
    api('Ten old files of the audit log', 'audit-log-maxbackup', atLeast(10), { hardened: '10' }),
    api('100 MB for each file of the audit log', 'audit-log-maxsize', atLeast(100), { hardened: '100' }),
    judge('The timeout of requests', 'The default of --request-timeout, a minute, suits most sites.'),
    api('Tokens of deleted service accounts are refused', 'service-account-lookup', is('true'), {
      unset: 'true',
    }),
    api('A key for service accounts', 'service-account-key-file', SET),
    api('A client certificate for etcd', 'etcd-certfile etcd-keyfile', SET),
    api("The apiserver's certificate", 'tls-cert-file tls-private-key-file', SET),
    api('A CA for clients', 'client-ca-file', SET),
    api('A CA for etcd', 'etcd-cafile', SET),
    api('Secrets are encrypted in etcd', 'encryption-provider-config', SET, { hardened: ENCRYPTION_CONFIG }),
    api('They are encrypted with a strong cipher', ENCRYPTION_PROVIDER, {
      fix: () => 'Put secretbox, aescbc or kms first in the file of --encryption-provider-config',
      holds: value => /^(?:secretbox|aescbc|kms)$/.test(value),
    }),
    api('Strong ciphers for clients', 'tls-cipher-suites', STRONG, { hardened: SUITES.join(',') }),
    api('Pod tokens expire in an hour', 'service-account-extend-token-expiration', is('false'), {
      since: 29,
      left: 'Clients that do not read their token again would lose access after an hour.',
    }),
  ],
  '1.3': [
    judge(
      'Limit on terminated pods',
      '--terminated-pod-gc-threshold is 12500 by default, which may fill etcd if many Jobs run.',
    ),
    manager('No profiling of the controller manager', 'profiling', is('false'), { hardened: 'false' }),
    manager('An account for each controller', 'use-service-account-credentials', is('true')),
    manager('A key that signs service accounts', 'service-account-private-key-file', SET),
    manager("The cluster's CA for pods", 'root-ca-file', SET),
    manager('Kubelets can renew server certificates', 'feature-gates', ROTATES),
    manager('The controller manager listens only locally', 'bind-address', is('127.0.0.1')),
  ],
  '1.4': [
    scheduler('No profiling of the scheduler', 'profiling', is('false'), { hardened: 'false' }),
    scheduler('The scheduler listens only locally', 'bind-address', is('127.0.0.1')),
  ],
  '2': [
    etcd("etcd's certificate", 'cert-file key-file', SET),
    etcd('etcd requires certificates from clients', 'client-cert-auth', is('true')),
    etcd('No self-signed etcd certificate', 'auto-tls', lacks('true')),
    etcd('A certificate for members', 'peer-cert-file peer-key-file', SET),
    etcd('etcd requires certificates from members', 'peer-client-cert-auth', is('true')),
    etcd('No self-signed peer certificates', 'peer-auto-tls', lacks('true')),
    etcd('A CA only for etcd', 'trusted-ca-file', {
      fix: name => `Use another CA than the cluster's for ${name}`,
      holds: value => value !== '' && value !== CLUSTER_CA.certPath,
    }),
  ],
  '3.1': [
    judge('No client certificates for people', 'They cannot be revoked: use OIDC, or short validities.'),
    judge('No tokens of service accounts for people', 'Use OIDC instead.', { since: 25 }),
    judge('No bootstrap tokens for people', 'They are for joining nodes, and expire after a day.', {
      since: 25,
    }),
  ],
  '3.2': [
    api('An audit policy', 'audit-policy-file', SET, { hardened: AUDIT_POLICY }),
    judge('The audit policy covers what matters', `Compare ${AUDIT_POLICY} with the site's rules.`),
  ],
  '4.1': [
    ...both("the kubelet's service", '/.*/systemd/system/(?:kubelet\\.service|.*/10-kubeadm\\.conf)'),
    never("Access to kube-proxy's kubeconfig", 'It is in the pod of kube-proxy.'),
    never("Owner of kube-proxy's kubeconfig", 'It is in the pod of kube-proxy.'),
    ...both('kubelet.conf', KUBELET_CONF),
    ...both('the CA of clients', CLUSTER_CA.certPath, PUBLIC),
    ...both("the kubelet's configuration", KUBELET_CONFIG),
  ],
  '4.2': [
    kubelet('The kubelet refuses anonymous requests', 'anonymous-auth', is('false'), {
      field: 'authentication.anonymous.enabled',
      unset: 'false',
    }),
    kubelet('The kubelet authorizes requests', 'authorization-mode', is('Webhook'), {
      field: 'authorization.mode',
      unset: 'Webhook',
    }),
    kubelet('A CA for clients of the kubelet', 'client-ca-file', SET, {
      field: 'authentication.x509.clientCAFile',
    }),
    kubelet('No port without authentication', 'read-only-port', is('0'), {
      field: 'readOnlyPort',
      unset: '0',
    }),
    kubelet('Idle connections end', 'streaming-connection-idle-timeout', lacks('0'), {
      field: 'streamingConnectionIdleTimeout',
    }),
    kubelet('Kernel parameters are required, not set', 'protect-kernel-defaults', is('true'), {
      field: 'protectKernelDefaults',
      until: 24,
      left: 'The kubelet sets these kernel parameters itself. With this flag, it would not start on a host that lacks them.',
    }),
    kubelet('The kubelet keeps its iptables chains', 'make-iptables-util-chains', is('true'), {
      field: 'makeIPTablesUtilChains',
      unset: 'true',
    }),
    kubelet("The node has the host's name", 'hostname-override', UNSET),
    judge('The rate of events', 'eventRecordQPS limits them: 5 a second, from 1.27 on 50. 0 means no limit.'),
    judge("The kubelet's certificate is signed by the CA", SELF_SIGNED),
    kubelet('The kubelet renews its client certificate', 'rotate-certificates', is('true'), {
      field: 'rotateCertificates',
    }),
    kubelet('The kubelet can renew its server certificate', 'feature-gates', ROTATES, {
      field: 'featureGates.RotateKubeletServerCertificate',
    }),
    kubelet('Strong ciphers for the kubelet', 'tls-cipher-suites', STRONG, {
      field: 'tlsCipherSuites',
      hardened: SUITES,
    }),
    kubelet('A limit for processes in a pod', 'pod-max-pids', atLeast(1), {
      field: 'podPidsLimit',
      hardened: 4096,
      since: 25,
    }),
    kubelet("The runtime's seccomp profile for all pods", 'seccomp-default', is('true'), {
      field: 'seccompDefault',
      since: 29,
      left: "EL7's libseccomp does not know newer system calls, which images may need.",
    }),
    never('Addresses that the kubelet may reach', "EL7's systemd has no IPAddressDeny.", { since: 29 }),
  ],
  '4.3': [
    judge(
      "kube-proxy's metrics are only local",
      'They are, unless metricsBindAddress in the ConfigMap kube-proxy is set.',
      { since: 27 },
    ),
  ],
};
