import type { CertificateStatus } from './certificates';

/** A row of `certs`, and an entry of its JSON. */
export interface ListedCertificate {
  readonly hosts: readonly string[];
  readonly path: string;
  readonly use: string;
  readonly name: string;
  readonly issuer: string;
  readonly ca: boolean;
  /** Whether it was signed by the CA on the same host. */
  readonly matchesCa: boolean;
  readonly expires: string;
  readonly status: CertificateStatus;
  /** How to renew it, if no command of the installer does. */
  readonly fix?: string;
}
