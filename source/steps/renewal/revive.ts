// A master whose certificates have expired: it is renewed from its own files, and needs no API for that.
import { withEvidence } from '../../cluster/causes/evidence';
import { unmet } from '../../engine/condition';
import { withOverrides, type HostReader } from '../../engine/host';
import { sequence } from '../../engine/schedule';
import { step, type Step } from '../../engine/step';
import { readText } from '../../hosts/ask';
import { CONTROL_PLANE, STATIC_PODS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { pastMarkIn } from '../../kubernetes/masters/renewal-mark';
import { onOther } from '../join/join-other';
import { awaitAll, renewControlPlane, restartConditions } from './control-plane';
import type { Renewal } from './due';
import { renewKubelet, renewOwn } from './own';

/** Renews a master's files with the CAs that it has, and restarts what reads them. */
export function renewInPlace(renewal: Renewal): readonly Step[] {
  return sequence(renewOwn(renewal), renewKubelet(renewal), renewControlPlane(renewal));
}

/** Steps for another master that bring the API back. They cannot wait for the lease, so they take the lock of that host. */
export function beforeApiOn(steps: readonly Step[], master: Master): readonly Step[] {
  return overSsh(steps, master).map(one => ({ ...one, lease: 'host-lock' }));
}

/** Like `onOther`, for steps that read certificates. */
export function overSsh(steps: readonly Step[], master: Master): readonly Step[] {
  return onOther(steps, master).map((one, at) => ({
    ...one,
    // Some titles have the host already, and the renderers add it to the others.
    title: steps[at]?.title ?? one.title,
    probe: host => one.probe(readingOnce(host)),
  }));
}

/** For one look at a host: each certificate is compared with its CA and its key, and over ssh each read is a program. */
export function readingOnce(host: HostReader): HostReader {
  const files = new Map<string, Promise<Buffer | undefined>>();
  return withOverrides(host, {
    read: path => {
      const content = files.get(path) ?? host.read(path);
      files.set(path, content);
      return content;
    },
  });
}

/** Waits for a master's apiserver. The API shows the restarted pods only if it accepts that master's kubelet. */
export function backInService(renewal: Renewal): Step {
  const { here } = renewal;
  return step({
    id: 'renew-back',
    title: 'Wait for the API and the kubelet',
    probe: async host => {
      const conditions = CONTROL_PLANE.map(async pod => {
        const mark = pastMarkIn(await readText(host, `${STATIC_PODS}/${pod}.yaml`));
        return restartConditions({ ...renewal, mark, blocked: false }, here, pod, new Map());
      });
      return unmet(host, (await Promise.all(conditions)).flat());
    },
    plan: conditions => awaitAll(conditions),
    diagnose: (host, failure) => withEvidence(host, failure, [...CONTROL_PLANE]),
  });
}
