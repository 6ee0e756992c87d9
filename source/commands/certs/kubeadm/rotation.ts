// `certs rotate-ca` on a cluster that kubeadm made. ssh carries what our clusters carry in Secrets and Jobs.
import { apiAccess } from '../../../cluster/access';
import { AUTHORITIES, trustMark, TRUST_ANNOTATION } from '../../../cluster/certificates/authorities';
import type { ClusterRecord } from '../../../cluster/record/record';
import { discard, madeOn, run, write } from '../../../engine/change';
import type { FailureReport } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import { sequence, stageSequence } from '../../../engine/schedule';
import { Secret } from '../../../engine/secret';
import { step, type Stage, type Step } from '../../../engine/step';
import { readText } from '../../../hosts/ask';
import { CLUSTER_SIGNER, ETCD_CA, KUBECTL_CACHE, KUBELET_CLIENT, PKI } from '../../../hosts/paths';
import type { Master } from '../../../inputs/master';
import { runKubectl, type Node } from '../../../kubernetes/api/api';
import { askNode, hostOfNode } from '../../../kubernetes/masters/node';
import { templateText } from '../../../kubernetes/templates';
import { POD_TIMEOUT_MS, renewControlPlane, renewEnd } from '../../../steps/renewal/control-plane';
import { beginRenewal, renewOwn } from '../../../steps/renewal/own';
import { issuerOn, kubeletPair, readNode, type Reach } from '../../../steps/renewal/workers';
import { afterAuthorities, type Rotation } from '../rotate/rotation';
import { rotateAuthorities, rotateEnd } from '../rotate/steps/authorities';
import { rotateObjects } from '../rotate/steps/publish';
import { keepFiles, onMaster, restartStackedEtcd } from './steps';

/** Why the CAs cannot be given to all nodes from here. */
export async function whyNotInPlace(
  host: HostReader,
  { here, kubeadm }: ClusterRecord,
  nodes: readonly Node[],
  reach: Reach | undefined,
): Promise<FailureReport | undefined> {
  const refusal = (message: string, hint: string): FailureReport => ({
    code: 'rotation-waits',
    message,
    hint: `Nothing was changed. ${hint}`,
  });
  if (kubeadm?.pki !== PKI)
    return refusal(
      `The CAs are replaced only in ${PKI}, and this cluster has them elsewhere.`,
      'See "Manual Rotation of CA Certificates" in the Kubernetes documentation.',
    );
  for (const node of nodes.map(hostOfNode).filter(({ hostname }) => hostname !== here.hostname)) {
    if (reach === undefined)
      return refusal("On kubeadm's own cluster, the other nodes get the CAs over ssh.", 'Add --ssh.');
    const found = await readNode(host, reach(node), node, () => Promise.resolve(undefined));
    if (found !== undefined) return refusal(found.why.message, found.why.hint ?? '');
  }
  return undefined;
}

/** The same order as on our clusters. */
export function stagesInPlace(rotation: Rotation): readonly Stage[] {
  const { here, masters, phase, nodes } = rotation;
  const at = (master: Master): Rotation => ({ ...rotation, here: master });
  const renewed = (one: Rotation) =>
    onMaster(here, one.here, sequence(renewOwn(one), renewControlPlane(one)));
  const hereLast = [...masters.slice(1), here];
  const etcdMark = async (host: HostReader) => trustMark((await host.read(ETCD_CA.certPath)) ?? '');
  const stages = stageSequence(
    ...masters.map(master => ({
      id: `rotate-${master.hostname}`,
      title: `Change the CAs on ${master.hostname}`,
      steps: sequence(
        master === here ? rotateAuthorities(rotation) : copyAuthorities(rotation, master),
        renewed(at(master)),
      ),
    })),
    {
      id: 'etcd',
      title: 'Restart etcd',
      steps:
        phase === 'sign'
          ? []
          : sequence(
              ...hereLast.map(one => onMaster(here, one, [restartStackedEtcd(one, masters, etcdMark)])),
            ),
    },
    { id: 'cluster', title: 'Publish the CAs', steps: [rotateObjects(rotation)] },
    {
      id: 'nodes',
      title: 'Restart the kubelets',
      steps: sequence(...nodes.map(node => trustOn(rotation, hostOfNode(node)))),
    },
    {
      id: 'end',
      title: 'End',
      steps: sequence(
        ...hereLast.map(one => onMaster(here, one, [renewEnd(at(one))])),
        phase === 'end' ? rotateEnd(rotation) : [],
      ),
    },
  );
  return afterAuthorities(stages, rotation);
}

/** Before a run's stages: it is no part of what shows whether a run is finished. */
export function keepStage(rotation: Rotation): Stage {
  const { here, masters } = rotation;
  const steps = masters.flatMap(one => onMaster(here, one, [keepFiles(rotation)]));
  return { id: 'keep', title: 'Keep the certificates', steps };
}

/** Gives another master the CAs of this one. The signer and the keys come first, as in `rotateAuthorities`. */
function copyAuthorities(rotation: Rotation, other: Master): Step {
  const signer = rotation.phase === 'end' ? [] : [CLUSTER_SIGNER];
  const paths = [...signer, ...AUTHORITIES.flatMap(({ keyPath, certPath }) => [keyPath, certPath])];
  return step({
    id: `rotate-copy-${other.hostname}`,
    title: `Copy the CAs to ${other.hostname}`,
    probe: async host => {
      const there = rotation.reach?.(other) ?? host;
      const files = paths.map(async path => {
        const [own, theirs, stat] = await Promise.all([
          readText(host, path),
          readText(there, path),
          host.stat(path),
        ]);
        return own === theirs
          ? []
          : [write(path, path.endsWith('.key') ? new Secret(own) : own, stat?.mode ?? 0o600)];
      });
      return (await Promise.all(files)).flat();
    },
    plan: files => (files.length === 0 ? [] : madeOn(other.hostname, [...beginRenewal(rotation), ...files])),
  });
}

const PAIR = KUBELET_CLIENT.replace(/[^/]*$/, '.kube-el7-install-client.pem');

/** Gives a kubelet the CAs and, once the new CA signs, a new certificate. */
function trustOn({ here, phase, mark, choice, reach }: Rotation, node: Master): Step {
  const { hostname } = node;
  const isHere = hostname === here.hostname;
  return step({
    id: `rotate-kubelet-${hostname}`,
    title: `Restart the kubelet on ${hostname} with the CAs`,
    probe: async host => {
      // The run then has that host for the changes.
      if (!isHere) reach?.(node);
      const [found, issuer] = await Promise.all([askNode(host, apiAccess(here), hostname), issuerOn(host)]);
      return { issuer, trusts: found?.metadata.annotations?.[TRUST_ANNOTATION] };
    },
    plan: ({ issuer, trusts }) => {
      const ca = trustMark(issuer.cert);
      if (trusts === ca) return [];
      const env = {
        ...{ NODE: hostname, NAME: `kubelet-client-renewed-${mark}.pem`, SECRET: PAIR, CACHE: KUBECTL_CACHE },
        ...{ CA: Buffer.from(issuer.cert).toString('base64'), LEFT: phase === 'end' ? CLUSTER_SIGNER : '' },
      };
      const script = { file: 'sh', args: ['-c', templateText('trust-ca.sh')], env };
      const changes = [
        write(PAIR, phase === 'sign' ? kubeletPair(hostname, choice.minutes, issuer) : '', 0o600),
        run('Give the kubelet the CAs, and restart it', script, POD_TIMEOUT_MS),
        discard(PAIR),
      ];
      return [
        isHere ? changes : madeOn(hostname, changes),
        runKubectl(
          `Record which CAs ${hostname} trusts`,
          ['annotate', 'node', hostname, '--overwrite', `${TRUST_ANNOTATION}=${ca}`],
          { undo: [] },
        ),
      ];
    },
  });
}
