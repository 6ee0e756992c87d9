import type { Command, HostReader } from '../engine/host';
import { inlineShell } from '../engine/shell';
import { readText } from '../hosts/ask';
import { BUNDLE, REPOSITORY_FILE } from '../hosts/paths';
import {
  deadRepositoryFlags,
  FROM_MASTER,
  isPublicSource,
  MASTER_HEADING,
  packageSourcesOn,
} from './sources';
import { readYumConfiguration } from './yum-configuration';

/** Ignores excludes: they prevent accidental updates, and this one is intended. Kubernetes' own instructions use the same flag. */
export const PASS_EXCLUDES = '--disableexcludes=all';

/** Ignores only the excludes of the installer's own repository, because the site did not choose those. */
export const PASS_OWN_EXCLUDES = '--disableexcludes=kube-el7-install';

/**
 * The excludes for a repository's configuration. Without them, `yum update` would make the kubelet newer than the apiserver,
 * and install kubernetes-cni 1.0, which has no program for flannel (flannel#1471).
 */
export const EXCLUDES = 'exclude=kubelet kubeadm kubectl kubernetes-cni';

/**
 * The yum arguments that refresh its metadata, which it otherwise caches for six hours (yum.conf(5), metadata_expire).
 * `clean expire-cache` is not enough: after a repository's URL has changed, yum 3 keeps the cached repomd.xml
 * if the new one is older (yumRepo.py, _groupCheckDataMDNewer; kubeone#3146).
 */
export const CLEAN_METADATA = ['clean', 'metadata'] as const;

/** The timeout of a transaction. */
export const YUM_MS = 20 * 60_000;

export type YumAction = 'install' | 'downgrade';

/** The yum arguments to install or downgrade packages. The preflight check uses the same. */
export function yumCommand(
  action: YumAction | 'reinstall',
  packages: readonly string[],
  more: readonly string[] = [],
): Command {
  return { file: 'yum', args: ['-y', PASS_EXCLUDES, ...more, action, ...packages] };
}

/**
 * More arguments for packages that come from a bundle: the host's other repositories are not used, because yum fails if one of
 * them does not answer. `repository` is the address of the site's repository, or its .repo file.
 */
export function onlyBundle(repository = ''): readonly string[] {
  return repository.includes(`file://${BUNDLE}/`) ? ONLY_BUNDLE : [];
}

export const ONLY_BUNDLE = ['--disablerepo=*', '--enablerepo=kube-el7-install'] as const;

/** The same for a host whose .repo file is written. */
export async function onlyBundleOn(host: HostReader): Promise<readonly string[]> {
  return onlyBundle(await readText(host, REPOSITORY_FILE));
}

/** The yum arguments that delete the cached metadata of the site's repository. */
export const CLEAN_OWN_METADATA = [...ONLY_BUNDLE, ...CLEAN_METADATA] as const;

/** What an operator can run to update containerd, also beside repositories that no longer exist. */
export async function containerdUpdate(host: HostReader): Promise<string> {
  const flags = deadRepositoryFlags(await readYumConfiguration(host));
  return inlineShell`yum ${[...flags, 'update', 'containerd.io']}`;
}

/**
 * The arguments that select the repositories for every yum command on a host: only the bundle; or, beside public sources or a master's,
 * all but those that no longer exist. `unwritten` is the text of the .repo files that the host is yet to get.
 */
export async function repositoryFlags(host: HostReader, unwritten?: string): Promise<readonly string[]> {
  const bundle = onlyBundle(unwritten ?? (await readText(host, REPOSITORY_FILE)));
  if (bundle.length > 0) return bundle;
  const isPublic = isPublicSource(unwritten ?? '') || (await packageSourcesOn(host)) === 'public';
  const hasMasters =
    unwritten?.includes(MASTER_HEADING) === true || (await host.stat(FROM_MASTER)) !== undefined;
  return isPublic || hasMasters ? deadRepositoryFlags(await readYumConfiguration(host, unwritten)) : [];
}
