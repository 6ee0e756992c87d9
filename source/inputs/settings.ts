import type { ShownValue } from '../engine/event';
import type { Secret } from '../engine/secret';
import type { Node } from '../hosts/node';
import type { SiteVariables, ImageName } from './variables';
import type { VersionFacts } from '../versions/facts';
import type { Way } from '../versions/way';
import type { ExtraArg } from './extra-args';
import type { ExtraComponent } from './owned-flags';
import type { Master } from './master';
import type { Vip } from './vip-mode';

/** The container runtimes that source/runtime implements. */
export type RuntimeName = 'docker' | 'containerd';

/** Whether packages come only from the hosts' repositories, or from public sources where those lack them. */
export type PackageSources = 'site' | 'public';

export interface Registry {
  /** host[:port][/path], the prefix of image names. */
  readonly address: string;
  /** True only if the site has set it: images are transferred unencrypted and unverified. */
  readonly plainHttp: boolean;
  /** A PEM file on the host with the registry's CA, if it is not one of the system's. */
  readonly caFile?: string;
  readonly login?: { readonly username: string; readonly password: Secret };
  /** The file that the login's password came from, unless that was a pipe. */
  readonly passwordFile?: string;
  /** The login for copies to the registry. Only they read its file, so that no node gets it. */
  readonly pusher?: { readonly username: string; readonly passwordFile: string };
}

/** The platform of the hosts, and how it was recognized: "sys_vendor is "VMware, Inc."" or "flag --platform". */
export interface Platform {
  readonly name: 'aws' | 'vmware' | 'other';
  readonly from: string;
}

/** How the installer connects to the other masters to prepare and join them itself. */
export interface SshAccess {
  /** If absent: the one in ssh's configuration, or root. */
  readonly user?: string;
  /** The file of a private key on this host; ssh's default if absent. */
  readonly keyFile?: string;
  /** The text of that file, if ssh cannot read its encoding or its line ends. */
  readonly key?: Secret;
  /** The user's password, if sudo needs it. */
  readonly password?: Secret;
}

/** How a node's docker reaches a registry, by its host[:port]. */
export interface KnownRegistry {
  readonly name: string;
  /** Over TLS without verification, or else over plain HTTP. */
  readonly isInsecure: boolean;
  readonly caFiles: readonly string[];
  /** The files of a client certificate and its key. */
  readonly client?: readonly [string, string];
  readonly login?: Registry['login'];
}

/** What a node of kubeadm's cluster has with docker, and keeps with containerd. */
export interface Inherited {
  readonly cgroupDriver: string;
  /** The directories of the pod network's plugins, and of its settings. */
  readonly cni: { readonly bin: string; readonly conf: string };
  /** A new directory for images on docker's disk, if the owner has given docker another disk. */
  readonly root: string | undefined;
  readonly registries: readonly KnownRegistry[];
  /** The mirrors of docker.io, as URLs. */
  readonly mirrors: readonly string[];
}

/** The timeouts of the control plane's programs. If they are not set, the files do not contain them either. */
export interface Timings {
  readonly etcd: EtcdTimings;
  /** How long the others wait before they replace a controller manager or scheduler that does not renew its lease. */
  readonly leaseSeconds: number;
  /** How long kubeadm waits for a control plane to start. From 1.19 on, its pods' startup probes wait as long. */
  readonly controlPlaneSeconds: number;
}

/** Must be the same on every member; otherwise, they would trigger elections. */
export interface EtcdTimings {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

/** A path of the host in a static pod. */
export interface ExtraVolume {
  readonly hostPath: string;
  readonly mountPath: string;
  readonly readOnly: boolean;
}

/** A list is absent if neither the variables nor the cluster's record have it, and empty after `none`. */
export interface ComponentExtras {
  readonly args?: readonly ExtraArg[];
  readonly volumes?: readonly ExtraVolume[];
}

/** What the operator adds to the cluster's programs, and to the names in the apiserver's certificate. */
export interface Extras extends Readonly<Record<ExtraComponent, ComponentExtras>> {
  readonly certSans?: readonly string[];
}

/** An image of the operator's pod network. */
export interface NetworkImage {
  /** The name by which hosts pull it. */
  readonly image: string;
  /** Its name in the operator's manifest. */
  readonly origin: string;
}

/** A pod network that the operator provides. */
export interface OwnNetwork {
  /** Absent with POD_NETWORK=none. It has no text if it is only known from the cluster's record. A manifest may contain keys. */
  readonly manifest?: { readonly path: string; readonly digest: string; readonly text?: Secret };
  readonly images: readonly NetworkImage[];
  /** It was found in kubeadm's cluster, where its DaemonSet has these images. */
  readonly isDeployed?: true;
}

/** A file of a master; or, without content, a directory. */
export interface SavedFile {
  readonly path: string;
  readonly mode: number;
  readonly content?: Buffer;
}

/** What a new host of kubeadm's cluster gets from this master, because no settings say it. */
export interface MasterSetup {
  readonly runtime: RuntimeName;
  /** The runtime's packages, as yum takes them. */
  readonly packages: readonly string[];
  /** The settings and logins of the runtime and the kubelet. */
  readonly files: readonly SavedFile[];
  /** The files that those name. */
  readonly named: readonly SavedFile[];
  /** The paths that they name and that cannot be copied: a host's own keys and disks. */
  readonly needs: readonly string[];
  /** Programs that may be in no package, and the units that start them. */
  readonly programs: readonly string[];
  readonly units: readonly string[];
  readonly criSocket: string;
  /** Undefined if the runtime does not answer. */
  readonly cgroupDriver: string | undefined;
  /** For the nodeRegistration of `kubeadm join`. */
  readonly kubeletArgs: Readonly<Record<string, string>>;
}

/** The yum repositories of a master: their options by their IDs, and the keys and CAs that those name. */
export interface MasterRepositories {
  /** That of the master's system: they are of no use to another. */
  readonly generation: number;
  readonly sections: ReadonlyMap<string, ReadonlyMap<string, string>>;
  readonly keys: readonly Required<SavedFile>[];
}

/** The settings that prepare one host, and what its system means for workloads. */
export interface HostSettings {
  readonly settings: Settings;
  readonly notes: readonly string[];
}

/** The validated settings: no later code validates them again. */
export interface Settings {
  /** "1.20.2", no leading v. */
  readonly kubeVersion: string;
  readonly facts: VersionFacts;
  /** The container runtime of this host, and of those that are prepared from here and are not in `byHost`. */
  readonly runtime: RuntimeName;
  /** By their names, the hosts whose system needs other settings (steps/node/host-settings.ts). */
  readonly byHost?: ReadonlyMap<string, HostSettings>;
  /** The host is a node that only gets another runtime: its other packages stay as they are. */
  readonly onlyRuntime?: true;
  /** The runtime is configured with these, and not with `registry` and the installer's defaults. */
  readonly inherited?: Inherited;
  readonly registry: Registry;
  /** All images, with repository and tag. */
  readonly images: Readonly<Record<ImageName, string>>;
  /** kubeadm's imageRepository: the common prefix of the four kube-* images. */
  readonly imageRepository: string;
  /** Absent means 'site'. */
  readonly packageSources?: PackageSources;
  /** The URL of a yum repository (baseurl); absent if the hosts already have one. */
  readonly yumRepository?: string;
  /** The URL of the signing key for yumRepository; without it, signatures are not checked. */
  readonly yumGpgKey?: string;
  /** Whether the site accepts packages that neither a signature nor TLS verifies; if absent, each host's earlier setting applies. */
  readonly yumUnsigned?: boolean;
  readonly clusterDomain: string;
  readonly clusterDns: string;
  /** Absent if the cluster has the default network. `podNetworkOf` in kubernetes/addons says what follows from it. */
  readonly ownNetwork?: OwnNetwork;
  /** CIDR. */
  readonly podSubnet: string;
  /** CIDR. */
  readonly serviceSubnet: string;
  /** In the kubelet's format: "cpu=200m,memory=500Mi". Empty if nothing is reserved. */
  readonly systemReserved: string;
  readonly helmRepository: string;
  readonly tiller: boolean;
  readonly timings: Timings;
  /** etcd's quota, if an operator has set one in the manifest. A member with a smaller one would raise NOSPACE for all. */
  readonly etcdQuotaBytes?: number | undefined;
  /** The other flags that an operator has set in etcd's manifest, by their names without dashes (kubernetes/etcd/added-flags.ts). */
  readonly etcdFlags?: Readonly<Record<string, string>> | undefined;
  /** The validity of server and client certificates; CAs have their own. */
  readonly certificateMinutes: number;
  /** Whether the masters renew their certificates without an operator. */
  readonly renewsCertificates: boolean;
  /** Whether the cluster follows the CIS benchmark, with an audit log and encrypted Secrets. */
  readonly hardened: boolean;
  readonly extras: Extras;
  /** The CIDR of the network of the hosts' addresses; if absent, each host's address is determined from its name and its routes. */
  readonly nodeSubnet?: string;
  /** The record that these settings were read from, if hosts are prepared with them. Those get a copy. */
  readonly site?: SiteVariables;
  /** Only for the new hosts of kubeadm's cluster. */
  readonly setup?: MasterSetup;
  /** Only for a blank host that becomes a lost master, if that one had other packages than the runtime's usual one. */
  readonly lostRuntime?: Pick<MasterSetup, 'runtime' | 'packages'>;
  /** On kubeadm's cluster, for hosts whose own repositories lack a package. */
  readonly masterRepositories?: MasterRepositories;
  /** Absent if this installer manages the cluster. `kindOf` in cluster/cluster.ts says what follows from it. */
  readonly managedBy?: 'kubeadm';
  /** The host that the installer runs on, if --vip or --masters was given. */
  readonly own?: Master;
  /** The other masters, in the order of --masters; empty for a single master. */
  readonly others: readonly Master[];
  readonly vip?: Vip;
  readonly platform: Platform;
  /** Present with --ssh. */
  readonly ssh?: SshAccess;
  /** The cluster's workers, for commands that change them over ssh. */
  readonly workers?: readonly Node[];
  /** The kubelet's flags for the labels and taints of a host that joins. */
  readonly registration?: Readonly<Record<string, string>>;
  /** For `upgrade`: the versions that it passes. These settings are those of the first. */
  readonly way?: Way;
  /** A bootstrap token from the operator; generated if absent. */
  readonly token?: Secret;
  /** All values with their sources, for the plan. */
  readonly values: readonly ShownValue[];
}

/** One problem in the input, with all information to fix it. */
export interface Problem {
  /** "KUBE_VERSION", "--vip". */
  readonly field: string;
  /** As given; masked if it is secret. */
  readonly value: string;
  /** "flag", "environment", "variables:12". */
  readonly where: string;
  /** What is wrong: "is not an IPv4 address". */
  readonly wrong: string;
  /** What would be right: "an address such as 10.96.0.10". */
  readonly right: string;
}
