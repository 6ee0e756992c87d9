import { versionRefusal } from '../cluster/record/control-plane-version';
import { check, ok, refusing, type Check } from '../engine/check';
import { isFinished } from '../hosts/ask';
import { masterHere } from '../inputs/own-address';
import type { Settings } from '../inputs/settings';
import { compareWithCluster, refusal } from '../steps/control-plane/kubeadm-config';

/** The step kubeadm-config refuses the same, but only after the hosts were prepared with these settings. */
export function clusterSettings(settings: Settings): Check {
  return check('cluster-settings', "The cluster's settings", async host => {
    if (!(await isFinished(host))) return ok('the cluster is new');
    const { other, running } = await compareWithCluster(host, settings, await masterHere(host, settings));
    if (versionRefusal(settings.kubeVersion, running) !== undefined)
      return ok('not compared, because the version differs');
    if (other.length === 0) return ok('those that it was created with');
    const { seen = [], ...report } = refusal(other);
    return refusing({ ...report, message: `${report.message} ${seen.join('; ')}`.trim() });
  });
}
