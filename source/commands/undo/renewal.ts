// Reverts a renewal on kubeadm's own cluster.
import type { Undoing } from '../../changes/undo/read';
import { apiAccess } from '../../cluster/access';
import { apiserverHealthyOn } from '../../cluster/etcd/health';
import { fatal, type Finding } from '../../engine/check';
import { unmet } from '../../engine/condition';
import type { HostReader } from '../../engine/host';
import { step, type Step } from '../../engine/step';
import { clientCertificate } from '../../formats/kubeconfig';
import { readText } from '../../hosts/ask';
import { onNode } from '../../hosts/node';
import { CONTROL_PLANE, STATIC_PODS } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { listCondition, type Pod } from '../../kubernetes/api/api';
import { SYSTEM_PODS } from '../../kubernetes/api/names';
import { MARK_ANNOTATION, markIn } from '../../kubernetes/masters/renewal-mark';
import { parseCertificate } from '../../pki/parse';
import { awaitAll } from '../../steps/renewal/control-plane';

/** Refuses to put back a certificate that has expired. */
export async function expiredAgain(host: HostReader, { targets }: Undoing): Promise<Finding | undefined> {
  for (const { inverse, kept } of targets) {
    if (inverse.kind !== 'path' || kept === undefined || !/\.(crt|conf)$/.test(inverse.path)) continue;
    const text = await readText(host, kept);
    const certificate = parseCertificate(clientCertificate(text) ?? text);
    if (certificate !== undefined && Date.parse(certificate.validTo) < Date.now())
      return fatal(
        `the earlier ${inverse.path} has expired: with it, the cluster would stop`,
        'There is nothing to do: keep the renewed certificates.',
      );
  }
  return undefined;
}

/** Waits until a master's control plane runs with the manifests that were put back. */
export function awaitReverted(master: Master, here: Master): readonly Step[] {
  const { hostname } = master;
  const runs = async (host: HostReader, name: string) => {
    const mark = markIn(await readText(host, `${STATIC_PODS}/${name}.yaml`));
    const listing = { path: SYSTEM_PODS, query: { fieldSelector: `metadata.name=${name}-${hostname}` } };
    const isBack = ({ metadata }: Pod): boolean => metadata.annotations?.[MARK_ANNOTATION] === mark;
    return listCondition(`${name} on ${hostname} has restarted`, apiAccess(master), listing, pods =>
      (pods as readonly Pod[]).some(isBack) ? undefined : 'its pod has not been restarted yet',
    );
  };
  const wait = step({
    id: 'undo-restarted',
    title: 'Wait for the control plane',
    probe: async host =>
      unmet(host, [
        apiserverHealthyOn(master),
        ...(await Promise.all(CONTROL_PLANE.map(name => runs(host, name)))),
      ]),
    plan: conditions => awaitAll(conditions),
  });
  return onNode(master, [wait], { here });
}
