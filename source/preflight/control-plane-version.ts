import { newestOf, runningVersions, versionRefusal } from '../cluster/record/control-plane-version';
import {
  apiSilent,
  check,
  fatal,
  ok,
  orOk,
  warning,
  type Check,
  type Findings,
  refusing,
} from '../engine/check';
import { corednsFault, noCorednsFits } from '../kubernetes/addons/coredns-version';
import { allMasters } from '../kubernetes/kubeadm/api-endpoint';
import { isFinished } from '../hosts/ask';
import { INSTEAD_OF } from '../inputs/images';
import { findMaster } from '../inputs/own-address';
import type { Settings } from '../inputs/settings';
import { troubleOf } from '../versions/outlook';

/** KUBE_VERSION must be the version of a finished cluster: the installer neither downgrades nor upgrades. */
export function controlPlaneVersion(settings: Settings): Check {
  return check('control-plane-version', 'Control plane version', async host => {
    if (!(await isFinished(host)))
      return orOk([releaseBug(settings), dnsBug(settings, 'Remove COREDNS_IMAGE.')], 'none runs yet');
    const running = await runningVersions(host, allMasters(settings, await findMaster(host)));
    const refusal = versionRefusal(settings.kubeVersion, running);
    if (refusal !== undefined) return refusing(refusal);
    const newest = newestOf(running);
    return [
      newest === undefined ? apiSilent('the version that runs') : ok(`v${newest.version}`),
      olderImages(settings),
      dnsBug(settings, `\`kube-el7-install upgrade ${settings.kubeVersion}\` replaces it.`),
    ];
  });
}

function releaseBug({ kubeVersion }: Settings): Findings {
  const trouble = troubleOf(kubeVersion);
  if (trouble === undefined) return [];
  const { why, works, next } = trouble;
  const what = `Kubernetes ${kubeVersion} ${works ? 'has a bug' : 'does not work'}: ${why}`;
  return (works ? warning : fatal)(what, `Set KUBE_VERSION=${next}, or a later release.`);
}

/** Only several masters have a failover. `fix` applies if the version has a CoreDNS without the bug. */
function dnsBug(settings: Settings, fix: string): Findings {
  const fault = settings.others.length === 0 ? undefined : corednsFault(settings.images.coredns);
  return fault === undefined ? [] : warning(fault, noCorednsFits(settings.facts) ?? fix);
}

/** The images in the variables that an upgrade has replaced since. */
function olderImages({ values }: Settings): Findings {
  return values.map(({ name, value, source }) => {
    const [, line] = source.split(INSTEAD_OF);
    // The installer leaves the image of a running CoreDNS as it is.
    const back =
      name === 'COREDNS_IMAGE'
        ? ` To use the older one: \`kubectl set image --namespace=kube-system deployment/coredns coredns=${value}\``
        : '';
    return line === undefined
      ? []
      : warning(
          `${name} is older than the cluster's current image, which is kept: ${value}`,
          `Remove ${name} from the variables (${line}).${back}`,
        );
  });
}
