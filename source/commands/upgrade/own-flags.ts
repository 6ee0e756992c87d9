import { clusterConfiguration } from '../../cluster/record/configuration';
import { recordOf } from '../../cluster/record/record';
import { notChecked, check, fatal, orOk, warning, type Finding } from '../../engine/check';
import { listed } from '../../engine/format';
import { extraArgsIn, extraMountsIn } from '../../formats/kubeadm-configuration';
import { allFlagsIn, podIn } from '../../formats/static-pod';
import { readText } from '../../hosts/ask';
import { STATIC_PODS, CONTROL_PLANE, CONTROL_PLANE_MANIFESTS } from '../../hosts/paths';
import { apiHost } from '../../steps/upgrade/api';

/** What kubeadm writes by itself, of 1.10 to 1.26 (cmd/kubeadm/app/phases/controlplane/manifests.go). */
const KUBEADM_FLAGS = new Set(
  `address admission-control advertise-address allocate-node-cidrs allow-privileged authentication-kubeconfig
  authorization-kubeconfig authorization-mode bind-address client-ca-file cluster-cidr cluster-name cluster-signing-cert-file
  cluster-signing-key-file controllers enable-admission-plugins enable-bootstrap-token-auth endpoint-reconciler-type etcd-cafile
  etcd-certfile etcd-keyfile etcd-servers insecure-port kubeconfig kubelet-client-certificate kubelet-client-key
  kubelet-preferred-address-types leader-elect node-cidr-mask-size port proxy-client-cert-file proxy-client-key-file
  requestheader-allowed-names requestheader-client-ca-file requestheader-extra-headers-prefix requestheader-group-headers
  requestheader-username-headers root-ca-file secure-port service-account-issuer service-account-key-file
  service-account-private-key-file service-account-signing-key-file service-cluster-ip-range storage-backend tls-cert-file
  tls-private-key-file use-service-account-credentials`.split(/\s+/),
);

/** kubeadm's values of flags that sites often change. */
const KUBEADM_VALUES: Readonly<Record<string, RegExp>> = {
  'authorization-mode': /^Node,RBAC$/,
  'bind-address': /^127\.0\.0\.1$/,
  'enable-admission-plugins': /^NodeRestriction$/,
  'node-cidr-mask-size': /^24$/,
  // It ends with the cluster's domain. With another issuer, the tokens of all running pods become invalid.
  'service-account-issuer': /^https:\/\/kubernetes\.default\.svc\./,
};

const FLAG = /^--([\w-]+)(?:=([^\s"']*))?/;

/** Without these, the apiserver does not find or cannot read what etcd has. */
const DATA_FLAGS = /^(?:(?:experimental-)?encryption-provider-config|etcd-prefix)$/;

const FIX =
  "Add them to the component's extraArgs, and the files that they need to its extraVolumes: `kubectl --namespace kube-system edit configmap kubeadm-config`. Then run this again.";

/** kubeadm regenerates the manifests from its configuration in the cluster, so changes made only in the manifests would be lost. */
export const ownFlags = check('own-flags', 'Control plane flags', async host => {
  const { here } = await recordOf(host);
  const [configuration = '', ...manifests] = await Promise.all([
    clusterConfiguration(await apiHost(host), here),
    ...CONTROL_PLANE_MANIFESTS.map(path => readText(host, path)),
  ]);
  const own = CONTROL_PLANE.flatMap((program, at) => {
    const known = extraArgsIn(configuration, program).map(
      ([name, value]) => FLAG.exec(`--${name}=${value}`)?.[0],
    );
    return allFlagsIn(manifests[at] ?? '').flatMap(({ name, value }) => {
      const [flag] = FLAG.exec(`--${name}=${value}`) ?? [];
      const isKubeadms = KUBEADM_FLAGS.has(name) && KUBEADM_VALUES[name]?.test(value) !== false;
      return flag === undefined || isKubeadms || known.includes(flag) ? [] : [name];
    });
  });
  if (configuration === '') return unreadConfiguration("the control plane's flags");
  const mounts = lostMounts(configuration, manifests);
  if (own.length === 0) return orOk(mounts, "kubeadm's configuration has all of them");
  const what = `the upgrade would remove or reset what only the manifests in ${STATIC_PODS} have: ${listed([...new Set(own)].map(name => `--${name}`))}`;
  const flags = own.some(name => DATA_FLAGS.test(name))
    ? fatal(`${what}; the apiserver could not read the cluster's data any more`, FIX)
    : warning(what, FIX);
  return [flags, mounts];
});

/** What kubeadm mounts by itself (cmd/kubeadm/app/phases/controlplane/volumes.go). */
const KUBEADM_MOUNTS =
  /^\/etc\/(?:ssl\/certs|pki|kubernetes\/(?:pki|(?:controller-manager|scheduler)\.conf))(?:\/|$)|\/ca-certificates$|\/volume\/exec$/;

const isWithin = (path: string, mount: string): boolean => `${path}/`.startsWith(mount.replace(/\/*$/, '/'));

/** Finds mounts that are only in the manifests, which are given in the order of CONTROL_PLANE. Pure. */
function lostMounts(configuration: string, manifests: readonly string[]): readonly Finding[] {
  return CONTROL_PLANE.flatMap((program, at) => {
    const flags = extraArgsIn(configuration, program);
    const kept = [
      ...extraMountsIn(configuration, program),
      ...flags.flatMap(([name, path]) => (name === 'flex-volume-plugin-dir' ? path : [])),
    ];
    const isKept = (path: string) => KUBEADM_MOUNTS.test(path) || kept.some(mount => isWithin(path, mount));
    const lost = podIn(manifests[at] ?? '')
      .containers.flatMap(({ mounts }) => mounts.map(({ mountPath }) => mountPath))
      .filter(path => !isKept(path));
    if (lost.length === 0) return [];
    const needing = flags
      .filter(([, path]) => !isKept(path) && lost.some(mount => isWithin(path, mount)))
      .map(([name]) => `--${name}`);
    const what = `the upgrade would remove mounts that only the manifest of ${program} has: ${listed(lost)}`;
    const fix =
      'Add them to its extraVolumes: `kubectl --namespace kube-system edit configmap kubeadm-config`. Then run this again.';
    return needing.length === 0
      ? warning(what, fix)
      : fatal(`${what}; it needs them for ${listed(needing)}`, fix);
  });
}

export function unreadConfiguration(subject: string) {
  return notChecked(
    subject,
    'the ConfigMap kubeadm-config cannot be read',
    'See `kube-el7-install doctor`, unless this run continues an upgrade that has stopped the API.',
  );
}
