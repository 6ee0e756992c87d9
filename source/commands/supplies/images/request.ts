import type { PrintRequest } from '../../../run/process-context';
import type { SiteFlags } from '../../../run/raw-inputs';

export interface ImagesRequest extends PrintRequest {
  readonly site: SiteFlags;
  /** The registry that images are copied from, as given; by default, the public ones. */
  readonly from: string | undefined;
  /** The command does not use the site's registry and may run outside the site, so the registry's CA and login files may be missing. */
  readonly outsideSite: boolean;
}

export interface ArchiveRequest extends ImagesRequest {
  /** An absolute path. */
  readonly file: string;
  /** The public key that must have signed the file, as an absolute path. */
  readonly key?: string | undefined;
}
