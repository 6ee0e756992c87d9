import type { HostReader } from '../../../engine/host';
import { ask } from '../../../hosts/ask';
import type { Settings } from '../../../inputs/settings';
import { kubeadmConfig, TOKEN_PLACE } from '../../../kubernetes/kubeadm/kubeadm-config';
import { neededImages } from '../../../registry/needed';

/** The images do not depend on these, but kubeadm validates them. */
const ANY_HOST = { hostname: 'master', address: '192.0.2.1', cgroupDriver: 'systemd' };
const ANY_TOKEN = '000000.0000000000000000';

/**
 * The images that the local kubeadm lists for the settings, but this program does not.
 * Undefined if that version of kubeadm is not installed, or lists no images.
 */
export async function onlyOfKubeadm(
  host: HostReader,
  settings: Settings,
): Promise<readonly string[] | undefined> {
  if (settings.facts.earlyKubeadm) return undefined;
  const version = await ask(host, 'kubeadm', ['version', '--output', 'short']);
  if (version.stdout.trim() !== `v${settings.facts.kubeadmPackage ?? settings.kubeVersion}`) return undefined;
  const { code, stdout } = await host.query({
    file: 'sh',
    // kubeadm opens a path, which works with a pipe, but not with the socket that Node gives it.
    args: ['-c', 'cat | kubeadm config images list --config /dev/stdin'],
    input: kubeadmConfig(settings, ANY_HOST).replace(`{{${TOKEN_PLACE}}}`, ANY_TOKEN),
  });
  const listed = stdout.match(/^\S+:\S+$/gm);
  if (code !== 0 || listed === null) return undefined;
  return listed.filter(image => !neededImages(settings).includes(image));
}

/** The additional images as text. */
export function kubeadmLines(more: readonly string[] | undefined): readonly string[] {
  if (more === undefined) return [];
  if (more.length === 0) return ['', 'The kubeadm on this host lists no other image.'];
  return [
    '',
    'The kubeadm on this host also lists these, and may try to pull them:',
    ...more.map(one => `  ${one}`),
  ];
}
