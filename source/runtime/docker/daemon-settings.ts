import { isObject, object, parseObject, text, texts } from '../../engine/json';
import { aligned, parseNetwork } from '../../inputs/ipv4';
import { compareVersions } from '../../versions/table';
import { valuesOf } from './containers';

const isText = (value: unknown): value is string => typeof value === 'string';

/** The forms of docker's settings: with another one, it does not start (moby daemon/config, Config; moby#38242). */
const FORMS: readonly (readonly [names: RegExp, form: string, is: (value: unknown) => boolean])[] = [
  [
    /^insecure-registries$/,
    'a list of names or networks, such as ["registry.example:5000", "10.0.0.0/8"]',
    value =>
      Array.isArray(value) &&
      value.every(one => isText(one) && /^(?:https?:\/\/)?[^\s/]+$|^[\d.:a-f]+\/\d+$/i.test(one)),
  ],
  [
    /^registry-mirrors$/,
    'a list of URLs without a path, such as ["https://mirror.example"]',
    value => Array.isArray(value) && value.every(one => isText(one) && /^https?:\/\/[^\s/]+\/?$/i.test(one)),
  ],
  [
    /^(?:authorization-plugins|dns(?:-opts|-search)?|hosts|labels|storage-opts)$/,
    'a list of texts, such as ["a", "b"]',
    value => Array.isArray(value) && value.every(isText),
  ],
  [
    /^exec-opts$/,
    'a list such as ["native.cgroupdriver=systemd"], or with cgroupfs',
    value =>
      Array.isArray(value) &&
      value.every(one => isText(one) && !/^native\.cgroupdriver=(?!(?:systemd|cgroupfs)$)/.test(one)),
  ],
  [/^default-address-pools$/, 'a list such as [{"base": "10.9.0.0/16", "size": 24}]', Array.isArray],
  [
    /^log-level$/,
    'debug, info, warn, error or fatal, in quotes',
    value => /^(?:|trace|debug|info|warn|warning|error|fatal|panic)$/i.test(String(value)),
  ],
  [
    /^log-opts$/,
    'an object whose values are in quotes, such as {"max-file": "3"}',
    value => !Array.isArray(value) && value === object(value) && Object.values(object(value)).every(isText),
  ],
  [
    /^(?:debug|experimental|icc|ip-forward|ip-masq|iptables|ipv6|live-restore|no-new-privileges|selinux-enabled|tls|tlsverify|userland-proxy)$/,
    'true or false, without quotes',
    value => typeof value === 'boolean',
  ],
  [
    /^bip$/,
    'an address of the bridge in its network, such as "10.9.0.1/24"',
    value => value === '' || (isText(value) && isHostIn(value)),
  ],
  [
    /^default-ulimits$/,
    'an object such as {"nofile": {"Name": "nofile", "Hard": 65536, "Soft": 65536}}',
    value => isObject(value) && Object.values(value).every(isObject),
  ],
  [
    /^(?:bridge|cgroup-parent|data-root|default-runtime|fixed-cidr|graph|log-driver|storage-driver)$/,
    'a text in quotes',
    isText,
  ],
  [
    /^(?:max-concurrent-(?:down|up)loads|mtu|shutdown-timeout)$/,
    'a number, without quotes',
    value => typeof value === 'number',
  ],
];

/** Before 17.04, docker accepts any text as the name of a registry (moby registry/config.go, LoadMirrors). */
function isUnread(name: string, value: unknown, version: string | undefined): boolean {
  const isRegistries = /^(?:insecure-registries|registry-mirrors)$/.test(name);
  const isOld = version !== undefined && compareVersions(version, '17.04') < 0;
  // Late 24.0 releases accept a mirror with a path again (moby#46944).
  const hasPaths =
    name === 'registry-mirrors' && version !== undefined && compareVersions(version, '24.0.8') >= 0;
  if (hasPaths)
    return Array.isArray(value) && value.every(one => isText(one) && /^https?:\/\/[^\s?#]+$/i.test(one));
  return isRegistries && isOld && Array.isArray(value) && value.every(isText);
}

/** Docker refuses to give the bridge an address without a prefix length, or that of the network itself (moby#27496). */
function isHostIn(text: string): boolean {
  const found = parseNetwork(text);
  return found !== undefined && aligned(found).first !== found.first;
}

/** The versions in which docker got or lost settings: it starts with none that it does not know (moby cmd/dockerd/config.go). */
const SINCE: readonly (readonly [names: RegExp, version: string])[] = [
  [/^(?:data-root|default-shm-size|no-new-privileges)$/, '17.05'],
  [/^default-address-pools$/, '18.06'],
  [/^(?:builder|features)$/, '18.09'],
  [/^(?:default-cgroupns-mode|ip6tables|max-download-attempts)$/, '20.10'],
  [/^proxies$/, '23.0'],
];
const UNTIL: readonly (readonly [names: RegExp, version: string])[] = [
  [/^disable-legacy-registry$/, '19.03'],
  [/^(?:graph|cluster-(?:store|store-opts|advertise))$/, '23.0'],
  // Kubernetes' instructions for EL7 had it in storage-opts.
  [/^overlay2\.override_kernel_check$/, '24.0'],
];

/** "docker 1.13.1 does not know data-root, only graph"; undefined if it knows all. */
export function unknownSetting(json: string, version: string): string | undefined {
  const all = parseObject(json) ?? {};
  for (const name of [
    ...Object.keys(all),
    ...texts(all['storage-opts']).map(one => one.replace(/=.*/, '')),
  ]) {
    const [, since = '0'] = SINCE.find(([names]) => names.test(name)) ?? [];
    const [, until = '999'] = UNTIL.find(([names]) => names.test(name)) ?? [];
    const other = { graph: 'data-root', 'data-root': 'graph' }[name];
    if (compareVersions(version, since) < 0 || compareVersions(version, until) >= 0)
      return `docker ${version} does not know ${name}${other === undefined ? '' : `, only ${other}`}`;
  }
  return undefined;
}

/** The options of docker's own log drivers, besides those that all have; journald has no others (moby daemon/logger, ValidateLogOpt; moby#12087). */
const LOG_OPTIONS = /^(?:(?:labels|env)(?:-regex)?|tag|mode|max-buffer-size)$/;
const LOG_FILES = /^(?:max-size|max-file|compress)$/;
const ELSEWHERE = ['awslogs', 'fluentd', 'gcplogs', 'gelf', 'journald', 'logentries', 'splunk', 'syslog'];

/** A setting with which docker does not start: "log-opts must be …". */
export function malformed(json: string, flags: string, version: string | undefined): string | undefined {
  const all = parseObject(json) ?? {};
  for (const [name, value] of Object.entries(all)) {
    // All of docker's settings are written like its flags.
    if (!/^[a-z0-9-]+$/.test(name)) return `it has no setting "${name}", and accepts no comments`;
    const [, form, is] = FORMS.find(([names]) => names.test(name)) ?? [];
    if (value !== null && is?.(value) === false && !isUnread(name, value, version))
      return `${name} must be ${form ?? ''}`;
  }
  const unknown = version === undefined ? undefined : unknownSetting(json, version);
  if (unknown !== undefined) return unknown;
  const runs = text(all['default-runtime']) || 'runc';
  const known = [...Object.keys(object(all['runtimes'])), ...valuesOf(flags, 'add-runtime')];
  if (runs !== 'runc' && !runs.startsWith('io.containerd.') && !known.some(one => one.split('=')[0] === runs))
    return `default-runtime is ${runs}, which runtimes does not have`;
  const driver = text(all['log-driver']) || (valuesOf(flags, 'log-driver')[0] ?? 'json-file');
  const isOwn = ['json-file', 'local', 'journald'].includes(driver);
  const other = Object.keys(object(all['log-opts'])).find(name =>
    LOG_FILES.test(name) ? ELSEWHERE.includes(driver) : isOwn && !LOG_OPTIONS.test(name),
  );
  return other === undefined
    ? undefined
    : `log-opts has ${other}, which the log driver ${driver} does not know`;
}
