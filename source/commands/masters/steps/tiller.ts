import { difference } from '../../../changes/desired';
import { apiAccess } from '../../../cluster/access';
import { TILLER } from '../../../cluster/record/addon-images';
import { apiserverHealthyOn } from '../../../cluster/etcd/health';
import { until } from '../../../engine/change';
import { step, type Step } from '../../../engine/step';
import type { Master } from '../../../inputs/master';
import type { Settings } from '../../../inputs/settings';
import { askApi, patchObject } from '../../../kubernetes/api/api';
import type { DaemonSet } from '../../../kubernetes/masters/objects';
import { isMarked, marked, nodesOf, type KubeObject } from '../../../kubernetes/api/objects';
import { tillerAffinity, tillerObjects } from '../../../kubernetes/addons/tiller';
import { toYaml } from '../../../formats/yaml';
import { manifestFile } from '../../../steps/shared/manifest-step';

/**
 * Lets tiller run on exactly the current masters, if an installation has bound it to the names of masters.
 * Only its affinity changes: a site may have another image, or have restricted its account.
 */
export function tillerNodes(settings: Settings, here: Master): Step {
  const affinity = tillerAffinity(settings, here);
  return step({
    id: 'masters-tiller',
    title: 'Update the masters on which tiller may run',
    probe: async host => {
      const answer = await askApi(host, apiAccess(here), TILLER);
      if (answer.kind === 'silent') return [until(apiserverHealthyOn(here), 5 * 60_000)];
      if (answer.kind !== 'found' || !isMarked(answer.body as KubeObject)) return [];
      const pod = (answer.body as DaemonSet).spec?.template?.spec;
      if (['', nodesOf(affinity).join()].includes(nodesOf(pod?.affinity).join())) return [];
      // With the hash and the file of the new manifest, a repeated installation changes nothing.
      const tiller = pod?.containers?.find(({ name }) => name === 'tiller')?.image ?? settings.images.tiller;
      const objects = tillerObjects({ ...settings, images: { ...settings.images, tiller } }, here).map(
        marked,
      );
      const { annotations } = objects.at(-1)?.metadata ?? {};
      const file = manifestFile('tiller', toYaml(...objects));
      return [
        (await host.stat(file.path)) === undefined ? [] : await difference(host, [file]),
        patchObject('Restart tiller with the names of the current masters', TILLER, {
          metadata: { annotations },
          spec: { template: { spec: { affinity } } },
        }),
      ];
    },
    plan: changes => changes,
  });
}
