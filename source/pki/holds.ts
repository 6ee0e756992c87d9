import type { CertificateSpec } from '../engine/change';
import { DAY_MS } from '../engine/format';
import {
  certificateFacts,
  isSignedBy,
  normalAddress,
  parseCertificate,
  parseKey,
  type CertificateFacts,
} from './parse';

export const MINUTE_MS = 60 * 1000;
export const DAY_MINUTES = 24 * 60;

/** As kubeadm's: ten years for a CA (cmd/kubeadm/app/constants, CertificateValidity times ten). */
export const CA_MINUTES = 3650 * DAY_MINUTES;
/** As kubeadm's: a year for what a CA signs. */
export const LEAF_MINUTES = 365 * DAY_MINUTES;

const RENEWAL_MS = 30 * DAY_MS;

/** The renewal period before a certificate expires: thirty days, or the last third of a short lifetime. */
export function lastPart(lifetimeMs: number): number {
  return Math.min(RENEWAL_MS, lifetimeMs / 3);
}

/** How far the clocks of hosts may be apart; less for a certificate that lasts for minutes, since its last third is counted from its beginning. */
export function clockSkewMs(minutes: number): number {
  return Math.min(60 * MINUTE_MS, (minutes * MINUTE_MS) / 10);
}

/** Whether this installer created a certificate with this lifetime, or whole days more, at `since` or later. Only `makeCertificate` sets the two dates exactly this far apart. */
export function isMadeSince(
  { notBefore, expires }: Pick<CertificateFacts, 'notBefore' | 'expires'>,
  { minutes, since }: { readonly minutes: number; readonly since: Date },
): boolean {
  const skew = clockSkewMs(minutes);
  const more = expires.getTime() - notBefore.getTime() - minutes * MINUTE_MS - skew + 2000;
  // Certificate dates have a resolution of one second.
  return notBefore.getTime() >= since.getTime() - skew - 1000 && more >= 0 && more % DAY_MS <= 4000;
}

/**
 * For how many minutes a certificate was issued, in whole days. Before 1.31, kubeadm lets each certificate begin with its CA, whenever it issues it
 * (cmd/kubeadm/app/util/pkiutil, NewSignedCert). Unless such a one spans whole years, only the years that it has left are certain.
 */
export function issuedMinutes(
  { notBefore, expires }: Pick<CertificateFacts, 'notBefore' | 'expires'>,
  issuer: Pick<CertificateFacts, 'notBefore'> | undefined,
  now: Date,
): number {
  // Issuers backdate a certificate, for clocks that are behind.
  const daysFrom = (start: Date): number =>
    Math.ceil((expires.getTime() - start.getTime() - 120 * MINUTE_MS) / DAY_MS);
  const days = daysFrom(notBefore);
  const isCertain = issuer?.notBefore.getTime() !== notBefore.getTime() || days % 365 === 0;
  return isCertain ? days * DAY_MINUTES : Math.ceil(daysFrom(now) / 365) * LEAF_MINUTES;
}

/** The contents of a specification's files; undefined for a missing file. */
export interface CertificateFiles {
  readonly cert?: Buffer | undefined;
  readonly key?: Buffer | undefined;
  readonly issuer?: Buffer | undefined;
}

/** Why the files do not satisfy the specification, for an operator; empty if they do. File modes are not checked. */
export function shortcomings(spec: CertificateSpec, files: CertificateFiles, now: Date): readonly string[] {
  if (files.cert === undefined && files.key === undefined) return ['absent'];
  if (files.cert === undefined) return ['the certificate is absent'];
  if (files.key === undefined) return ['the key is absent'];
  const certificate = parseCertificate(files.cert);
  if (certificate === undefined) return ['the certificate cannot be read'];
  const key = parseKey(files.key);
  if (key === undefined) return ['the key cannot be read'];
  if (!certificate.checkPrivateKey(key)) return ['the key does not belong to the certificate'];
  if (spec.usage === 'ca') {
    if (!certificate.ca) return ['it is not a CA'];
    const { expires } = certificateFacts(certificate);
    return expires <= now ? [`it expired ${expires.toISOString().slice(0, 10)}`] : [];
  }
  return [...namesMissing(spec, certificateFacts(certificate)), ...trustMissing(spec, files, now)];
}

function namesMissing(spec: CertificateSpec, facts: ReturnType<typeof certificateFacts>): string[] {
  const reasons: string[] = [];
  if (facts.commonName !== spec.commonName) reasons.push(`its name is ${facts.commonName}`);
  if (facts.organization !== (spec.organization ?? ''))
    reasons.push(`its organization is ${facts.organization || 'none'}`);
  for (const name of spec.dnsNames)
    if (!facts.dnsNames.includes(name)) reasons.push(`it does not name ${name}`);
  for (const address of spec.addresses)
    if (!facts.addresses.includes(normalAddress(address))) reasons.push(`it does not name ${address}`);
  if (facts.isCa) reasons.push('it is a CA');
  if (!facts.clientAuth) reasons.push('it is not for clients');
  if (spec.usage !== 'client' && !facts.serverAuth) reasons.push('it is not for servers');
  return reasons;
}

function trustMissing(spec: CertificateSpec, files: CertificateFiles, now: Date): string[] {
  const certificate = files.cert && parseCertificate(files.cert);
  if (!certificate) return [];
  const reasons: string[] = [];
  const issuer = files.issuer === undefined ? undefined : parseCertificate(files.issuer);
  if (!issuer || !isSignedBy(certificate, issuer)) {
    reasons.push(`it is not signed by ${spec.issuer?.certPath ?? 'its CA'}`);
  }
  const { expires, notBefore } = certificateFacts(certificate);
  // A certificate that expires with its CA cannot be extended. A short-lived certificate is renewed only in its last third.
  const last = lastPart(spec.minutes * MINUTE_MS);
  const endsWithIssuer = issuer !== undefined && expires >= certificateFacts(issuer).expires;
  if (expires <= now || (expires.getTime() - now.getTime() < last && !endsWithIssuer)) {
    reasons.push(`it expires ${expires.toISOString().slice(0, 10)}`);
  }
  if (notBefore > now) reasons.push(`it is not valid before ${notBefore.toISOString()}`);
  return reasons;
}
