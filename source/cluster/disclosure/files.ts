import type { Merged } from '../../engine/change';
import { isObject } from '../../engine/json';
import { MASK } from '../../engine/secret';
import { isSecretName } from '../../engine/secret-shapes';
import { fromYaml, toYaml } from '../../formats/yaml';
import {
  KNOWN_KEYS,
  KNOWN_VARIABLES,
  HIDDEN,
  formValue,
  masked,
  namedValue,
  shownArguments,
  shownText,
  isHarmlessForm,
  FLAG_VARIABLES,
  KNOWN_OPTIONS,
} from './allowlist';

/** Fields whose keys are chosen by the operator, and so say nothing about the values. */
const FREE_NAMES = /^(?:labels|annotations|matchLabels|nodeSelector|selector)$/;
/** The settings of a volume's driver: no name there is known to be harmless. */
const OF_DRIVER = /^(?:options|volumeAttributes)$/;
const KNOWN_LABEL =
  /^(?!kubectl\.)(?:[a-z0-9.-]*\.)?(?:kubernetes\.io|k8s\.io|coreos\.com)\/|^kube-el7-install(?:\.io)?\/|^(?:app|name|component|tier|k8s-app|controller-revision-hash|pod-template-hash|pod-template-generation|job-name|controller-uid)$/;
const DROPPED = ['managedFields'];
/** Messages that Kubernetes generates. */
const TEXTS = ['message', 'lastError'];
const LONGEST = 400;

/**
 * Returns a document with only the harmless values: known fields, numbers, booleans, addresses, paths.
 * Other values become [hidden], or [secret] if their name suggests a secret.
 */
export function shownTree(value: unknown): unknown {
  return shown(value, '', false);
}

/** The same for a list of documents, as YAML. */
export function shownDocuments(documents: readonly unknown[]): string {
  return documents
    .filter(isObject)
    .map(document => toYaml(shownObject(document, '', false)))
    .join('---\n');
}

function shown(value: unknown, key: string, within: boolean): unknown {
  if (value === null || typeof value === 'boolean') return value;
  if (typeof value === 'number') return within || isSecretName(key) ? MASK : value;
  if (typeof value === 'string') return shownString(value, key, within);
  if (Array.isArray(value)) {
    const strings = value.filter((one): one is string => typeof one === 'string');
    if (strings.length === value.length && (key === 'command' || key === 'args')) {
      return shownArguments(strings);
    }
    return value.map(one => shown(one, key, within));
  }
  return isObject(value) ? shownObject(value, key, within) : HIDDEN;
}

function shownObject(object: Record<string, unknown>, key: string, within: boolean): object {
  // For a variable, a header, or a flag of kubeadm's v1beta4, the name is in a sibling field.
  if (typeof object['name'] === 'string' && typeof object['value'] === 'string') {
    const { name, value } = object;
    const known = key === 'httpHeaders' ? HIDDEN : namedValue(name, value, KNOWN_VARIABLES);
    return { ...object, value: within ? MASK : known };
  }
  const { data, ...rest } = object;
  if (object['kind'] === 'ConfigMap' && isObject(data)) {
    const texts = Object.entries(data).map(([name, text]) => [name, embedded(text)] as const);
    return { ...shownObject(rest, key, within), data: Object.fromEntries<unknown>(texts) };
  }
  const secret = within || isSecretName(key) || (object['kind'] === 'Secret' && 'metadata' in object);
  return Object.fromEntries(
    Object.entries(object)
      .filter(([name]) => !DROPPED.includes(name))
      .map(([name, value]) => [name, shownField(name, value, key, secret)]),
  );
}

/** The values of a ConfigMap are treated as documents of their own if they can be parsed. */
function embedded(text: unknown): unknown {
  const documents = typeof text === 'string' ? (fromYaml(text) ?? []) : [];
  return documents.length > 0 && documents.every(isObject) ? documents.map(shownTree) : HIDDEN;
}

function shownField(name: string, value: unknown, parent: string, within: boolean): unknown {
  if (/[eE]xtraArgs$/.test(parent) && typeof value === 'string') {
    return (shownArguments([`--${name}=${value}`])[0] ?? '').slice(name.length + 3);
  }
  if (OF_DRIVER.test(parent) && typeof value === 'string') {
    return shownString(value, '', within || isSecretName(name));
  }
  if (FREE_NAMES.test(parent) && typeof value === 'string') {
    const fits = KNOWN_LABEL.test(name) && value.length <= LONGEST;
    return fits && !within ? masked(value) : formValue(value);
  }
  return shown(value, name, within);
}

function shownString(value: string, key: string, within: boolean): string {
  if (value === '') return value;
  if (within || isSecretName(key)) return MASK;
  if (TEXTS.includes(key)) return shownText(value);
  if (KNOWN_KEYS.has(key) && value.length <= LONGEST) return masked(value);
  return formValue(value);
}

/** What may be shown of a file: if possible a text with the same lines, with [hidden] for values that are not known to be harmless. */
export type View = (text: string) => string;

/** The text of a file change; plan, events and journal get only the view. */
export function withView(text: string, view: View): Merged {
  return { merged: text, shown: view(text) };
}

/** YAML documents, such as manifests and configurations. */
export const yamlView: View = text => {
  const documents = fromYaml(text);
  return documents === undefined ? unreadable(text, 'YAML') : shownDocuments(documents);
};

/** One JSON document, such as docker's daemon.json. */
export const jsonView: View = text => {
  try {
    return `${JSON.stringify(shownTree(JSON.parse(text.replace(/^\ufeff/, ''))), null, 2)}\n`;
  } catch {
    return unreadable(text, 'JSON');
  }
};

/** TOML, line by line, such as containerd's config.toml. */
export const tomlView: View = text =>
  text
    .split('\n')
    .map(line => {
      const [, before = '', name = '', value = ''] = /^(\s*([\w-]+)\s*=\s*)(.*)$/.exec(line) ?? [];
      if (name === '') return /^\s*(?:\[[^=]*\])?$/.test(line) ? line : commentView(line);
      // The fields of an inline table have their own names.
      if (value.includes('{')) return before + HIDDEN;
      return (
        before +
        value.replace(TOML_STRING, (whole, basic: string | undefined, literal: string | undefined) =>
          whole.startsWith('#')
            ? commentView(whole)
            : `"${shownString(basic ?? literal ?? '', name, false)}"`,
        )
      );
    })
    .join('\n');

const TOML_STRING = /"((?:[^"\\]|\\.)*)"|'([^']*)'|#.*/g;

/** A JSON list of Kubernetes objects, as YAML without Kubernetes' internal fields. */
export const objectsView: View = text => {
  try {
    const list = JSON.parse(text) as { readonly items?: readonly unknown[] };
    return shownDocuments(list.items ?? [list]);
  } catch {
    return unreadable(text, 'JSON');
  }
};

/** The variables of a unit (systemd.exec(5), EnvironmentFile): flags and variables by their names. Of the comments, only the installer's own (`ours`). */
export const variablesView = (text: string, ours: readonly string[] = []): string =>
  joined(text)
    .map(line => {
      if (/^\s*$/.test(line) || ours.includes(line)) return line;
      const [, before = '', name = '', value = ''] =
        /^(\s*(?:export\s+)?)([A-Za-z_]\w*)\s*=\s*(.*)$/.exec(line) ?? [];
      if (name === '') return commentView(line);
      const [, quote = '', inner = value] = /^(["'])(.*)\1\s*$/.exec(value) ?? [];
      const seen = FLAG_VARIABLES.has(name)
        ? shownArguments(inner.split(/\s+/)).join(' ')
        : namedValue(name, inner, KNOWN_VARIABLES);
      return `${before}${name}=${quote}${seen}${quote}`;
    })
    .join('\n');

const OUR_COMMENT = /^(# switched off by kube-el7-install: )(.*)$/;
const DEVICE =
  /^(?:(?:UUID|LABEL|PARTUUID|PARTLABEL)="?[\w.-]{1,64}"?|[a-z0-9]{1,16}|(?:\/[\w.-]{1,40}){1,8}|(?:\/\/)?[A-Za-z0-9_.-]{1,253}:?(?:\/[\w.$-]{1,100}){0,12}\/?)$/;

/** fstab(5): devices, mount points, types, and options that contain no login. */
export const fstabView: View = text =>
  text
    .split('\n')
    .map(line => {
      const [, ours = '', former = ''] = OUR_COMMENT.exec(line) ?? [];
      if (ours !== '') return ours + fstabLine(former);
      return /^\s*#/.test(line) ? commentView(line) : fstabLine(line);
    })
    .join('\n');

function fstabLine(line: string): string {
  const words = line.trim().split(/\s+/);
  if (words[0] === '') return line;
  const [device = '', place = '', type = '', options, ...rest] = words;
  const field = (word: string, form: RegExp): string => (form.test(word) ? word : HIDDEN);
  return [
    isHarmlessForm(device) ? device : field(device, DEVICE),
    field(place, /^(?:\/[\w.@+\\-]*)*$|^(?:none|swap)$/),
    field(type, /^[a-z0-9._,-]{0,24}$/),
    ...(options === undefined ? [] : [options.split(',').map(option).join(',')]),
    ...rest.map(word => field(word, /^\d$/)),
  ].join(' ');
}

function option(text: string): string {
  const [, name = '', value] = /^([^=]*)(?:=(.*))?$/.exec(text) ?? [];
  const known = KNOWN_OPTIONS.has(name);
  if (value === undefined) return known ? text : HIDDEN;
  const harmless = known && /^[A-Za-z0-9_.:/@-]{0,100}$/.test(value);
  const named = /^[a-z][a-z0-9_.-]{0,30}$/.test(name) ? name : HIDDEN;
  return `${named}=${harmless ? masked(value) : HIDDEN}`;
}

const KEEPALIVED_WORD =
  /^(?:global_defs|vrrp_instance|vrrp_script|vrrp_track_process|state|interface|virtual_router_id|priority|advert_int|unicast_src_ip|unicast_peer|virtual_ipaddress|track_script|track_interface|authentication|auth_type|script|interval|timeout|fall|rise|weight|user|nopreempt|higher_prio_send_advert|preempt_delay|vrrp_version|vrrp_[a-z_]+|router_id|script_user|enable_script_security|notify(?:_[a-z]+)?|garp_[a-z_]+|dynamic_interfaces|use_vmac|check_apiserver|dev|label|[{}]|\d[\d.]*(?:\/\d+)?)$/;

/** keepalived.conf(5), line by line. */
export const keepalivedView: View = text =>
  text
    .split('\n')
    .map(line => {
      const [, indent = '', first = '', rest = ''] = /^(\s*)(\S*)(.*)$/.exec(line) ?? [];
      if (first === '') return line;
      if (/^[#!]/.test(first)) return indent + commentView(line.trim());
      const seen = masked(rest.replace(/[#!].*/, '# [comment]'));
      return KEEPALIVED_WORD.test(first) ? indent + first + seen : `${indent}${HIDDEN}`;
    })
    .join('\n');

/** /etc/hosts and /etc/resolv.conf: addresses, names and resolver options. */
export const namesView: View = text =>
  text
    .split('\n')
    .map(line => {
      const [words = ''] = line.split(/[#;]/);
      const seen = words
        .trim()
        .split(/\s+/)
        .map(word => (/^[\w.:%-]{1,255}$/.test(word) ? word : HIDDEN));
      return words.trim() === '' ? (line.trim() === '' ? '' : commentView(line)) : seen.join(' ');
    })
    .join('\n');

/** A comment may contain anything, for example an old password. */
function commentView(line: string): string {
  return /^\s*[#;!]/.test(line) ? '# [comment]' : HIDDEN;
}

function joined(text: string): readonly string[] {
  return text.replace(/\\\r?\n/g, ' ').split(/\r?\n/);
}

function unreadable(text: string, form: string): string {
  const lines = text.split('\n').length;
  return `[${lines} ${lines === 1 ? 'line' : 'lines'} removed: not readable as ${form}]\n`;
}
