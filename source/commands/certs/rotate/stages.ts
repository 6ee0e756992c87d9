import { trustMark } from '../../../cluster/certificates/authorities';
import { storesFiles } from '../../../cluster/record/record';
import { sequence, stageSequence } from '../../../engine/schedule';
import type { Stage, Step } from '../../../engine/step';
import { ETCD_CA } from '../../../hosts/paths';
import type { Master } from '../../../inputs/master';
import { MARK_ANNOTATION, markingScript, withMark } from '../../../kubernetes/masters/renewal-mark';
import { renewControlPlane, renewEnd } from '../../../steps/renewal/control-plane';
import { restartEtcd } from '../../../steps/renewal/etcd-pod';
import { renewFiles, renewStored } from '../../../steps/renewal/others';
import { renewOwn } from '../../../steps/renewal/own';
import { masterCopies } from '../../../steps/stored-files/master-files';
import { stagesInPlace } from '../kubeadm/rotation';
import { afterAuthorities, type Rotation } from './rotation';
import { rotateAuthorities, rotateEnd } from './steps/authorities';
import { rotateKeepalived } from './steps/keepalived';
import { rotateKubelets } from './steps/kubelets';
import { rotateObjects } from './steps/publish';
import { usesKeepalived } from '../../../inputs/vip-mode';

/**
 * One of the three phases in Kubernetes' page on the manual rotation of CA certificates. Each renews the certificates:
 * this host first, then one master at a time. Programs that read CAs only at startup are restarted if the trusted CAs change.
 */
export function rotationStages(rotation: Rotation): readonly Stage[] {
  if (rotation.kubeadm) return stagesInPlace(rotation);
  const { here, settings, phase } = rotation;
  const { others } = settings;
  const stages = stageSequence(
    {
      id: 'here',
      title: `Change the CAs on ${here.hostname}`,
      steps: sequence(rotateAuthorities(rotation), renewOwn(rotation), renewControlPlane(rotation)),
    },
    {
      id: 'others',
      title: 'Change the CAs on the other masters',
      steps: sequence(
        storesFiles(rotation) ? renewStored(rotation, here) : [],
        ...others.map(master => sequence(renewFiles(rotation, master), renewStored(rotation, master))),
      ),
    },
    {
      id: 'keepalived',
      title: 'Restart keepalived',
      steps: usesKeepalived(settings.vip)
        ? sequence(
            ...[...others, here].map(one => rotateKeepalived(rotation, one)),
            others.length === 0 ? [] : masterCopies(settings, here),
          )
        : [],
    },
    {
      id: 'etcd',
      title: 'Restart etcd',
      steps: phase === 'sign' ? [] : sequence(...[...others, here].map(one => etcdWithCas(rotation, one))),
    },
    { id: 'cluster', title: 'Publish the CAs', steps: [rotateObjects(rotation)] },
    {
      id: 'nodes',
      title: 'Restart the kubelets',
      steps: sequence(rotateKubelets(rotation, 'own'), rotateKubelets(rotation, 'others')),
    },
    {
      id: 'end',
      title: 'End',
      // The last step of all: without its records, the next run begins another replacement.
      steps: sequence(renewEnd(rotation), phase === 'end' ? rotateEnd(rotation) : []),
    },
  );
  return afterAuthorities(stages, rotation);
}

/** etcd reads its CAs only when it starts (3.3 to 3.5, pkg/transport/listener.go, ServerConfig). */
function etcdWithCas(rotation: Rotation, master: Master): Step {
  return restartEtcd(rotation, master, {
    id: 'rotate-etcd',
    what: rotation.phase === 'end' ? 'the new CA alone' : 'both CAs',
    changeOn: async host => {
      const mark = trustMark((await host.read(ETCD_CA.certPath)) ?? '');
      return {
        changed: manifest => withMark(manifest, mark),
        sed: markingScript(mark),
        has: ({ metadata }) => metadata.annotations?.[MARK_ANNOTATION] === mark,
      };
    },
  });
}
