import type { Advice } from '../engine/advice';
import type { Change } from '../engine/change';
import type { Check } from '../engine/check';
import type { FailureReport } from '../engine/failure';
import type { Command, HostReader } from '../engine/host';
import type { Secret } from '../engine/secret';
import type { Registry, RuntimeName, Settings } from '../inputs/settings';
import type { Adoption, Carried, PodSettings } from './pod-settings';
import type { Abilities, Certificates, Mirrors, Puller } from './puller';

/**
 * The container runtime of hosts. All other code uses this interface, and knows no programs, files or units of a runtime.
 * A `Command` is run like any other; files on a host are the same for every runtime.
 */
export interface Runtime extends RuntimePaths {
  /** Also in sentences, step ids and systemctl. */
  readonly name: RuntimeName;
  /** The package that is installed if none of `packages` exists; they conflict with each other. */
  readonly package: string;
  readonly packages: readonly string[];
  readonly unit: string;
  /** Programs of other packages that it is used with, with their packages. */
  readonly companions: readonly (readonly [path: string, name: string])[];
  /** Whether containers keep running while its service is restarted. */
  readonly restartsAlone: boolean;
  /** Its name for kubeadm and in the kubelet's node annotation. */
  readonly criSocket: string;
  /** The files and directories of its settings that hold for another host, too. */
  readonly settingsPaths: readonly string[];
  /** The one of those that only `package` has, if the settings of its other packages do not fit it. */
  readonly packageSettings?: string;
  /** The flags of a kubelet that kubeadm does not configure. */
  readonly kubeletArguments: (facts: Settings['facts']) => readonly string[];
  /** The flags that kubeadm gives the kubelet of a node for it (cmd/kubeadm/app/phases/kubelet/flags.go, buildKubeletArgMapCommon). */
  readonly nodeArguments: (facts: Settings['facts']) => readonly string[];
  /** The units to disable, in this order, once neither pods nor others use it. */
  readonly spareUnits: readonly string[];
  /** The same of an adapter through which only a kubelet uses it. */
  readonly adapterUnits: readonly string[];
  /** Whether a kubelet with this --container-runtime-endpoint uses this runtime. */
  readonly serves: (endpoint: string) => boolean;
  /** Flags of the kubelet that need certain values, and why. */
  readonly kubeletFlags: Readonly<
    Record<string, { readonly values: readonly string[]; readonly why: string }>
  >;
  /** Its output contains a digit once the service answers. */
  readonly answers: Command;
  /** Whether its clients would wait for their whole timeout, because the service does not run. */
  readonly blocks: (host: HostReader) => Promise<boolean>;
  readonly containers: Containers;
  readonly images: Images;
  readonly configuration: Configuration;
  readonly podSettings: {
    readonly read: (host: HostReader) => Promise<PodSettings>;
    /** Absent if it takes over nothing: its files still have what it used before a migration. */
    readonly adopt?: (host: HostReader, wanted: Carried) => Promise<Adoption>;
    /** What its pods get from it or its adapter, and not from the kubelet. Undefined if it does not answer. */
    readonly inventory: (host: HostReader) => Promise<Inventory | undefined>;
    /** Moves its data to a new directory. Absent if it takes over nothing. */
    readonly moveRoot?: (host: HostReader, root: string) => Promise<readonly Change[]>;
    /** The name of the setting for its root directory. */
    readonly rootSetting: string;
  };
  readonly report: Report;
  readonly advice: Recommended;
  /** Known causes if an image cannot be pulled; the first match counts. */
  readonly causes: readonly Cause[];
  /** An output line of its command that explains why it does nothing. */
  readonly complaint: RegExp;
  /** Undefined if it does not answer: it may be missing, stopped or broken. `cached` allows any answer since its start, which is enough for its drivers. */
  readonly info: (host: HostReader, age?: 'cached') => Promise<RuntimeInfo | undefined>;
  /** The directory for images in its files, for when it does not answer; undefined for the default. */
  readonly configuredRoot: (host: HostReader) => Promise<string | undefined>;
  /** Checks an existing runtime: whether it can run a cluster with its configuration. */
  readonly check: (settings: Pick<Settings, 'registry' | 'facts' | 'images' | 'inherited'>) => Check;
  /** The networks that it can use before it runs; it takes the first one without routes, or the only one. The host has these network devices. */
  readonly ownNetwork: (
    host: HostReader,
    devices: readonly string[],
  ) => Promise<{ readonly networks: readonly string[]; readonly what: string } | undefined>;
}

/** The properties of the running service. */
export interface RuntimeInfo {
  readonly storageDriver: string;
  /** "systemd" or "cgroupfs"; the kubelet must have the same. */
  readonly cgroupDriver: string;
  readonly rootDirectory: string;
  /** The bytes of the device that has its images, if they are not in the root directory. */
  readonly pool?: { readonly size: number; readonly free: number };
  /** Registries, by host[:port] or network, without TLS or verification. */
  readonly insecureRegistries: readonly string[];
  /** Whether its configuration was changed after it was started, and a restart applies it without stopping containers. */
  readonly outdated?: boolean;
}

export interface Inventory {
  /** Its settings for pods' sandboxes, by the names of dockershim's flags, such as cni-bin-dir. */
  readonly flags: ReadonlyMap<string, string>;
  /** The image of a sandbox that exists. */
  readonly pause: string | undefined;
  /** The registries that it has images from, or certificates for. */
  readonly registries: readonly string[];
}

/** Its paths on a host. */
interface RuntimePaths {
  /** Images and containers, unless configured otherwise. */
  readonly rootDirectory: string;
  /** Its state of pods, if that can be deleted while it runs. */
  readonly podDirectories: readonly string[];
  /** Directories for the settings of pod networks that can be removed while it runs. */
  readonly networkDirectories: readonly string[];
  /** Its configuration directory, and the main file in it. */
  readonly configurationDirectory: string;
  readonly configurationFile: string;
  /** The registry logins for images that root pulls. */
  readonly loginFile: string;
  /** What remains after its packages are removed. */
  readonly remains: readonly string[];
}

/** A container of a pod, running or not, without sandboxes. */
export interface PodContainer {
  readonly id: string;
  readonly name: string;
  readonly pod: string;
  readonly namespace: string;
  readonly attempt: string;
}

interface Containers {
  /** The latest container of a pod, with "Up 2 minutes" or "Exited (2) 3 seconds ago". */
  readonly newest: (
    host: HostReader,
    pod: string,
  ) => Promise<{ readonly id: string; readonly status: string } | undefined>;
  readonly ofPods: (host: HostReader) => Promise<readonly PodContainer[]>;
  /** The names of running containers that belong neither to a pod nor to this installer. */
  readonly others: (host: HostReader) => Promise<readonly string[]>;
  /** Whether any container of pods or of an interrupted run exists, running or not, including sandboxes. */
  readonly left: (host: HostReader) => Promise<boolean>;
  /** The ids of a pod's running containers, by the container's name. */
  readonly running: (host: HostReader, name: string) => Promise<readonly string[]>;
  /** Whether `run_behind` or `copyOut` has created a container with this name. */
  readonly named: (host: HostReader, name: string) => Promise<boolean>;
  /** Why it could not be started, from the runtime's output; empty if it could. */
  readonly startError: (host: HostReader, id: string) => Promise<string>;
  readonly log: (id: string, lines: number, ...more: readonly '--timestamps'[]) => Command;
  /** Runs a program in an image until it exits, and then deletes the container. */
  readonly run: (run: ContainerRun, ...args: readonly string[]) => Command;
  readonly exec: (name: string, ...args: readonly string[]) => Command;
  readonly stop: (ids: readonly string[], seconds: number) => Command;
  /** Stops the containers that the pods with these names have when the command runs. Fails if they cannot be listed. */
  readonly stopPods: (pods: readonly string[], seconds: number) => Command;
  readonly remove: (name: string) => Command;
  /** All containers of all pods, with their sandboxes. */
  readonly removeLeft: Command;
  /**
   * Shell functions for scripts: `run_once IMAGE DIRECTORY DATA PROGRAM ARGUMENT…` and `run_behind NAME IMAGE DIRECTORY PROGRAM ARGUMENT…` without
   * a network (DATA is read-only), `runs NAME`, `run_in NAME PROGRAM ARGUMENT…`, `log_of NAME`, `remove NAME`.
   */
  readonly functions: string;
}

/** A container that does not belong to the kubelet. */
export interface ContainerRun {
  readonly image: string;
  readonly program: string;
  readonly network: 'none' | 'host';
  readonly environment: string;
  /** A directory that is mounted read-only at the same path. */
  readonly directory: string;
}

/** A command with its title. */
type Titled = Pick<Extract<Change, { kind: 'run' }>, 'title' | 'command'>;

interface Images {
  /** The name of an image for the functions in `containers`. */
  readonly reference: (image: string) => string;
  /** Prints an image's id; fails if it does not exist. */
  readonly id: (image: string) => Command;
  readonly pull: (image: string) => Titled;
  /** The shell function `forget IMAGE…`: it removes images, and the layers that their unfinished pulls have left. */
  readonly forget: string;
  /** Protects an image from the kubelet's garbage collection; the output of `query` then has `shows`. Absent if the runtime cannot. */
  readonly pin?: (image: string) => {
    readonly command: Command;
    readonly query: Command;
    readonly shows: string;
  };
  /** How to delete unused images, for people. */
  readonly prune: string;
  /** Copies a program from an image, from the first path that exists; an interrupted run may have left a container with this name. */
  readonly copyOut: (
    image: string,
    name: string,
    places: readonly string[],
    target: string,
  ) => readonly Titled[];
  /** What pulls images on this host, as far as it is known. */
  readonly puller: (host: HostReader) => Promise<Puller>;
  readonly abilities: (puller: Puller) => Abilities;
  /** How a registry is verified, by its host[:port], including DOCKER_REGISTRY_CA. */
  readonly certificates: (host: HostReader, registry: string, ca?: string) => Promise<Certificates>;
  /** Absent if only docker.io can have mirrors, which the puller names. */
  readonly mirrors?: (host: HostReader, registry: string, site?: Registry) => Promise<Mirrors>;
}

/** The settings that it is configured for. */
export interface NodeSettings extends Pick<Settings, 'inherited'> {
  readonly registry: Registry;
  readonly images: Pick<Settings['images'], 'pause'>;
}

interface Configuration {
  /** The desired configuration files, and what prevents the runtime from starting with them. */
  readonly read: (host: HostReader, settings: NodeSettings) => Promise<Configured>;
  /** Its main file with the cgroup driver systemd. Absent if no host with cgroup v2 gets it. */
  readonly withSystemdDriver?: (text: string) => string;
  /** The path of a registry's CA, by its host[:port]. */
  readonly caPath: (registry: string) => string;
  /** Lines for a drop-in of its unit; `root` is its directory on this host. */
  readonly dropIn: (root: string) => string;
}

export interface Configured {
  readonly problem: FailureReport | undefined;
  readonly files: readonly {
    readonly path: string;
    /** JSON, TOML or YAML, by the path, or the variables of a unit; undefined if the file must not exist. */
    readonly content: string | Secret | undefined;
    readonly mode: number;
  }[];
}

/** Its items in a support bundle. */
interface Report {
  readonly version: Command;
  readonly all: Command;
  readonly info: Command;
  readonly images: Command;
}

/** Known error messages, and their meaning for an operator. */
export interface Cause extends Advice {
  readonly pattern: RegExp;
  /** PATH is replaced with the pattern's group of that name. */
  readonly message: string;
}

/** The commands that hints recommend. */
interface Recommended {
  /** Lists running containers, of pods with this name if it is given; `all` includes exited ones. */
  readonly running: (name?: string) => string;
  readonly all: (name?: string) => string;
  readonly logs: string;
  readonly push: (image: string) => string;
  readonly cgroupDriver: string;
}
