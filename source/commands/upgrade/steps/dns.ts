import { apiAccess } from '../../../cluster/access';
import type { Change } from '../../../engine/change';
import { object, text } from '../../../engine/json';
import { step, type Step } from '../../../engine/step';
import { isNewerTag, tagOf } from '../../../inputs/images';
import { askApi } from '../../../kubernetes/api/api';
import { imageOf, changeCoredns, type Deployment } from '../../../kubernetes/addons/coredns';
import { converted, isKubeadms, withMarksOf } from '../../../kubernetes/addons/corefile';
import { COREDNS, COREDNS_MAP } from '../../../kubernetes/kubeadm/kubeadm-config';
import { pathOf } from '../../../kubernetes/api/objects';
import type { Upgrade } from '../../../steps/upgrade/upgrade';
import { keptObjects } from '../../../steps/upgrade/backup';
import { readCorefile, replaceCorefile, type CorefileMap } from '../../../steps/addons/corefile';

/**
 * Whether kubeadm would stop because of the version of the running CoreDNS: it wants to migrate the Corefile, and only knows the releases
 * up to its own default (ValidUpMigration in coredns/corefile-migration).
 */
export function stopsKubeadm(tag: string, { settings }: Pick<Upgrade, 'settings'>): boolean {
  return !/^v?\d+\.\d+\.\d+$/.test(tag) || isNewerTag(tag, settings.facts.kubeadmCoredns);
}

/** kubeadm finds the Deployment by this label, and sets it again. Without it, it does not read the version, and keeps the Corefile. */
export const HIDE_DNS = changeCoredns(
  'Let kubeadm upgrade CoreDNS whatever its version is',
  'label',
  'k8s-app-',
);

/**
 * Restores what kubeadm may lose: CoreDNS' number of replicas, a changed Corefile (up to 1.19.4, and 1.20.0; kubernetes#97016),
 * and the new image, if kubeadm does not know the old one's digest (up to 1.19.0; kubernetes#94506).
 */
export function upgradeDns({ here, settings }: Upgrade): Step {
  const wanted = settings.images.coredns;
  return step<readonly Change[]>({
    id: 'upgrade-dns',
    title: 'Keep the configuration of CoreDNS',
    probe: async host => {
      const [kept, now, map] = await Promise.all([
        keptObjects(host).then(all => new Map<string, object>(all.map(one => [pathOf(one), one]))),
        askApi(host, apiAccess(here), COREDNS),
        readCorefile(host, here),
      ]);
      const before = kept.get(COREDNS) as Deployment | undefined;
      // Once the upgrade is complete, the differences are an operator's.
      if (before === undefined || now.kind !== 'found') return [];
      const deployment = now.body as Deployment;
      const { replicas = 1 } = deployment.spec ?? {};
      const wantedReplicas = before.spec?.replicas ?? replicas;
      return [
        ...(typeof map === 'object' ? restored(kept.get(COREDNS_MAP), map) : []),
        ...(imageOf(deployment) === wanted
          ? []
          : [changeCoredns(`Upgrade CoreDNS to ${tagOf(wanted)}`, 'set image', `coredns=${wanted}`)]),
        ...(replicas === wantedReplicas
          ? []
          : [
              changeCoredns(
                `Run ${wantedReplicas} replicas of CoreDNS`,
                'scale',
                `--replicas=${wantedReplicas}`,
              ),
            ]),
      ];
    },
    plan: changes => changes,
  });
}

function restored(before: unknown, now: CorefileMap): readonly Change[] {
  const own = text(object(object(before)['data'])['Corefile']);
  const found = now.data['Corefile'] ?? '';
  const marked = withMarksOf(own, found);
  if (marked !== found) return [replaceCorefile("Mark the installer's lines in the Corefile", now, marked)];
  if (own === '' || isKubeadms(own) || !isKubeadms(found)) return [];
  const title = 'Restore the Corefile, which kubeadm has replaced with its own';
  return [replaceCorefile(title, now, converted(own, found))];
}
