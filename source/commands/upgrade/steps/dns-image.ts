import { posix } from 'node:path';
import { apiAccess } from '../../../cluster/access';
import { withEvidence } from '../../../cluster/causes/evidence';
import { apiserverHealthyOn } from '../../../cluster/etcd/health';
import { clusterConfiguration, writeClusterConfiguration } from '../../../cluster/record/configuration';
import { requiringApi } from '../../../cluster/required-answers';
import { until, type Change } from '../../../engine/change';
import { step, type Step } from '../../../engine/step';
import { isNewerTag, releaseOf, tagOf } from '../../../inputs/images';
import { changeCoredns, imageOf, type Deployment } from '../../../kubernetes/addons/coredns';
import { corednsFault } from '../../../kubernetes/addons/coredns-version';
import { converted } from '../../../kubernetes/addons/corefile';
import { askApi, listCondition } from '../../../kubernetes/api/api';
import { COREDNS } from '../../../kubernetes/kubeadm/kubeadm-config';
import { readCorefile, replaceCorefile } from '../../../steps/addons/corefile';
import { withDnsImage, type Upgrade } from '../../../steps/upgrade/upgrade';

const TIMEOUT_MS = 10 * 60_000;

const WAY_OUT =
  'Read the log of the new pod: `kubectl --namespace kube-system logs --selector k8s-app=kube-dns`. If it refuses the Corefile, correct that: `kubectl --namespace kube-system edit configmap coredns`. Then run the same command again.';

interface RollOut {
  readonly metadata?: { readonly generation?: number };
  readonly status?: Partial<
    Readonly<Record<'observedGeneration' | 'replicas' | 'updatedReplicas' | 'readyReplicas', number>>
  >;
}

/**
 * Gives CoreDNS its new image where kubeadm has not, as without a new version of Kubernetes, and waits for the new pods.
 * The Corefile loses the options that the image refuses: kubeadm migrates it only as far as its own CoreDNS.
 */
export function upgradeDnsImage(upgrade: Upgrade): Step {
  const { here, before, settings } = upgrade;
  const wanted = settings.images.coredns;
  const list = { path: posix.dirname(COREDNS), query: { fieldSelector: 'metadata.name=coredns' } };
  const runs = listCondition(`CoreDNS runs ${tagOf(wanted)}`, apiAccess(here), list, ([found]) =>
    found === undefined ? undefined : unfinished(found as RollOut),
  );
  return step<readonly Change[]>({
    id: 'upgrade-dns-image',
    title: `Run CoreDNS ${tagOf(wanted)}`,
    probe: async host => {
      const api = requiringApi(host, { unlessDown: true });
      const [answer, map, configuration = ''] = await Promise.all([
        askApi(api, apiAccess(here), COREDNS),
        readCorefile(api, here),
        clusterConfiguration(api, here),
      ]);
      if (answer.kind === 'silent') return [until(apiserverHealthyOn(here), TIMEOUT_MS)];
      const configured = withDnsImage(configuration, upgrade);
      const recorded =
        configured === configuration
          ? []
          : [writeClusterConfiguration("Set CoreDNS' image in kubeadm's configuration", configured)];
      if (answer.kind === 'absent') return recorded;
      const image = imageOf(answer.body as Deployment) ?? '';
      const running = image.replace(/@.*/, '');
      const isNew = before.images.coredns !== wanted;
      const isOlder = releaseOf(running) !== undefined && isNewerTag(tagOf(wanted), tagOf(running));
      const replaces = isOlder && (isNew || corednsFault(running) !== undefined);
      if (!replaces && !(isNew && image === wanted)) return recorded;
      const corefile = typeof map === 'object' ? (map.data['Corefile'] ?? '') : '';
      const fitting = isNewerTag('1.7.0', tagOf(wanted)) ? corefile : converted(corefile, corefile);
      return [
        ...(typeof map === 'object' && fitting !== corefile
          ? [replaceCorefile(`Remove what CoreDNS ${tagOf(wanted)} refuses from the Corefile`, map, fitting)]
          : []),
        ...(replaces
          ? [changeCoredns(`Upgrade CoreDNS to ${tagOf(wanted)}`, 'set image', `coredns=${wanted}`)]
          : []),
        ...recorded,
        ...(replaces || unfinished(answer.body as RollOut) !== undefined ? [until(runs, TIMEOUT_MS)] : []),
      ];
    },
    plan: changes => changes,
    diagnose: (host, failure) =>
      withEvidence(host, failure.code === 'timed-out' ? { ...failure, hint: WAY_OUT } : failure, ['coredns']),
  });
}

/** Not all replicas have to be ready: one may have no node while a master is lost. */
function unfinished({ metadata, status = {} }: RollOut): string | undefined {
  const { observedGeneration, replicas = 0, updatedReplicas = 0, readyReplicas = 0 } = status;
  if (observedGeneration !== metadata?.generation)
    return 'kube-controller-manager has not seen the change yet';
  if (replicas > updatedReplicas)
    return `${replicas - updatedReplicas} of ${replicas} pods have the previous image`;
  return replicas > 0 && readyReplicas === 0 ? 'no new pod is ready' : undefined;
}
