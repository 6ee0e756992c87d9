import { apiSilent, check, ok, warning, type Check, type Finding, orOk } from '../engine/check';
import { missingObjects, type Lost } from '../kubernetes/kubeadm/lost-objects';
import { isFinished } from '../hosts/ask';
import { readKubeadmObjects } from '../cluster/record/kubeadm-state';
import { findMaster } from '../inputs/own-address';
import type { Settings } from '../inputs/settings';

/** Missing kubeadm objects of a finished cluster: which ones are restored, and which ones are not. */
export function lostObjects(settings: Settings): Check {
  return check('lost-objects', "kubeadm's objects", async host => {
    if (!(await isFinished(host))) return ok('to be created');
    const found = await readKubeadmObjects(host, settings, await findMaster(host));
    if (found === undefined) return apiSilent("kubeadm's objects");
    return orOk(missingObjects(found, settings).map(finding), 'all exist');
  });
}

function finding(lost: Lost): Finding {
  const { what } = lost;
  if ('remedy' in lost) return warning(`${what} is missing`, 'It is restored, and nothing else is changed.');
  const left = `${what} is missing and will not be restored: ${lost.because}`;
  return lost.otherwise === undefined
    ? ok(left)
    : warning(left, `No action is needed if that is intended. To restore it: ${lost.otherwise}`);
}
