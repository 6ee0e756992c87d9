/** The forms in which people name registries and hosts; see forms.ts. */
import { canonicalName, isDnsName } from './fields';
import { type Form, keyword, plain } from './forms';
import { addressNumber } from './ipv4';
import { registryAddress } from './registry-address';

/** The scheme that a registry was given with, if that says how to connect. */
export function schemeOf(text: string): 'http' | 'https' | undefined {
  return (['http', 'https'] as const).find(scheme => keyword(text).startsWith(`${scheme}://`));
}

/** The pages of Harbor, Artifactory and Quay, and the API of one repository: their paths are no prefix of image names. */
const PAGE = /^[^/]*\/(?:harbor\/(?:projects|sign-in)|account\/sign-in|ui\/|organization\/|v2\/.)/;

/** host[:port][/path], also as a browser's address bar has it. */
export const registry: Form = text => {
  const bare = plain(text);
  if (registryAddress(bare) === undefined) return bare;
  const meant = bare
    .toLowerCase()
    .replace(/^(?:https?|docker|oci):\/\//, '')
    .replace(/\/v2(?:\/_catalog(?:\?.*)?|\/)?$/, '')
    .split('/')
    .filter(part => part !== '')
    .join('/');
  const isPage = schemeOf(bare) !== undefined && PAGE.test(meant);
  return isPage || registryAddress(meant) !== undefined ? bare : meant;
};

/** A registry that keeps its scheme, for a reader that takes the kind of connection from it. */
export const registryUrl: Form = text => {
  const [scheme, address] = [schemeOf(text), registry(text)];
  return scheme === undefined || address.includes('://') ? address : `${scheme}://${address}`;
};

function isHost(name: string): boolean {
  return /^[\d.-]+$/.test(name) ? addressNumber(name) !== undefined : isDnsName(name);
}

/** The host in a URL, or before a port or a prefix length. Another port or user would be lost without a word, so such a text stays. */
function hostIn(text: string, ports: readonly string[]): string {
  const bare = keyword(text);
  const [, scheme, name = '', port, path = ''] =
    /^([a-z]+:\/\/)?(?:root@)?([^:/@]*)(?::(\d+))?(?:\/([^@\s,;]*))?$/.exec(bare) ?? [];
  // Without a scheme or a port, "a/b" is no URL: either part may be the host.
  const isPathKnown = scheme !== undefined || port !== undefined || /^[\d.]*$/.test(path);
  const isPortKnown = port === undefined || ports.includes(port);
  return isPathKnown && isPortKnown && isHost(canonicalName(name)) ? canonicalName(name) : bare;
}

/** The VIP, also as the URL in a kubeconfig. */
export const endpoint: Form = text => hostIn(text, ['6443']);

/** The ports of ssh, etcd and the apiserver. */
const MASTER_PORTS = ['22', '2379', '2380', '6443'];
/** One more than a run takes workers, so that a longer range is refused. */
const LONGEST_RANGE = 501;

/** The hosts of master{1-3} and of 10.0.0.1-3. */
function expanded(entry: string): readonly string[] {
  const [, before = '', first, last, after = ''] =
    /^([^{]*)\{(\d+)-(\d+)\}(.*)$/.exec(entry) ?? /^((?:\d+\.){3})(\d+)-(?:\1)?(\d+)$/.exec(entry) ?? [];
  const count = Number(last) - Number(first) + 1;
  if (first === undefined || !(count > 0)) return [entry];
  return Array.from({ length: Math.min(count, LONGEST_RANGE) }, (_, at) => {
    const number = String(Number(first) + at).padStart(first.length, '0');
    return `${before}${number}${after}`;
  });
}

/** A host in a list, and the address that the list has for it. */
export interface ListedHost {
  readonly name: string;
  readonly address?: string;
}

/**
 * The hosts in a list as people and other tools write it: with any separator, as URLs, each with its address (master1=10.0.0.1),
 * and as ranges (master[1-3], master{1..3}, 10.0.0.1-3).
 */
export function hostsIn(text: string): readonly ListedHost[] {
  const entries = keyword(text)
    .replace(/["']/g, '')
    .replace(/(?<=\w)(?: ?= ?|:| ?\()(\d+(?:\.\d+){3})\)?/g, '=$1')
    .replace(/\[(\d+)[-:](\d+)\]|\{(\d+)\.\.(\d+)\}/g, '{$1$3-$2$4}')
    .split(/[ ,;|&[\]]+/)
    .flatMap(entry => (/^[\w.-]+(\/[a-z][\w.-]*)+$/.test(entry) ? entry.split('/') : [entry]))
    .filter(entry => entry !== '' && entry !== '-');
  return entries
    .filter((entry, at) => entry !== 'and' || at === 0 || at === entries.length - 1)
    .flatMap(expanded)
    .map(entry => {
      const [, name = entry, address] = /^([^=]+)=([\d.]+)$/.exec(entry) ?? [];
      return { name: hostIn(name, MASTER_PORTS), ...(address === undefined ? {} : { address }) };
    });
}
