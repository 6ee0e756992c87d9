import type { X509Certificate } from 'node:crypto';
import type { HostReader } from '../../engine/host';
import { sha256 } from '../../engine/digest';
import { readText } from '../../hosts/ask';
import { CLUSTER_CA, ETCD_CA, FRONT_PROXY_CA, type Pair } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import type { NodeObject } from '../../kubernetes/api/api';
import { ofMasters } from '../../kubernetes/masters/node';
import { certificateFacts, certificatesIn } from '../../pki/parse';

/** The CAs that are replaced, all of them together. */
export const AUTHORITIES: readonly Pair[] = [CLUSTER_CA, ETCD_CA, FRONT_PROXY_CA];

/**
 * The phase of a CA rotation, read from the CA's file, whose first certificate signs. trust: the new CA is second;
 * sign: the new CA is first; end: the file has only one CA, as before the rotation.
 */
export type Phase = 'trust' | 'sign' | 'end';

/** The CAs in one file, and their rotation phase. The phase is absent if this installer's rotation did not produce that combination. */
export interface Authority {
  readonly pair: Pair;
  readonly certificates: readonly X509Certificate[];
  readonly phase?: Phase;
}

/** The name of a CA's successor: "kubernetes", "kubernetes-2", "kubernetes-3". OpenSSL finds a CA by its name, so names must be unique. */
export function successorOf(name: string): string {
  const { base, number } = generationOf(name);
  return `${base}-${number + 1}`;
}

/** Whether `ca` has replaced `old`, in the last rotation or an earlier one. */
export function isReplacedBy(old: X509Certificate, ca: X509Certificate): boolean {
  const before = generationOf(certificateFacts(old).commonName);
  const now = generationOf(certificateFacts(ca).commonName);
  return before.base === now.base && before.number < now.number;
}

function generationOf(name: string): { readonly base: string; readonly number: number } {
  const [, base = name, number = '1'] = /^(.*)-(\d+)$/.exec(name) ?? [];
  return { base, number: Number(number) };
}

export function authoritiesOn(host: HostReader): Promise<readonly Authority[]> {
  return Promise.all(
    AUTHORITIES.map(async pair => {
      const certificates = certificatesIn(await readText(host, pair.certPath));
      const phase = phaseOf(certificates.map(one => certificateFacts(one).commonName));
      return { pair, certificates, ...(phase === undefined ? {} : { phase }) };
    }),
  );
}

function phaseOf([first, second, ...more]: readonly string[]): Phase | undefined {
  if (first === undefined || more.length > 0) return undefined;
  if (second === undefined) return 'end';
  if (second === successorOf(first)) return 'trust';
  return first === successorOf(second) ? 'sign' : undefined;
}

/** The latest phase that was started. The CAs may differ, because a run can be killed between two of them. Undefined if a CA has no phase. */
export function commonPhase(authorities: readonly Authority[]): Phase | undefined {
  const has = (one: Phase | undefined): boolean => authorities.some(({ phase }) => phase === one);
  if (has(undefined)) return undefined;
  if (has('sign')) return has('end') ? 'end' : 'sign';
  return has('trust') ? 'trust' : 'end';
}

/** The node annotation that names the CAs that its kubelet trusts; it exists while they are replaced. */
export const TRUST_ANNOTATION = 'kube-el7-install/ca';

/** A short hash of a CA file. The prefix makes YAML parse it as a string. */
export function trustMark(content: string | Buffer): string {
  return `ca-${sha256(content).slice(0, 16)}`;
}

/** The phase of the replacement that is under way; undefined if there is none. Without the masters' nodes, by the files of this host alone. */
export async function rotationPhase(
  host: HostReader,
  nodes: readonly NodeObject[] = [],
  masters: readonly Master[] = [],
): Promise<Phase | undefined> {
  const phase = commonPhase(await authoritiesOn(host));
  const annotated = ofMasters(nodes, masters).some(
    ({ metadata }) => metadata.annotations?.[TRUST_ANNOTATION] !== undefined,
  );
  return phase === 'end' && !annotated ? undefined : phase;
}

/** How far the replacement is, for people. */
export const PHASE_TEXTS: Readonly<Record<Phase, string>> = {
  trust: 'The CAs are being replaced: the new ones are trusted (run 1 of 3).',
  sign: 'The CAs are being replaced: the new ones sign (run 2 of 3).',
  end: 'The CAs are being replaced: the old ones are being removed (run 3 of 3).',
};

/** Kubernetes and etcd know no revocation of certificates (kubernetes#18982), so only new CAs make the keys on a former master useless. */
export function keysLeftNote(host: string): string {
  return `The disk of ${host} keeps the keys of the CAs, of the service accounts and of an administrator, and they cannot be revoked. Erase that disk and its backups. If somebody else may have read it, run \`kube-el7-install certs rotate-ca\`; only a new cluster replaces the service accounts' key.`;
}
