import { withoutPasswords } from './yum-configuration';

/** The options of a yum repository that decide how its packages are verified. */
export interface Verification {
  readonly gpgcheck: boolean;
  readonly gpgkey: readonly string[];
  readonly sslverify: boolean;
  /** Those of baseurl, mirrorlist and metalink. */
  readonly urls: readonly string[];
}

/** Why neither a signature nor TLS protects a repository's packages; undefined if one of them does. */
export function whyUnverified(
  id: string,
  { gpgcheck, gpgkey, sslverify, urls }: Verification,
): string | undefined {
  // `yum -y` imports the key that gpgkey names, so a signature is only as safe as the download of its key.
  const open = (gpgcheck ? gpgkey : urls).find(
    url => /^(?:http|ftp):/i.test(url) || (!sslverify && /^https:/i.test(url)),
  );
  if (open === undefined) return undefined;
  const how = `${/^https/i.test(open) ? 'without verifying the server' : 'unencrypted'} from ${withoutPasswords(open)}`;
  return gpgcheck
    ? `yum downloads the key of ${id} ${how}`
    : `yum downloads the packages of ${id} ${how}, and does not check signatures (gpgcheck=0)`;
}

/** How to get a repository's packages verified. */
export function howToVerify(id: string): string {
  return id === 'kube-el7-install'
    ? 'Set YUM_REPOSITORY_GPGKEY to a file or https URL of the key that signs them, or use only https URLs.'
    : `In the configuration of ${id}, set gpgcheck=1, and gpgkey= to a file or https URL; or use only https URLs, with sslverify=1.`;
}
