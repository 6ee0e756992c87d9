import { isDeepStrictEqual } from 'node:util';
import { apiAccess } from '../../cluster/access';
import { withNamesOf } from '../../cluster/record/membership-change';
import { requiringApi } from '../../cluster/required-answers';
import { answered, until } from '../../engine/change';
import { object, text } from '../../engine/json';
import { step, type Step } from '../../engine/step';
import { apiRequest, askApi, dataIn, runKubectl } from '../../kubernetes/api/api';
import { KUBEADM_CONFIG_MAP } from '../../kubernetes/kubeadm/kubeadm-config';
import { observeObjects, pathOf, type KubeObject } from '../../kubernetes/api/objects';
import type { Upgrade } from './upgrade';
import { isKeptLate, keep, keepReplaced, KEPT_OBJECTS, keptObjects, objectsOf } from './backup';

/** Puts kubeadm's configuration in the cluster back, CoreDNS, and kube-proxy. */
export function restoreObjects({ here, settings }: Upgrade): Step {
  const replace = runKubectl('Replace the objects', ['replace', '--filename', KEPT_OBJECTS]);
  const answers = until(
    answered('the API answers', apiRequest(apiAccess(here), KUBEADM_CONFIG_MAP)),
    5 * 60_000,
  );
  return step({
    id: 'upgrade-restore-objects',
    title: `Restore kubeadm's configuration, CoreDNS and kube-proxy of ${settings.kubeVersion}`,
    probe: async host => {
      const kept = (await isKeptLate(host, settings.kubeVersion)) ? [] : await keptObjects(host);
      if (kept.length === 0) return [];
      // The apiserver here has just restarted.
      const api = requiringApi(host, { unlessDown: true });
      const present = await askApi(api, apiAccess(here), KUBEADM_CONFIG_MAP);
      const now = dataIn(present) ?? {};
      const items = kept.map(one => (pathOf(one) === KUBEADM_CONFIG_MAP ? withMasters(one, now) : one));
      const observed = await observeObjects(api, apiAccess(here), items);
      // The kept ConfigMap may have earlier masters, and the present objects need a copy.
      if (present.kind === 'silent' || 'unknown' in observed) return [answers];
      if (observed.differing.length === 0) return [];
      const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
      return [
        await keepReplaced(host, KEPT_OBJECTS, await objectsOf(api, here, settings)),
        isDeepStrictEqual(items, kept) ? [] : keep(KEPT_OBJECTS, list, 'with the present masters'),
        replace,
      ];
    },
    plan: changes => changes,
  });
}

/** kubeadm's ConfigMap with the masters that it has now: a run on another master may have removed or replaced one. */
function withMasters(kept: KubeObject, now: Readonly<Record<string, string>>): KubeObject {
  const data = Object.entries(object(kept['data'])).map(([key, value]) => {
    const present = now[key] ?? text(value);
    return [key, key === 'ClusterStatus' ? present : withNamesOf(text(value), present)] as const;
  });
  return { ...kept, data: Object.fromEntries(data) };
}
