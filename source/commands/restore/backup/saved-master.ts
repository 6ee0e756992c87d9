// The cluster and the site as a backup has them, read with the same code as on a master.
import { kindOf, type Cluster } from '../../../cluster/cluster';
import { readCluster } from '../../../cluster/record/read-cluster';
import { manifestNames } from '../../../cluster/record/static-pods';
import { escapeRegExp } from '../../../engine/format';
import { withOverrides, type HostReader } from '../../../engine/host';
import { podIn } from '../../../formats/static-pod';
import { hostnameOf, readTexts } from '../../../hosts/ask';
import { KUBEADM_CONFIG, STATIC_PODS } from '../../../hosts/paths';
import { registryHost } from '../../../inputs/images';
import type { Settings } from '../../../inputs/settings';
import type { SiteVariables } from '../../../inputs/variables';
import { listIn, LOCATIONS, readYumConfiguration } from '../../../packages/yum-configuration';
import { onlySaved, type Backup } from '../../../snapshots/backup';
import { encryptionConfigOf } from '../../../snapshots/encryption';
import { kubeadmSettings } from '../../../steps/node/kubeadm-site';
import { siteOf } from '../../../steps/node/site';
import { readSite } from '../../../steps/node/site-record';
import { ofKind } from '../../../steps/restore/saved-files';

export interface SavedMaster {
  /** `here` is the master with this host's name if the backup can give that one, or else the one that saved it. */
  readonly record: Cluster;
  /** The masters that the backup can give. */
  readonly possible: Cluster['masters'];
  /** The images of its static pods. */
  readonly images: readonly string[];
  /** The lost master, which has its files and answers nothing. */
  readonly files: HostReader;
}

function lostHost({ files }: Backup, host: HostReader, hostname: string): HostReader {
  return withOverrides(onlySaved(host, files), {
    query: ({ file }) =>
      Promise.resolve(
        file === 'hostname'
          ? { code: 0, stdout: hostname, stderr: '' }
          : { code: 127, stdout: '', stderr: '' },
      ),
    request: () => Promise.resolve({ error: 'no answer from a lost master' }),
  });
}

/** Undefined if the files are not those of a master that this program can read. `sources` of packages replace the saved ones. */
export async function readSavedMaster(
  host: HostReader,
  backup: Backup,
  sources: SiteVariables,
): Promise<SavedMaster | undefined> {
  const files = lostHost(backup, host, backup.hostname);
  const saver = await readCluster(files);
  if (saver === undefined) return undefined;
  // The others' files are in the snapshot's Secrets, which only an apiserver decrypts.
  const hasOthers = kindOf(saver).delivery === 'stored' && (await encryptionConfigOf(files)) === undefined;
  const other = hasOthers ? await readCluster(lostHost(backup, host, await hostnameOf(host))) : undefined;
  const found = other ?? saver;
  const { staticPods = STATIC_PODS } = found;
  const manifests = await readTexts(
    files,
    (await manifestNames(files, staticPods)).map(name => `${staticPods}/${name}`),
  );
  const record = kindOf(found).followsSettings
    ? found
    : { ...found, settings: await kubeadmSettings(files, found) };
  // The lost master's repository may be gone, too.
  const isPublic = sources.PACKAGE_SOURCES === 'public';
  const replaced = isPublic && { YUM_REPOSITORY: undefined, YUM_REPOSITORY_GPGKEY: undefined };
  const site = { ...(await readSite(files)), ...replaced, ...sources };
  const access = await siteOf(files, record, {
    ...site,
    ...(site.YUM_REPOSITORY === undefined && !isPublic && (await ownRepositories(host, files))),
    DOCKER_REGISTRY_PLAIN_HTTP: site.DOCKER_REGISTRY_PLAIN_HTTP ?? plainHttpIn(backup, record.settings),
  });
  const pods = manifests.map(podIn).flatMap(pod => [...pod.initContainers, ...pod.containers]);
  const { packages } = backup;
  return {
    record: {
      ...record,
      settings: {
        ...{ ...access, own: record.here, renewsCertificates: await renews(files, record, site) },
        ...(packages.length > 0 && { lostRuntime: { runtime: 'docker', packages } }),
      },
    },
    possible: hasOthers ? saver.masters : [saver.here],
    images: [...new Set([record.settings.images.pause, ...pods.map(({ image }) => image)])],
    files,
  };
}

/** The master that was installed from sets up the timer on the others overnight, so a missing one there proves nothing. */
async function renews(files: HostReader, record: Cluster, site: SiteVariables): Promise<boolean> {
  if (record.settings.renewsCertificates || !kindOf(record).followsSettings)
    return record.settings.renewsCertificates;
  return (await files.stat(KUBEADM_CONFIG)) === undefined && site.CERTIFICATE_RENEWAL !== 'no';
}

function settingsText({ files }: Backup): string {
  return ofKind(files, 'setting')
    .map(({ content }) => String(content ?? ''))
    .join('\n');
}

/** Without the site's record, the settings of the container runtime say whether the registry has TLS. */
function plainHttpIn(backup: Backup, { registry }: Settings): string {
  const name = escapeRegExp(registryHost(registry));
  const plain = new RegExp(
    `(?:http://|insecure-registr(?:y[= ]|ies"\\s*:\\s*\\[[^\\]]*"))${name}(?![\\w.:-])`,
  );
  return plain.test(settingsText(backup)) ? 'yes' : 'no';
}

const PUBLIC = /\/\/(?:pkgs\.k8s\.io|packages\.cloud\.google\.com|download\.docker\.com)\//;

/** The repositories that the site had added to the lost master itself, and that this host lacks. */
async function ownRepositories(host: HostReader, files: HostReader): Promise<SiteVariables> {
  const [saved, present] = await Promise.all([readYumConfiguration(files), readYumConfiguration(host)]);
  const lacking = [...saved].filter(([id]) => !present.has(id) && !id.startsWith('kube-el7-install'));
  const isPublic = ([, options]: (typeof lacking)[number]): boolean =>
    listIn(options, ...LOCATIONS).some(url => PUBLIC.test(url));
  const [, own] =
    lacking.find(one => !isPublic(one) && /kube|k8s/i.test([one[0], ...listIn(one[1], 'baseurl')].join())) ??
    [];
  const [[url], [key]] = [listIn(own, 'baseurl'), listIn(own, 'gpgkey')];
  return {
    ...(lacking.some(isPublic) && { PACKAGE_SOURCES: 'public' }),
    ...(url !== undefined && { YUM_REPOSITORY: url, YUM_REPOSITORY_GPGKEY: key }),
  };
}
