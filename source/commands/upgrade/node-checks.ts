import { apiSilent, check, fatal, ok, orOk, warning, type Check, type Finding } from '../../engine/check';
import { listed } from '../../engine/format';
import { readAll } from '../../engine/read-all';
import { readText } from '../../hosts/ask';
import { readKubeletSetup } from '../../hosts/kubelet-setup';
import { KUBELET_FLAGS, KUBELET_SYSCONFIG } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { containerdUpdate } from '../../packages/yum';
import { imagesMissing } from '../../registry/presence';
import { runtimeOn } from '../../runtime';
import { factsFor, minorOf } from '../../versions/table';
import { judge } from '../../preflight/kubelet-flags';
import { OF_RUNTIME } from '../../steps/migration/kubelet-flags';
import { readFlags } from '../../steps/node/kubelet-arguments';
import { apiHost } from '../../steps/upgrade/api';
import { readDrain } from './steps/drain';
import { clusterBefore, isInPlace } from '../../steps/upgrade/in-place/cluster';
import { apiAccess } from '../../cluster/access';
import { isTrue } from '../../kubernetes/api/api';
import { askNodes } from '../../kubernetes/masters/node';
import { registryOf } from '../../steps/node/registry-login';

/**
 * The operator's kubelet flags that the new version has removed, which would keep it from starting.
 * A kubelet may skip versions, within the version skew.
 */
export function keptFlags(settings: Settings): Check {
  return check('kubelet', "The kubelet's flags", async host => {
    // On kubeadm's cluster, a site may also have flags in kubeadm's own file, and in drop-ins of the unit.
    const dropIns = [...(isInPlace(settings) ? (await readKubeletSetup(host)).flags : [])]
      .filter(
        ([name, { file }]) =>
          file !== KUBELET_SYSCONFIG && !(file === KUBELET_FLAGS && OF_RUNTIME.includes(name)),
      )
      .map(([name, { value, file }]) => ({ name, value, file, words: [] }));
    const flags = [...(readFlags(await readText(host, KUBELET_SYSCONFIG)) ?? []), ...dropIns];
    const minor = Number(settings.facts.minor.slice('1.'.length));
    const found = (facts = settings.facts): readonly Finding[] =>
      judge(flags, { settings: { ...settings, facts }, hostname: '', addresses: [], address: undefined });
    const before = found(factsFor(`1.${minor - settings.facts.kubeletSkew}.0`)).map(({ message }) => message);
    const lost = found().filter(({ level, message }) => level === 'fatal' && !before.includes(message));
    return lost.length > 0 ? lost : ok(`${settings.kubeVersion} has all of them`);
  });
}

/** The kubelet speaks only CRI v1 from 1.26 on, which containerd has from 1.6 on. A node that is moved from docker gets a newer one. */
export function containerdVersions({ kubeVersion }: Settings): Check {
  return check('containerd-versions', 'containerd', async host => {
    const fine = ok(`no node has one that is too old for ${kubeVersion}`);
    if (minorOf(kubeVersion) < 26) return fine;
    const nodes = await askNodes(host, apiAccess((await clusterBefore(host)).here));
    if (nodes === undefined) return apiSilent("containerd's versions");
    const old = nodes
      .filter(({ status }) =>
        /^containerd:\/\/v?1\.[0-5]\./.test(status.nodeInfo?.containerRuntimeVersion ?? ''),
      )
      .map(({ metadata }) => metadata.name);
    return old.length === 0
      ? fine
      : fatal(
          `the kubelet of ${kubeVersion} needs containerd 1.6 or later, and it is older on ${listed(old)}`,
          `Update it there, one node at a time: ${await containerdUpdate(host)}.`,
        );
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
    return missing.map(({ image, message, fix }) =>
      warning(`${by.name} cannot pull ${image}: ${message}`, fix),
    );
  });
}

/** The pods that stay on a worker while its kubelet is upgraded over ssh. */
export function stayingPods(settings: Settings): Check {
  return check('staying-pods', 'Pods on workers', async host => {
    const [api, { here }] = await Promise.all([apiHost(host), clusterBefore(host)]);
    const drains = await readAll(settings.workers ?? [], async ({ hostname }) => ({
      hostname,
      found: await readDrain(api, { here, settings }, hostname),
    }));
    const silent = drains.find(({ found }) => found?.running === '');
    if (silent !== undefined) return apiSilent(`the pods on ${silent.hostname}`);
    const findings = drains.map(({ hostname, found }) => {
      if (found === undefined || found.staying.length === 0) return [];
      const why = found.elsewhere ? '' : ', because no other worker takes pods';
      const message = `${listed(found.staying)} cannot be moved from ${hostname}${why}`;
      const fix =
        'A kubelet of another minor version may restart their containers, even with a PodDisruptionBudget. If that is not acceptable, move or stop them first.';
      const isPatch = minorOf(found.running) === minorOf(settings.kubeVersion);
      return isPatch ? ok(`${message}; a patch release restarts none`) : warning(message, fix);
    });
    return orOk(findings, 'none has to stay on a worker that is upgraded');
  });
}

/** A node pulls a new image only after its old pod has stopped. On a master, the pull may also fill etcd's disk. */
export const nodeDisks = check('node-disks', 'Disks of the nodes', async host => {
  const nodes = await askNodes(host, apiAccess((await clusterBefore(host)).here));
  if (nodes === undefined) return apiSilent('the disks of the nodes');
  const full = nodes.filter(({ status }) => isTrue(status.conditions, 'DiskPressure'));
  if (full.length === 0) return ok('no node reports DiskPressure');
  return warning(
    `the kubelet reports DiskPressure on ${listed(full.map(({ metadata }) => metadata.name))}: if the new images do not fit there, their pods stay down`,
    'Free disk space there first: see `df -h`. The kubelet clears the condition after five minutes.',
  );
});
