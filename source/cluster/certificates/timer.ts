import { posix } from 'node:path';
import { type Cluster, kindOf } from '../cluster';
import type { Advice } from '../../engine/advice';
import type { HostReader } from '../../engine/host';
import { readUnit } from '../../hosts/ask';
import { RENEWAL_TIMER } from '../../hosts/paths';

const TIMER = posix.basename(RENEWAL_TIMER);
const SERVICE = TIMER.replace(/timer$/, 'service');

/** Why the renewal timer that this host has renews nothing; undefined if it works, or if there is none. */
export async function timerFault(
  host: HostReader,
  cluster: Pick<Cluster, 'settings'>,
): Promise<Advice | undefined> {
  if (!cluster.settings.renewsCertificates) return undefined;
  const { followsSettings } = kindOf(cluster);
  const [timer, service] = await Promise.all([readUnit(host, TIMER), readUnit(host, SERVICE)]);
  const fault = (why: string, fix: string): Advice => ({
    message: `This master does not renew certificates automatically: ${why}.`,
    fix,
  });
  const write = followsSettings
    ? 'Run the installation again.'
    : 'Run `kube-el7-install certs renew --install-timer`.';
  if (timer.loaded !== 'loaded')
    return fault(`${TIMER} is ${timer.loaded || 'not loaded'}`, unmasking(timer.loaded, TIMER, write));
  if (service.loaded !== 'loaded')
    return fault(
      `${SERVICE} is ${service.loaded || 'not loaded'}`,
      unmasking(service.loaded, SERVICE, write),
    );
  if (timer.file !== 'enabled' || timer.active !== 'active') {
    const state = timer.file === 'enabled' ? timer.active : timer.file;
    return fault(`${TIMER} is ${state}`, `Run \`systemctl enable ${TIMER} && systemctl start ${TIMER}\`.`);
  }
  // On this installer's clusters, each master records its failure with the cause.
  return !followsSettings && service.active === 'failed'
    ? fault('its last attempt has failed', `See \`journalctl -u ${SERVICE}\`.`)
    : undefined;
}

function unmasking(loaded: string, unit: string, then: string): string {
  return loaded === 'masked' ? `Run \`systemctl unmask ${unit}\`. ${then}` : then;
}
