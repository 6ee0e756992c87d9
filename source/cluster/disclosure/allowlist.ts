import { LINE_START } from '../../engine/log-line';
import { MASK } from '../../engine/secret';
import { isSecretName, replaceSecrets } from '../../engine/secret-shapes';

const WORD =
  /^(?:true|false|yes|no|on|off|null|none|nil|always|never|auto|default|enabled|disabled|unknown)$/i;
/** Numbers with units, as in Kubernetes, Go and systemd: 110, 10s, 1h30m, 100Mi, 50m, 0.5, 80%. */
const QUANTITY = /^[+-]?(?:\d+(?:\.\d+)?(?:ns|us|\u00b5s|ms|s|m|h|d|[kKMGTPE]i?B?|b|%|$))+$/;
const DATE = /^\d{4}-\d{2}-\d{2}(?:[T ]\d{2}:\d{2}:\d{2}(?:\.\d+)?(?:Z|[+-]\d{2}:?\d{2})?)?$/;
const IPV4 = String.raw`\d{1,3}(?:\.\d{1,3}){3}`;
const ADDRESS = new RegExp(
  `^(?:${IPV4}|\\[?[0-9a-f]{0,4}(?::[0-9a-f]{0,4}){2,7}\\]?)(?:/\\d{1,3})?(?::\\d{1,5})?$`,
  'i',
);
const VERSION = /^v?\d{1,4}(?:\.\d{1,6}){1,3}(?:[-+._][a-z0-9.]{1,20})?$/i;
/** Paths below the standard directories only: other text that starts with a slash may be base64. */
const PATH =
  /^\/(?:$|(?:bin|boot|dev|etc|home|lib|lib64|media|mnt|opt|proc|root|run|sbin|srv|sys|tmp|usr|var|data|healthz|livez|readyz|health|ready|metrics)(?:\/[A-Za-z0-9._@:+-]{0,100})*$)/;
const HOST = String.raw`(?:[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?)(?:\.[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?){0,8}`;
/** A URL without user, query or path segments other than letters, because those may contain tokens. */
const URL = new RegExp(
  `^(?:https?|tcp|udp|unix|fd|ftp|docker|ldaps?)://(?:${HOST}|${IPV4}|\\[[0-9a-f:]+\\])?(?::\\d{1,5})?(?:/(?:[a-z._-]{1,20}|v\\d{1,2}))*/?$`,
);

/** Whether a text cannot be a secret because of its form: a number, a duration, an address, a version, a path, a URL without a user. */
export function isHarmlessForm(text: string): boolean {
  return text
    .split(',')
    .every(part =>
      [WORD, QUANTITY, DATE, ADDRESS, VERSION, PATH, URL, /^$/].some(form => form.test(part.trim())),
    );
}

function names(text: string): ReadonlySet<string> {
  return new Set(text.trim().split(/\s+/));
}

/**
 * Flags whose values are words and not secret, from the --help of Kubernetes 1.16 to 1.23, etcd 3.3 to 3.5,
 * dockerd, flanneld, this program, and the programs in its hints.
 */
export const KNOWN_FLAGS = names(`
  admission-control advertise-address advertise-client-urls allocate-node-cidrs alsologtostderr api-audiences
  apiserver-advertise-address apiserver-count audit-log-format audit-log-mode audit-policy authorization-mode
  bind-address bridge-nf cgroup-driver cgroup-root cgroups-per-qos cidr client-ca-file cloud-provider cluster-dns
  cluster-domain cluster-name cluster-signing-duration cni-bin-dir cni-conf-dir concurrent conf config container-runtime
  container-runtime-endpoint contention-profiling controllers cpu-manager-policy data-dir default-runtime
  default-ulimit detect-local-mode dns dns-search dry-run election-timeout enable-admission-plugins
  disable-admission-plugins encryption-provider-config endpoint-reconciler-type endpoints etcd-prefix etcd-servers
  eviction-hard eviction-minimum-reclaim eviction-soft eviction-soft-grace-period exec-opt experimental-cluster-signing-duration
  external-hostname feature-gates field-manager filename graph group grpc heartbeat-interval hostname-override iface
  ignore-preflight-errors image-repository initial-advertise-peer-urls initial-cluster initial-cluster-state
  insecure-bind-address insecure-registry iptables kube-api-burst kube-api-qps kube-reserved kubeconfig
  kubelet-preferred-address-types kubernetes-version leader-elect leader-elect-resource-lock leader-elect-resource-name
  leader-elect-resource-namespace listen-client-urls listen-metrics-urls listen-peer-urls log-driver log-level logger
  log-outputs log-package-levels logging-format logtostderr masquerade-all master masters max-snapshots max-wals metrics-bind-address
  metrics-port name namespace native.cgroupdriver network-plugin node-ip node-labels node-name oidc-groups-claim
  oidc-groups-prefix oidc-signing-algs oidc-username-claim oidc-username-prefix output peer-urls phase pod-cidr
  pod-infra-container-image pod-manifest-path policy-config-file port profiling proxy-mode public-ip
  register-schedulable register-with-taints requestheader-allowed-names requestheader-extra-headers-prefix
  requestheader-group-headers requestheader-username-headers resolv-conf root-dir runtime-cgroups runtime-config
  selinux-enabled service-cluster-ip-range service-node-port-range show-managed-fields skip-phases sort-by
  storage-backend storage-driver storage-media-type storage-opt strict-reconfig-check system-reserved
  system-cgroups kubelet-cgroups tls-cipher-suites tls-min-version topology-manager-policy user v vip vmodule volume-plugin-dir
  write-out yes plan ssh platform wait timeout request-timeout all-namespaces tail timestamps since
  add-port add-rich-rule compress-type disableexcludes disablerepo enable enablerepo exclude general-compress-type
  get-zone-of-interface ipset property remove-args remove-interface replicas restart setopt sort unset update-kernel zone
`);

/**
 * Fields whose values are words and not secret. They come from Kubernetes objects, the configuration of kubeadm and the kubelet,
 * docker's daemon.json, and the installer's own files.
 */
export const KNOWN_KEYS = names(`
  apiVersion kind name namespace generateName uid nodeName hostname image imageID imageName imagePullPolicy
  containerID ready started phase reason type status restartPolicy dnsPolicy priorityClassName schedulerName
  serviceAccount serviceAccountName terminationMessagePath terminationMessagePolicy protocol scheme host port
  key operator effect topologyKey mountPath path subPath propagation mountPropagation hostIP podIP ip qosClass
  fieldPath medium fsType claimName secretName driver volumeMode
  architecture bootID containerRuntimeVersion kernelVersion kubeProxyVersion kubeletVersion machineID
  operatingSystem osImage systemUUID podCIDR cpu memory pods ephemeral-storage hugepages-1Gi hugepages-2Mi
  clusterName kubernetesVersion imageRepository imageTag controlPlaneEndpoint certificatesDir dnsDomain
  podSubnet serviceSubnet criSocket advertiseAddress bindPort taints clusterDomain clusterDNS resolvConf
  cgroupDriver cpuManagerPolicy topologyManagerPolicy hairpinMode mode authorization-mode
  log-driver log-level storage-driver default-runtime exec-opts cgroup-parent data-root graph bridge bip
  insecure-registries dns dns-search hosts runtimes default-cgroupns-mode selinux-enabled storage-opts
  sandbox_image runtime_type snapshotter default_runtime_name
  revision hash totalKey totalSize run command step stage member members peerUrls clientUrls version cluster
  topologySpreadConstraints whenUnsatisfiable podAffinity
`);

/** Mount options (mount(8), nfs(5), mount.cifs(8)) whose values are not secret. */
export const KNOWN_OPTIONS = names(`
  defaults auto noauto user nouser users owner group rw ro suid nosuid dev nodev exec noexec async sync dirsync
  atime noatime diratime nodiratime relatime norelatime strictatime lazytime _netdev nofail bind rbind
  private slave shared discard nodiscard barrier nobarrier inode64 inode32 noquota quota usrquota grpquota
  pquota prjquota uquota gquota errors data commit nfsvers vers proto mountproto port mountport rsize wsize
  timeo retrans retry soft hard intr nointr tcp udp sec lock nolock ac noac acl noacl user_xattr mode uid gid
  umask fmask dmask file_mode dir_mode iocharset codepage cache serverino noserverino noperm dynperm size
  nr_inodes context fscontext defcontext rootcontext seclabel pri sw swap x-systemd.automount
  x-systemd.device-timeout x-systemd.requires x-systemd.after x-systemd.before x-systemd.mount-timeout
  x-systemd.idle-timeout x-initrd.mount logbufs logbsize noalign largeio swalloc allocsize attr2 subvol compress
`);

/** Variables whose values are flags, or words that are not secret. */
export const FLAG_VARIABLES = names(`
  KUBELET_EXTRA_ARGS KUBELET_KUBEADM_ARGS KUBELET_KUBECONFIG_ARGS KUBELET_CONFIG_ARGS KUBELET_NETWORK_ARGS
  KUBELET_DNS_ARGS KUBELET_CGROUP_ARGS KUBELET_CADVISOR_ARGS KUBELET_CERTIFICATE_ARGS OPTIONS DOCKER_OPTS
  DOCKER_STORAGE_OPTIONS DOCKER_NETWORK_OPTIONS ADD_REGISTRY BLOCK_REGISTRY INSECURE_REGISTRY
`);
export const KNOWN_VARIABLES = names(`
  DOCKER_CERT_PATH GOTRACEBACK GOMAXPROCS LANG LC_ALL TZ PATH HOSTNAME NODE_NAME POD_NAME POD_NAMESPACE POD_IP
  SELINUX SELINUXTYPE NODE_IP KUBERNETES_SERVICE_HOST KUBERNETES_SERVICE_PORT ETCDCTL_API ETCD_NAME FLANNEL_OPTIONS no_proxy NO_PROXY
`);

/** Replaces a value that is not known to be harmless. */
export const HIDDEN = '[hidden]';

/** Masks secrets by name and form in a text that is otherwise harmless. */
export function masked(text: string): string {
  return replaceSecrets(text, () => MASK);
}

/** Shows or hides a value, depending on its name. */
export function namedValue(name: string, value: string, known: ReadonlySet<string>): string {
  if (isSecretName(name)) return /^(?:true|false|)$/.test(value) ? value : MASK;
  return known.has(name) ? masked(value) : formValue(value);
}

/** Shows or hides a value, depending on its form; a URL is shown without its login. */
export function formValue(value: string): string {
  const seen = masked(value);
  return isHarmlessForm(seen.replace(/:\/\/[^\s/@]*\[secret\]@/g, '://')) ? seen : HIDDEN;
}

/** The arguments of a program: its name, its flags and harmless values. A script, as after `sh -c`, is hidden. */
export function shownArguments(words: readonly string[]): readonly string[] {
  let flag: string | undefined;
  return words.map((word, at) => {
    const before = flag;
    flag = undefined;
    const [, dashes = '', name = '', value] = /^(--?)([A-Za-z][\w.-]*)(?:=([^]*))?$/.exec(word) ?? [];
    if (name !== '') {
      if (value !== undefined) return `${dashes}${name}=${flagValue(name, value)}`;
      flag = name;
      // The value of a short flag may follow without a blank: -phunter2.
      const isWhole = dashes === '--' || name.length === 1 || KNOWN_FLAGS.has(name);
      if (!isWhole) return `-${name.slice(0, 1)}${HIDDEN}`;
      return word;
    }
    if (before !== undefined) return flagValue(before, word);
    if (at <= 1 && /^[a-z][a-z0-9-]{0,30}$/.test(word)) return word;
    return formValue(word);
  });
}

function flagValue(name: string, value: string): string {
  const [, quote = '', inner = value] = /^(["'])([^]*)\1$/.exec(value) ?? [];
  return `${quote}${namedValue(name, inner, KNOWN_FLAGS)}${quote}`;
}

const FLAG =
  /(?<![\w-])(--?)([A-Za-z][\w.-]*)=(\\"(?:(?!\\").)*\\"|"(?:[^"\\\n]|\\.)*"|'[^'\n]*'|[^\s"'\]})]+)/g;

/** Colours, also as syslog and JSON write them: logrus puts one between a name and its value. */
const COLOUR = /(?:\x1b|#033|\\{1,16}(?:u001b|x1b))\[[\d;]*m/g;

/**
 * The output of a program: flag values only if they are harmless; secrets are masked by name and form.
 * A log is masked without the starts of its lines, because many forms begin there, and then with them.
 */
export function shownText(text: string): string {
  const plain = text.replace(COLOUR, '').replace(FLAG, (_, dashes: string, name: string, value: string) => {
    const [, quote = '', inner = value] = /^(\\?["'])([^]*)\1$/.exec(value) ?? [];
    return `${dashes}${name}=${quote}${namedValue(name, inner, KNOWN_FLAGS)}${quote}`;
  });
  const lines = plain.split('\n');
  if (!lines.some(line => LINE_START.test(line))) return masked(plain);
  const shown = masked(lines.map(line => line.replace(LINE_START, '')).join('\n')).split('\n');
  return masked(shown.map((line, at) => (LINE_START.exec(lines[at] ?? '')?.[0] ?? '') + line).join('\n'));
}
