import { basename, dirname } from 'node:path';
import { memberMounts } from '../cluster/etcd/data';
import { aboutCopies, manifestCopies } from '../cluster/record/manifest-edits';
import { readRole, type Role, otherFix, otherText } from '../cluster/record/role';
import { manifestNames } from '../cluster/record/static-pods';
import { check, fatal, type Check, type Purpose, type Findings, orOk } from '../engine/check';
import type { HostReader } from '../engine/host';
import {
  CNI_NETWORKS,
  CONTROL_PLANE_MANIFESTS,
  ETCD_CLUSTER_MANIFEST,
  ETCD_DATA,
  ETCD_INIT_MANIFEST,
  KEEPALIVED_MANIFEST,
  KUBELET_CLIENT,
  KUBELET_CONF,
  PKI,
  STATIC_PODS,
} from '../hosts/paths';
import type { Settings } from '../inputs/settings';
import { isCniConfiguration } from '../kubernetes/addons/pod-networks';
import { runtimeOf } from '../runtime';
import { readInstalled } from '../steps/node/packages';
import { unusableCas } from '../steps/certificates/kubeadm-files';
import { bridgeFault, FLANNEL_NETWORK, isOfOtherNetwork, networkOfBefore } from './leftovers-network';
import { inlineShell } from '../engine/shell';

/** The manifests of an installation's etcd, and of the VIP with several masters. */
const OURS = [...CONTROL_PLANE_MANIFESTS, ETCD_INIT_MANIFEST, ETCD_CLUSTER_MANIFEST, KEEPALIVED_MANIFEST].map(
  path => basename(path),
);

/** Remains of another installation that a new cluster would conflict with or destroy. */
export function leftovers(settings: Settings, purpose: Purpose): Check {
  return check('leftovers', 'Earlier installations', async host => {
    const role = await readRole(host);
    // On another tool's node, the settings that `prepare` changes, such as docker's configuration, belong to that tool.
    if (role.maker === 'other') return fatal(otherFound(role), otherFix(role));
    return orOk(
      [
        await otherVersion(host, settings),
        purpose === 'install' ? await otherMaster(host, role) : [],
        await otherNetwork(host, role),
        role.kind === 'master' ? [] : await mountedMember(host),
        // Running programs are not remains.
        isFresh(role) ? await networkOfBefore(host, settings) : await bridgeFault(host),
      ],
      role.maker === 'ours' ? 'an installation by this installer, which will be continued' : 'none',
    );
  });
}

function isFresh({ kind }: Role): boolean {
  return kind === 'nothing' || kind === 'prepared';
}

/** The same text as in reset. */
function otherFound(role: Role): string {
  return `this host is ${otherText(role)}${role.beyond === undefined ? '' : `; ${role.beyond}`}`;
}

async function otherMaster(host: HostReader, role: Role): Promise<Findings> {
  const reset = 'Remove it (kube-el7-install reset), or use another host.';
  const ours = role.maker === 'ours';
  // A site may add static pods of its own to a master that is in use.
  const inUse = ours && role.kind === 'master';
  const foreign = inUse ? [] : (await manifestNames(host)).filter(name => !ours || !OURS.includes(name));
  const copies = inUse ? await manifestCopies(host) : [];
  const { what, fix } = aboutCopies(copies);
  const [kubelet] = ours || role.kind !== 'worker' ? [] : role.evidence;
  // The installation would replace unusable CAs that the site provided or that were left over, even if their key exists nowhere else.
  const reasons = role.kind === 'incomplete' && !ours ? await unusableCas(host) : [];
  // Data in other directories does not conflict, nor do copies next to the data of the cluster that runs here.
  const strays = role.data === undefined ? role.strays : [];
  return [
    foreign.length === 0
      ? []
      : fatal(`${STATIC_PODS} has pods of another installation: ${foreign.join(', ')}`, reset),
    copies.length === 0 ? [] : fatal(what, fix),
    kubelet === undefined ? [] : fatal(`this host is already a node of another cluster (${kubelet})`, reset),
    // After `rm -r /etc/kubernetes`, the kubelet prefers its old certificate to the one that kubeadm init creates (kubeadm#2500).
    isFresh(role) && (await host.stat(KUBELET_CLIENT)) !== undefined
      ? fatal(
          `the kubelet has a certificate of an earlier cluster (${KUBELET_CLIENT}), which the new one refuses`,
          `Remove it: \`rm -r ${dirname(KUBELET_CLIENT)}\``,
        )
      : [],
    reasons.map(reason =>
      fatal(
        `there is a CA for the new cluster, but ${reason}`,
        `Provide each CA with its key, without a passphrase; or move ${PKI} away, and new ones are created.`,
      ),
    ),
    strays
      .filter(({ directory }) => `${directory}/`.startsWith(`${ETCD_DATA}/`))
      .map(({ directory, unit }) =>
        fatal(
          `${directory} holds the data of ${unit === undefined ? 'an etcd that this installer did not start' : `etcd (${unit} of systemd)`}`,
          `If it is not needed: ${inlineShell`rm -r ${directory}/member`}. Otherwise move it away, or use another host.`,
        ),
      ),
  ];
}

/** The packages of a node are not changed under a running cluster: that is an upgrade, which has its own procedure. */
async function otherVersion(host: HostReader, settings: Settings): Promise<Findings> {
  if ((await host.stat(KUBELET_CONF)) === undefined) return [];
  const version = (await readInstalled(host, runtimeOf(settings))).versions.get('kubelet');
  if (version === undefined || version === settings.kubeVersion) return [];
  return fatal(
    `this host is a node with kubelet ${version}, and KUBE_VERSION is ${settings.kubeVersion}; an installation does not upgrade it`,
    `Set KUBE_VERSION=${version}, or, if ${settings.kubeVersion} is newer, run \`kube-el7-install upgrade ${settings.kubeVersion}\` on a master first.`,
  );
}

async function mountedMember(host: HostReader): Promise<Findings> {
  const [mount] = [...(await memberMounts(host)), ...(await memberMounts(host, ETCD_DATA, '/etc/fstab'))];
  if (mount === undefined) return [];
  return fatal(
    `${mount} is a mount point, but etcd's data must be on one file system, where it can be renamed`,
    `Unmount it and remove it from /etc/fstab. To give etcd a disk of its own, mount that at ${ETCD_DATA}.`,
  );
}

/** The kubelet uses the first configuration by name. On a node that is in use, that is the site's choice. */
async function otherNetwork(host: HostReader, role: Role): Promise<Findings> {
  if (role.kind === 'master' || role.kind === 'worker') return [];
  const before = ((await host.list(CNI_NETWORKS)) ?? [])
    .filter(name => isCniConfiguration(name) && name < FLANNEL_NETWORK)
    // networkOfBefore reports these, with the rest of their network.
    .filter(name => !(isFresh(role) && isOfOtherNetwork(name)));
  if (before.length === 0) return [];
  return fatal(
    `${CNI_NETWORKS} has ${before.join(', ')}, which the kubelet would use instead of flannel's network`,
    `Move it elsewhere: ${inlineShell`mv ${before.map(name => `${CNI_NETWORKS}/${name}`)} /root/`}`,
  );
}
