import type { HostReader } from '../../engine/host';
import { isObject, object, parseObject, text } from '../../engine/json';
import { readText } from '../../hosts/ask';
import { wordsOf } from '../../hosts/environment-file';
import { isUnknownVariable, readDropIns, type PodSettings } from '../pod-settings';
import { DAEMON_JSON, readDockerEnvironment, readDockerFlags } from './containers';

/** One value of a setting, as its flag has it: a list or an object in daemon.json gives several. */
type Setting = readonly [name: string, value: string];

/** Settings that pods do not depend on, or that another check or step covers, as "name=value". */
const COVERED = [
  // The daemon's API, its own logs, and how it runs.
  /^(?:host|H|G|group|tls\w*|api-cors-header|authorization-plugin|debug|D|log-level|l|raw-logs|pidfile|p|config-file|metrics-addr|experimental|feature|builder|label|live-restore|shutdown-timeout|oom-score-adjust|containerd|exec-root|init-path|max-(?:concurrent-\w+|download-attempts)|disable-legacy-registry)=/,
  // docker's own networks. Pods get their network from CNI, and their resolv.conf and cgroup from the kubelet.
  /^(?:bip|bridge|b|fixed-cidr(?:-v6)?|default-(?:address-pool|gateway)|icc|ip|ip-forward|ip-masq|ip6?tables|ipv6|mtu|userland-proxy(?:-path)?|dns(?:-opt|-search)?|cgroup-parent)=/,
  // Registries, the cgroup driver, SELinux, and where images are stored.
  /^(?:insecure-registry|registry-mirror|proxy|(?:https?|no)-proxy|selinux-enabled|storage-driver|s|data-root|graph|g)=|^exec-opt=native\.cgroupdriver=|^storage-opt=overlay2\.override_kernel_check/,
  // The defaults of docker, of EL7's package, and of this installer.
  /^(?:(?:signature-verification|no-new-privileges|init)=false|log-driver=json-file|log-opt=(?:max-size=50m|max-file=3)|seccomp-profile=\/etc\/docker\/seccomp\.json)$/,
];
/** The value is part of the name, because it is no secret, and says what is meant. */
const SHOWN = /^(?:log-driver|(?:add|block)-registry|default-shm-size|seccomp-profile)$/;
/** EL7's package adds its own runc as a runtime. */
const OWN_RUNC = /^(?:\/usr\/libexec\/docker\/|(?:docker-)?runc$)/;

/** The settings in docker's flags, daemon.json and drop-ins. */
export async function readPodSettings(host: HostReader): Promise<PodSettings> {
  const flags = inFlags(await readDockerFlags(host));
  const path = flags.find(([name]) => name === 'config-file')?.[1] ?? DAEMON_JSON;
  const content = (await readText(host, path)).trim();
  const json = parseObject(content || '{}');
  const dropIns = await readDropIns(host, 'docker.service');
  const runtimes: Record<string, string> = {};
  const limits = { ...dropIns.limits };
  const variables = [...(await readDockerEnvironment(host)).keys()].filter(isUnknownVariable);
  const others = [...dropIns.others, ...variables.map(name => `${name} in /etc/sysconfig`)];
  let chosen: string | undefined;
  for (const [name, value] of [...flags, ...inJson(json ?? {})]) {
    const [, key = '', rest] = /^([^=]*)(?:=(.*))?$/s.exec(value) ?? [];
    if (name === 'default-runtime') chosen = value;
    else if (name === 'add-runtime' && rest) {
      if (!OWN_RUNC.test(rest)) runtimes[key] = rest;
    } else if (name === 'default-ulimit' && /^[a-z]+=-?\d+(?::-?\d+)?$/.test(value)) {
      const both = new Set(rest?.split(':').map(one => (one.startsWith('-') ? 'infinity' : one)));
      limits[`Limit${key.toUpperCase()}`] = [...both].join(':');
    } else if (!COVERED.some(known => known.test(`${name}=${value}`)))
      others.push(
        SHOWN.test(name) ? `${name} ${value}` : /-opt$|^runtime/.test(name) ? `${name} ${key}` : name,
      );
  }
  if (chosen?.startsWith('io.containerd.') === true) others.push(`default-runtime ${chosen}`);
  return {
    runtimes,
    defaultRuntime: chosen !== undefined && chosen in runtimes ? chosen : undefined,
    limits,
    others: [...new Set(others)],
    ...(json === undefined && { unread: `${path} is not a JSON object` }),
  };
}

function inFlags(flags: string): readonly Setting[] {
  const words = flags.split('\n').flatMap(line => wordsOf(line)?.map(word => word.text) ?? line.split(/\s+/));
  return words.flatMap((word, at): Setting[] => {
    const [, name, value] = /^--?(\w[\w-]*)(?:=(.*))?$/s.exec(word) ?? [];
    const next = words[at + 1] ?? '-';
    return name === undefined ? [] : [[name, value ?? (/^[-$]/.test(next) ? 'true' : next)]];
  });
}

function inJson(json: Readonly<Record<string, unknown>>): readonly Setting[] {
  return Object.entries(json).flatMap(([key, value]): Setting[] => {
    const entries = Object.entries(object(value));
    if (key === 'runtimes') return entries.flatMap(([name, one]) => runtimeIn(name, object(one)));
    if (key === 'default-ulimits')
      return entries.map(([name, one]) => ['default-ulimit', ulimitIn(name, object(one))]);
    // The flag of a list has the singular name.
    const flag = key.replace(/ies$/, 'y').replace(/(?<!^dn)s$/, '');
    if (isObject(value)) return entries.map(([name, one]) => [flag, `${name}=${text(one)}`]);
    if (Array.isArray(value)) return value.map(one => [flag, text(one)]);
    return value === null || value === '' ? [] : [[key, text(value) || JSON.stringify(value)]];
  });
}

function runtimeIn(name: string, { path, ...more }: Readonly<Record<string, unknown>>): Setting[] {
  const set = Object.keys(more).filter(key => [more[key] ?? []].flat().length > 0);
  return [
    ...(text(path) === '' ? [] : [['add-runtime', `${name}=${text(path)}`] as const]),
    ...set.map((key): Setting => ['runtime', `${name}'s ${key}`]),
  ];
}

/** Go reads the fields of JSON in any letter case. */
function ulimitIn(key: string, limit: Readonly<Record<string, unknown>>): string {
  const field = (name: string) => Object.entries(limit).find(([one]) => one.toLowerCase() === name)?.[1];
  return `${text(field('name')) || key}=${Number(field('soft') ?? 0)}:${Number(field('hard') ?? 0)}`;
}
