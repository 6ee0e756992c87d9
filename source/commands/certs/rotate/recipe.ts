import { setTimeout as delay } from 'node:timers/promises';
import { admission } from '../../../cluster/causes/admission';
import { oneHostEach } from '../../../cluster/network/duplicate-nodes';
import {
  authoritiesOn,
  commonPhase,
  rotationPhase,
  type Phase,
  trustMark,
} from '../../../cluster/certificates/authorities';
import { REPLACE_DAMAGED } from '../../../cluster/certificates/certificates';
import { staticPods } from '../../../cluster/record/manifest-edits';
import { recordedSettings, readRecord, storesFiles } from '../../../cluster/record/record';
import { fatal } from '../../../engine/check';
import type { FailureReport } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import { sequence, stageSequence } from '../../../engine/schedule';
import type { Stage, Step } from '../../../engine/step';
import { stamp } from '../../../engine/format';
import { readText } from '../../../hosts/ask';
import {
  ADMIN_CONF,
  ADMIN_KUBECONFIG,
  CLUSTER_CA,
  CLUSTER_SIGNER,
  ETCD_CA,
  KEEPALIVED_MANIFEST,
  SUPER_ADMIN_CONF,
} from '../../../hosts/paths';
import type { Master } from '../../../inputs/master';
import type { Arguments, Recipe, Work } from '../../../installer';
import { ADMINS, clientGroup } from '../../../kubernetes/kubeadm/kubeconfig';
import { MARK_ANNOTATION, markingScript, withMark } from '../../../kubernetes/masters/renewal-mark';
import { etcdLinks } from '../../../preflight/etcd';
import { otherRun } from '../../../preflight/other-run';
import { root } from '../../../preflight/root';
import { endLease, takeLease } from '../../../steps/shared/lease';
import { masterCopies } from '../../../steps/stored-files/master-files';
import { summarize } from '../../../steps/verify/summary';
import { keepalivedRestarts } from '../../../preflight/keepalived';
import { authorities, clock } from '../check';
import { renewControlPlane, renewEnd } from '../../../steps/renewal/control-plane';
import { restartEtcd } from '../../../steps/renewal/etcd-pod';
import { renewFiles, renewStored } from '../../../steps/renewal/others';
import { renewOwn, ROTATING } from '../../../steps/renewal/own';
import { NO_RECORD, renewalOn } from '../renew';
import { clients, namespacesBehind, restartText, servingCertificates } from './clients';
import { reachedNodes } from './nodes';
import { type Rotation, aheadOf } from './rotation';
import { hasNextStarted, rotateAuthorities, rotateEnd } from './steps/authorities';
import { rotateKeepalived } from './steps/keepalived';
import { rotateKubelets } from './steps/kubelets';
import { rotateObjects } from './steps/publish';

/** Replaces the CAs, using the cluster's recorded settings. Reads no variables file. */
export const rotateRecipe: Recipe = {
  command: 'certs rotate-ca',
  settings: recordedSettings,
  checks: settings => [
    root,
    otherRun,
    staticPods(fatal),
    etcdLinks,
    authorities(REPLACE_DAMAGED),
    clock(settings),
    clients,
    servingCertificates,
    admission(fatal),
    oneHostEach,
    keepalivedRestarts(fatal, { files: [KEEPALIVED_MANIFEST] }),
  ],
  work: (_, host, args) => rotationWork(host, args),
};

const TRIES = 60;
const PAUSE_MS = 2000;

const NEXT = { trust: 'sign', sign: 'end', end: 'trust' } as const satisfies Record<Phase, Phase>;

/** Plans the next of the three runs, or the rest of the last one. */
export async function rotationWork(host: HostReader, args: Arguments): Promise<Work> {
  const record = await readRecord(host);
  if (record === undefined) return refusal(NO_RECORD);
  if (commonPhase(await authoritiesOn(host)) === undefined) return refusal(FOREIGN);
  const { renewal, started: renewing } = await renewalOn(host, record, args);
  const started = renewing || (await host.stat(ROTATING)) !== undefined;
  let nodes = await reachedNodes(host, record);
  // An interrupted run may still be restarting etcd or a kubelet.
  for (let tries = 1; started && 'code' in nodes && tries < TRIES; tries += 1) {
    await delay(PAUSE_MS);
    nodes = await reachedNodes(host, record);
  }
  if ('code' in nodes) return refusal(nodes);
  const to = (phase: Phase): Rotation => ({
    ...renewal,
    phase,
    nodes,
    choice: {
      ...renewal.choice,
      rotation: { signer: phase === 'end' ? CLUSTER_CA.certPath : CLUSTER_SIGNER },
    },
  });
  const last = await rotationPhase(host, nodes, renewal.masters);
  if (last !== undefined && !(await hasNextStarted(host))) {
    const stages = rotationStages(to(last));
    if (started || (await isPending(host, stages))) return workOf(host, to(last), stages);
  }
  // A new mark: masters that already have the mark of an unfinished renewal would not restart.
  const next = { ...to(NEXT[last ?? 'end']), mark: stamp(new Date()) };
  return workOf(host, next, rotationStages(next));
}

/** Whether something is left to do in a run that was interrupted, or for a node that has joined since. */
async function isPending(host: HostReader, stages: readonly Stage[]): Promise<boolean> {
  for (const one of stages.flatMap(({ steps }) => steps)) {
    if (!LEASE.includes(one.id) && one.plan(await one.probe(host)).length > 0) return true;
  }
  return false;
}

function workOf(host: HostReader, rotation: Rotation, stages: readonly Stage[]): Work {
  const { settings, here, phase } = rotation;
  return {
    stages,
    notes: BEFORE[phase],
    summarize: async () => {
      const [summary, behind] = await Promise.all([
        summarize(host, settings, here),
        phase === 'trust' ? namespacesBehind(host, here) : [],
      ]);
      const restart = behind?.length === 0 ? [] : [`Some pods know only the old CA. ${restartText(behind)}`];
      const [first = here] = rotation.masters;
      const root = first.hostname === here.hostname ? [] : [rootKubeconfig(first)];
      const hasSuperAdmin = clientGroup(await readText(host, ADMIN_CONF)) === ADMINS;
      const elsewhere = hasSuperAdmin && phase !== 'trust' && settings.others.length > 0 ? [SUPER_ADMIN] : [];
      return { ...summary, notes: [...AFTER[phase], ...root, ...elsewhere, ...restart] };
    },
  };
}

/** The installation wrote root's kubeconfig, and the cluster does not store it. */
function rootKubeconfig({ hostname }: Master): string {
  return `Root's kubeconfig on ${hostname} was not changed. Run there: \`cp --backup=numbered ${ADMIN_CONF} ${ADMIN_KUBECONFIG}\`. Other clusters that you had added stay in the backup.`;
}

/** The cluster does not store it either. kubeadm also replaces the CA in it (cmd/kubeadm/app/phases/certs/renewal, readwriter.go). */
const SUPER_ADMIN = `If another master has ${SUPER_ADMIN_CONF}, that file was not changed, and works only with the old CA. After run 3, that master's next automatic renewal replaces it. To do it now, run there: \`kubeadm certs renew super-admin.conf\``;

const RERUN_HINT = 'kube-el7-install certs rotate-ca';

const BEFORE: Readonly<Record<Phase, readonly string[]>> = {
  trust: [
    'Run 1 of 3: new CAs are trusted beside the old ones, which still sign.',
    "It replaces the CAs of the cluster, of etcd and of the front proxy. Tiller's CAs and those that you created yourself are not changed.",
    'Somebody who has the key of an old CA and reaches the API or etcd can read the new keys. Keep them out until run 3 is complete.',
  ],
  sign: ['Run 2 of 3: the new CAs sign all certificates again. The old ones are still trusted.'],
  end: [
    'Run 3 of 3: the old CAs are removed.',
    'Afterwards, the API refuses kubeconfigs and client certificates that the old CA has signed, and clients that trust only the old CA refuse the API.',
  ],
};

const AFTER: Readonly<Record<Phase, readonly string[]>> = {
  trust: [
    `The old and the new CAs are trusted. To continue, run "${RERUN_HINT}" again (run 2 of 3).`,
    'Before that, give clients outside the cluster the new certificate-authority-data of /etc/kubernetes/admin.conf.',
  ],
  sign: [
    `The new CAs are in use. To remove the old ones, run "${RERUN_HINT}" again (run 3 of 3).`,
    'Before that, replace kubeconfigs and client certificates that the old CA has signed, such as copies of /etc/kubernetes/admin.conf.',
  ],
  end: [
    'The old CAs are removed. For new workers, print the join command again: `kube-el7-install join-command`.',
    'You cannot roll back to earlier snapshots. Save a new one: `kube-el7-install snapshot save`. If you keep copies of /etc/kubernetes and /var/lib/kube-el7-install, copy them again.',
  ],
};

/** The lease says nothing about the last run: the next one may have taken it. */
const LEASE = ['lease', 'lease-end'];

function refusal(refused: FailureReport): Work {
  return { stages: [], refused, notes: [refused.message] };
}

const FOREIGN: FailureReport = {
  code: 'ca-foreign',
  message: `A file of a CA on this host, such as ${CLUSTER_CA.certPath}, has no certificate, or several that this installer has not put there.`,
  hint: 'Nothing was changed. Leave one certificate in each: the CA that signs. Or replace these CAs by hand: see "Manual Rotation of CA Certificates" in the Kubernetes documentation.',
};

/**
 * One of the three phases in Kubernetes' page on the manual rotation of CA certificates. Each renews the certificates:
 * this host first, then one master at a time. Programs that read CAs only at startup are restarted if the trusted CAs change.
 */
export function rotationStages(rotation: Rotation): readonly Stage[] {
  const { here, settings, phase } = rotation;
  const { others } = settings;
  const stages = stageSequence(
    {
      id: 'here',
      title: `Change the CAs on ${here.hostname}`,
      steps: sequence(
        takeLease(rotation, 'certs rotate-ca'),
        rotateAuthorities(rotation),
        renewOwn(rotation),
        renewControlPlane(rotation),
      ),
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
      steps:
        settings.vip?.carrier === 'keepalived'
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
      steps: sequence(endLease(rotation), renewEnd(rotation), phase === 'end' ? rotateEnd(rotation) : []),
    },
  );
  return stages.map(stage => ({ ...stage, steps: stage.steps.map(one => planned(one, rotation)) }));
}

/** Plans the steps that depend on the CAs as if the CAs were already changed. */
function planned(one: Step, { phase }: Rotation): Step {
  return one.id === 'rotate-authorities'
    ? one
    : { ...one, probe: async host => one.probe(await aheadOf(host, phase)) };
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
