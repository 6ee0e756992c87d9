import { vipSuccessor } from '../../cluster/network/keepalived-state';
import { readMembership } from '../../cluster/etcd/membership';
import { fatal, warning } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { kubeletVersion } from '../../hosts/ask';
import { hasRegistry } from '../../inputs/registry-access';
import type { Settings } from '../../inputs/settings';
import type { Recipe } from '../../installer';
import { runtimeOf } from '../../runtime';
import { compareVersions } from '../../versions/table';
import { otherRunOnly } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { system } from '../../preflight/system';
import { departure, stillNeeded } from './check';
import { findKeeping, RESET } from '../../steps/teardown/kept';
import { remainingSnapshots } from '../../steps/teardown/keep';
import { resetStages, resetNotes } from './stages';

export const resetRecipe: Recipe = {
  command: 'reset',
  registry: 'optional',
  checks: (_, __, { yes, acceptDataLoss }) => [
    root,
    system,
    otherRunOnly,
    departure({ unasked: yes, acceptsLoss: acceptDataLoss === true }),
    vipSuccessor(acceptDataLoss === true ? warning : fatal),
  ],
  async work(settings, host, { keepNothing, acceptDataLoss }) {
    const membership = await readMembership(host);
    const found = await findKeeping(host, RESET, {
      now: new Date(),
      keeps: keepNothing !== true,
      membership,
    });
    const keeping = found.keeps ? found : { ...found, remaining: await remainingSnapshots(host, found) };
    const refused = keeping.left ? undefined : stillNeeded(membership, acceptDataLoss);
    if (refused !== undefined) return { stages: [], refused };
    // Otherwise, the run would fail when the cluster is already gone.
    const problem = hasRegistry(settings)
      ? ((await runtimeOf(settings).configuration.read(host, settings)).problem ??
        (await newerKubelet(host, settings)))
      : undefined;
    const stages = resetStages(settings, membership, keeping, problem === undefined);
    const unprepared =
      problem &&
      `The host is not prepared again: ${problem.message} ${problem.hint ?? ''} Then run \`kube-el7-install prepare\`.`;
    const notes = resetNotes(settings, membership, keeping).concat(unprepared ?? []);
    return { stages, notes };
  },
};

/** An upgrade changes no variables file. With older packages, the host might not be able to join its cluster again. */
async function newerKubelet(host: HostReader, { kubeVersion }: Settings) {
  const version = await kubeletVersion(host);
  if (version === undefined || compareVersions(version, kubeVersion) <= 0) return undefined;
  return {
    message: `KUBE_VERSION is ${kubeVersion}, which is older than the kubelet here.`,
    hint: `To keep that kubelet, set KUBE_VERSION=${version}.`,
  };
}
