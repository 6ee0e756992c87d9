import { apiAccess } from '../../cluster/access';
import { stamp } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { object, text } from '../../engine/json';
import { SNAPSHOTS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { askObject } from '../../kubernetes/api/api';
import { SYSTEM_NAMESPACE } from '../../kubernetes/api/names';

/**
 * A name that no snapshot here has, in the form of snapshot.sh. It has the beginning of the UID of kube-system,
 * unless the API does not answer: `snapshot save` also works without a quorum.
 */
export async function newName(host: HostReader, here: Master, now = new Date()): Promise<string> {
  const { metadata } = object(await askObject(host, apiAccess(here), SYSTEM_NAMESPACE));
  const uid = /^[0-9a-f]{12}/.exec(text(object(metadata)['uid']).replace('-', '')) ?? [];
  const taken = (await host.list(SNAPSHOTS)) ?? [];
  for (let number = 1; ; number += 1) {
    const name = [stamp(now), ...(number === 1 ? [] : [number]), ...uid, 'saved'].join('-');
    if (!taken.includes(`${name}.db`)) return name;
  }
}
