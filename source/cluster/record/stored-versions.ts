import { apiAccess } from '../access';
import { manifestVersion, newestOf, runningVersions, type Running } from './control-plane-version';
import { recordOf } from './record';
import { storedText, readStored } from './stored';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import type { Master } from '../../inputs/master';
import { APISERVER_KEY } from '../../kubernetes/masters/files';
import { compareVersions } from '../../versions/table';

interface Versions {
  readonly newest: Running | undefined;
  /** The version of the stored apiserver manifest of each master. */
  readonly stored: readonly { readonly hostname: string; readonly version: string }[];
}

/** Reads the versions that run on the healthy masters, and those of the stored files of all masters. */
export async function readVersions(
  host: HostReader,
  here: Master,
  { healthyMasters, all }: { readonly healthyMasters: readonly Master[]; readonly all: readonly Master[] },
  read: typeof readStored,
): Promise<Versions> {
  const running = await runningVersions(host, healthyMasters);
  const stored = await Promise.all(
    all.map(async ({ hostname }) => {
      const found = await read(host, apiAccess(here), hostname);
      const text = storedText(found, APISERVER_KEY);
      return { hostname, version: manifestVersion(text)?.replace(/^v/, '') ?? '' };
    }),
  );
  return { newest: newestOf(running), stored: stored.filter(({ version }) => version !== '') };
}

/**
 * Why no master can be replaced: its stored files are older than the running control plane,
 * as after `kubeadm upgrade`, or during an upgrade.
 */
export function outdatedFiles({ newest, stored }: Versions): FailureReport | undefined {
  const old = stored.filter(({ version }) => newest && compareVersions(version, newest.version) < 0);
  return newest === undefined || old.length === 0 ? undefined : refusal(newest, old);
}

/** Reports outdated stored files before a run that replaces masters. If the API does not answer, the diagnosis says what to do. */
export async function storedVersions(host: HostReader): Promise<FailureReport | undefined> {
  const { here, masters } = await recordOf(host);
  return outdatedFiles(await readVersions(host, here, { healthyMasters: masters, all: masters }, readStored));
}

function refusal(newest: Running, old: Versions['stored']): FailureReport {
  const names = old.map(({ hostname, version }) => `${hostname} (v${version})`).join(', ');
  return {
    code: 'older-than-running',
    message: `The stored files for ${names} are older than the running control plane, v${newest.version} (${newest.where}): an older one is not started next to it.`,
    hint: `No master is replaced until \`kube-el7-install upgrade ${newest.version}\` has updated the stored files. Run that, then run this again.`,
  };
}
