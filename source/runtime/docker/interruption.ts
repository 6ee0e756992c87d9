import { warning, type Findings } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { listed } from '../../engine/format';
import { containers, docker } from './containers';

/** Containers that do not belong to a cluster stop without notice when docker does, unless it has live-restore, and only those with a restart policy come back. */
export async function interruption(host: HostReader, why: string): Promise<Findings> {
  const others = await containers.others(host);
  if (others.length === 0) return [];
  const { stdout } = await host.query(docker('info', '--format', '{{.LiveRestoreEnabled}}'));
  if (stdout.trim() === 'true') return [];
  return warning(
    `${why}; that stops ${listed(others)}, too`,
    `Let them start again by themselves: \`docker update --restart=unless-stopped ${others.join(' ')}\`. Or install at a time when they may stop.`,
  );
}
