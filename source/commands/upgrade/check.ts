import { setTimeout as delay } from 'node:timers/promises';
import { apiAccess } from '../../cluster/access';
import { manifestVersion, runningVersions } from '../../cluster/record/control-plane-version';
import { manifestFault } from '../../cluster/record/manifest-edits';
import { check, fatal, ok, orOk, warning, type Check, type Finding } from '../../engine/check';
import { okBody, type HostReader } from '../../engine/host';
import { listed } from '../../engine/format';
import { readText, secondsSinceBoot } from '../../hosts/ask';
import { KUBELET_SYSCONFIG, BUNDLE_REGISTRY, APISERVER_MANIFEST } from '../../hosts/paths';
import { namesOf, type Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { apiRequest, askApi, items } from '../../kubernetes/api/api';
import { FLANNEL_POLICY } from '../../kubernetes/addons/flannel';
import type { KubeObject } from '../../kubernetes/api/objects';
import { kubeletVersionOf, askNodes, isReporting, refusalOf } from '../../kubernetes/masters/node';
import { imagesMissing } from '../../registry/presence';
import { runtimeOn } from '../../runtime';
import { bugsOf, firstGood } from '../../versions/outlook';
import { compareVersions, factsFor, minorOf } from '../../versions/table';
import { judge } from '../../preflight/kubelet-flags';
import { readFlags } from '../../steps/node/kubelet-arguments';
import { registryOf } from '../../steps/node/runtime';
import { editedFix, whyNotFromHere } from '../../steps/renewal/due';
import { damagedPackages } from '../../preflight/packages';
import { apiHost, lostManifests, readKept } from './steps/backup';
import { readDrain } from '../../steps/node/drain';
import type { Upgrade } from './upgrade';
import { recordOf } from '../../cluster/record/record';
import { healthProblemOf } from '../../preflight/master-health';

type Masters = Pick<Upgrade, 'here' | 'settings'>;

/** The masters that cannot be upgraded from here, because they do not answer, or somebody has changed their manifests. */
export async function lostMasters(host: HostReader, record: Masters): Promise<readonly Master[]> {
  const { here, settings } = record;
  if (settings.others.length === 0) return [];
  await settled(host, record, settings.kubeVersion);
  const api = await apiHost(host);
  const reasons = await Promise.all(settings.others.map(one => whyNotFromHere(host, { here }, one, api)));
  return settings.others.filter((_, at) => reasons[at] !== undefined);
}

/** Skips the check of a master that is lost: the upgrade does not log in there, and `mastersHealthy` reports it. */
export function unlessLost(settings: Settings, node: Master, there: Check): Check {
  if (!settings.others.includes(node)) return there;
  return check(there.id, there.title, async host =>
    (await lostMasters(host, { ...(await recordOf(host)), settings })).includes(node)
      ? ok(`not checked, because ${node.hostname} cannot be upgraded from here`)
      : there.run(host),
  );
}

const SETTLE_MS = 2 * 60_000;
const PAUSE_MS = 2000;

/**
 * Waits up to two minutes if this upgrade has already started here: an interrupted run or a new kubelet may be restarting a control plane.
 * If that master counted as lost, the next master's etcd would be restarted at the same time.
 */
async function settled(host: HostReader, { here, settings }: Masters, version: string): Promise<void> {
  const isNew = manifestVersion(await readText(host, APISERVER_MANIFEST)) === `v${version}`;
  if ((!isNew && (await readKept(host)) === undefined) || (await lostManifests(host)).length > 0) return;
  const access = apiAccess(here);
  const isRestarting = async (): Promise<boolean> => {
    const nodes = (await askNodes(host, access)) ?? [];
    // A host that replaces a lost master has the new kubelet too, but its control plane does not start.
    const upgraded = nodes.filter(
      node => isReporting(node) && kubeletVersionOf(node) === version && refusalOf(node) === undefined,
    );
    const others = settings.others.filter(one => upgraded.some(node => node.metadata.name === one.hostname));
    const faults = await Promise.all([here, ...others].map(one => healthProblemOf(host, access, one)));
    return faults.some(fault => fault !== undefined);
  };
  const end = performance.now() + SETTLE_MS;
  while ((await isRestarting()) && performance.now() < end) await delay(PAUSE_MS);
}

/** Whether every master is healthy. A started upgrade continues without a master that was lost since, so that it can be replaced. */
export function mastersHealthy(settings: Settings): Check {
  const { kubeVersion } = settings;
  return check('masters-well', 'Masters', async host => {
    const record = await recordOf(host);
    const { here, masters } = record;
    const edit = await manifestFault(host);
    if (edit !== undefined) return fatal(edit.message, edit.hint);
    if ((await damagedPackages(host))?.level === 'fatal')
      return fatal(`${here.hostname} has damaged packages`, 'See the check "Packages".');
    await settled(host, record, kubeVersion);
    const cutOff = (await lostManifests(host)).map(({ path }) => path);
    const running = await runningVersions(host, masters);
    const started = running.some(({ version }) => version === kubeVersion);
    const faults = await Promise.all(
      masters.map(async master => {
        const ill = await healthProblemOf(host, apiAccess(here), master);
        const why = master === here ? undefined : await whyNotFromHere(host, record, master);
        return { master, fault: ill ?? why, isLost: why !== undefined };
      }),
    );
    const ill = faults.filter(({ fault }) => fault !== undefined);
    if (ill.length === 0) return ok(`${namesOf(masters)}: etcd, the apiserver and the node are healthy`);
    const uptime = await secondsSinceBoot(host);
    return ill.map(({ master, fault = '', isLost }) => {
      if (master === here && cutOff.length > 0) {
        return warning(
          `an interrupted upgrade has removed or emptied ${listed(cutOff)}`,
          'No action is needed: it is restored first.',
        );
      }
      if (!started || master === here) return notWell(master, fault, uptime);
      // The new version may be what keeps its apiserver down, and would do the same on the next master.
      return isLost
        ? warning(
            `the upgrade does not wait for ${master.hostname}: ${fault}`,
            leftFix(master, settings, record.settings),
          )
        : warning(
            `the upgrade waits for ${master.hostname}, whose kubelet and etcd answer: ${fault}`,
            'If it does not recover, see kube-el7-install doctor. To continue without it, switch it off, and run the same command again.',
          );
    });
  });
}

/** `uptime` is this host's, in seconds. After a power failure, the other masters have just booted too. */
function notWell({ hostname }: Master, fault: string, uptime: number): Finding {
  const fix = editedFix(fault);
  if (fix !== undefined) return fatal(`${hostname} cannot be upgraded: ${fault}`, fix);
  return fatal(
    `${hostname} is not healthy: ${fault}`,
    uptime < 5 * 60
      ? `This host booted ${uptime} s ago, and the cluster may still be starting. Try again in a few minutes. If this persists, see kube-el7-install doctor.`
      : 'See kube-el7-install doctor, and repair it before the upgrade.',
  );
}

/** What to do with a master that could not be upgraded from here. */
export function leftFix({ hostname }: Master, settings: Settings, before: Settings): string {
  const upgrade = `kube-el7-install upgrade ${settings.kubeVersion}`;
  // etcd, and from 1.28 on kube-proxy, are upgraded only when all masters run, and a new host has only the new bundle's images.
  const lost =
    settings.registry.address === BUNDLE_REGISTRY &&
    (settings.images.etcd !== before.images.etcd || settings.facts.addonsLast)
      ? `remove it afterwards: \`kube-el7-install masters remove ${hostname}\`. Then run ${upgrade} again, and add a new host with masters add`
      : `replace it afterwards: \`kube-el7-install readd-member ${hostname}\``;
  return `If ${hostname} is lost, ${lost}. Otherwise, run ${upgrade} there.`;
}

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

/**
 * The operator's kubelet flags that the new version has removed, which would keep it from starting.
 * An upgrade changes the minor version by one at most.
 */
export function keptFlags(settings: Settings): Check {
  return check('kubelet', "The kubelet's flags", async host => {
    const flags = readFlags(await readText(host, KUBELET_SYSCONFIG)) ?? [];
    const minor = Number(settings.facts.minor.slice('1.'.length));
    const found = (facts = settings.facts): readonly Finding[] =>
      judge(flags, { settings: { ...settings, facts }, hostname: '', addresses: [], address: undefined });
    const before = found(factsFor(`1.${minor - 1}.0`)).map(({ message }) => message);
    const lost = found().filter(({ level, message }) => level === 'fatal' && !before.includes(message));
    return lost.length > 0 ? lost : ok(`${settings.kubeVersion} has all of them`);
  });
}

/**
 * Whether another node can pull the new kube-proxy, with its own runtime, CAs and login. It only warns,
 * because a node may get its images in another way.
 */
export function nodeImages({ images, registry: { address } }: Settings): Check {
  return check('images', 'Images', async host => {
    const by = await runtimeOn(host);
    const registry = await registryOf(host, { address, plainHttp: false }, by);
    const missing = await imagesMissing(host, registry, [images['kube-proxy']], by);
    return missing.map(({ image, reason, fix }) =>
      warning(`${by.name} cannot pull ${image}: ${reason}`, fix),
    );
  });
}

/** The pods that stay on a worker while its kubelet is upgraded over ssh. */
export function stayingPods(settings: Settings): Check {
  return check('staying-pods', 'Pods on workers', async host => {
    const [api, { here }] = await Promise.all([apiHost(host), recordOf(host)]);
    const findings: Finding[] = [];
    for (const { hostname } of settings.workers ?? []) {
      const found = await readDrain(api, { here, settings }, hostname);
      if (found === undefined || found.staying.length === 0) continue;
      const why = found.elsewhere ? '' : ', because no other worker takes pods';
      const message = `${listed(found.staying)} cannot be moved from ${hostname}${why}`;
      const fix =
        'A kubelet of another minor version may restart their containers, even with a PodDisruptionBudget. If that is not acceptable, move or stop them first.';
      const isPatch = minorOf(found.running) === minorOf(settings.kubeVersion);
      findings.push(isPatch ? ok(`${message}; a patch release restarts none`) : warning(message, fix));
    }
    return orOk(findings, 'none has to stay on a worker that is upgraded');
  });
}

/** The bugs of the new release. It only warns, because a closed site may have no other. */
export function knownBugs({ kubeVersion }: Settings): Check {
  const found = bugsOf(kubeVersion).map(({ why, workaround }) =>
    warning(
      `Kubernetes ${kubeVersion} has a bug: ${why}`,
      `Upgrade to ${firstGood(kubeVersion)} or later if you can. ${workaround}`.trim(),
    ),
  );
  return check('known-bugs', 'Known bugs', () =>
    Promise.resolve(orOk(found, `none that the installer knows in ${kubeVersion}`)),
  );
}

/** Whether a release removes something for a cluster that goes from one minor version to another. */
function isBetween(release: string, from: string, to: string): boolean {
  return compareVersions(release, from) > 0 && compareVersions(release, to) <= 0;
}
