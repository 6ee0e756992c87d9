import { apiAccess } from '../../cluster/access';
import { check, ok, warning, type Check } from '../../engine/check';
import { okBody } from '../../engine/host';
import { listed } from '../../engine/format';
import type { Settings } from '../../inputs/settings';
import { apiRequest, askApi, items } from '../../kubernetes/api/api';
import { FLANNEL_POLICY } from '../../kubernetes/addons/flannel';
import type { KubeObject } from '../../kubernetes/api/objects';
import { compareVersions } from '../../versions/table';
import { recordOf } from '../../cluster/record/record';

/**
 * From 1.19 on, an apiserver counts the requests for versions that a later
 * release does not serve (staging/src/k8s.io/apiserver/pkg/endpoints/metrics).
 */
const DEPRECATED = /^apiserver_requested_deprecated_apis\{(.*)\} [1-9]/gm;

/** The only release that removed API versions before they were counted (its changelog, "API changes"). */
const UNCOUNTED = {
  release: '1.16',
  versions: 'apps/v1beta1, apps/v1beta2, and extensions/v1beta1 except for Ingress',
} as const;

/** kube-controller-manager itself watches these in a version that is removed (kubernetes#106668), so they count only if the site has objects. */
const WATCHED = {
  podsecuritypolicies: '/apis/policy/v1beta1/podsecuritypolicies',
  ingresses: '/apis/networking.k8s.io/v1/ingresses?limit=1',
};

const MIGRATE =
  'Change their manifests and clients to the current API version before the upgrade. See "Deprecated API Migration Guide" in the Kubernetes documentation.';

/** The API versions that clients have used since the apiservers started, and that the new version does not serve. */
export function removedApis({ facts, kubeVersion }: Settings): Check {
  return check('removed-apis', 'Removed API versions', async host => {
    const { here, masters, settings } = await recordOf(host);
    const none = ok(`no client uses an API version that ${kubeVersion} removes`);
    if (settings.facts.minor === facts.minor) return none;
    if (isBetween(UNCOUNTED.release, settings.facts.minor, facts.minor)) {
      const what = `${kubeVersion} does not serve ${UNCOUNTED.versions}, and it is unknown whether clients of this cluster use them`;
      return warning(what, MIGRATE);
    }
    const answers = await Promise.all(
      masters.map(master =>
        host.request({ ...apiRequest(apiAccess(master), '/metrics'), timeoutMs: 30_000 }),
      ),
    );
    const pages = answers.flatMap(answer => okBody(answer) ?? []);
    if (pages.length === 0)
      return warning(
        `no apiserver reports whether clients use API versions that ${kubeVersion} removes`,
        MIGRATE,
      );
    const used = pages.flatMap(page => [...page.matchAll(DEPRECATED)]);
    const unused = await Promise.all(
      Object.entries(WATCHED).map(async ([resource, path]) => {
        const found = items(await askApi(host, apiAccess(here), path)) as readonly KubeObject[] | undefined;
        return found?.every(({ metadata }) => metadata.name === FLANNEL_POLICY) ? resource : undefined;
      }),
    );
    const removed = used.flatMap(([, labels = '']) => {
      const label = (name: string): string => new RegExp(`(?:^|,)${name}="([^"]*)"`).exec(labels)?.[1] ?? '';
      const release = label('removed_release');
      const isGone = isBetween(release, settings.facts.minor, facts.minor);
      return isGone && !unused.includes(label('resource'))
        ? [`${label('resource')} in ${label('group')}/${label('version')}`]
        : [];
    });
    if (removed.length === 0) return none;
    return warning(
      `clients of this cluster have used ${listed([...new Set(removed)].sort())}, which ${kubeVersion} does not serve`,
      MIGRATE,
    );
  });
}

/** Whether a release removes something for a cluster that goes from one minor version to another. */
function isBetween(release: string, from: string, to: string): boolean {
  return compareVersions(release, from) > 0 && compareVersions(release, to) <= 0;
}
