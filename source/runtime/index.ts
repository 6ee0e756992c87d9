import type { HostReader } from '../engine/host';
import { runtimeHere } from '../inputs/container-runtime';
import type { RuntimeName } from '../inputs/settings';
import { containerdRuntime } from './containerd';
import { dockerRuntime } from './docker';
import type { Runtime } from './runtime';

/** The container runtimes by name. */
export const RUNTIMES: Readonly<Record<RuntimeName, Runtime>> = {
  docker: dockerRuntime,
  containerd: containerdRuntime,
};

/** The runtime that a node leaves when it migrates to this one. */
export function formerRuntime(runtime: Runtime): Runtime {
  return runtime === dockerRuntime ? containerdRuntime : dockerRuntime;
}

/** Where docker keeps the data of its containers, whatever runtime the node uses. */
export const DOCKER_ROOT = dockerRuntime.rootDirectory;

/** "docker=SOCKET containerd=SOCKET": the sockets by the names that nodes report. */
export const CRI_SOCKETS = Object.values(RUNTIMES)
  .map(({ name, criSocket }) => `${name}=${criSocket}`)
  .join(' ');

/** The runtime that settings name: the one that a run installs, uses or migrates to. */
export function runtimeOf({ runtime }: { readonly runtime: RuntimeName }): Runtime {
  return RUNTIMES[runtime];
}

/** The runtime that a host has now, for code without settings. On an unprepared host that is docker. */
export async function runtimeOn(host: HostReader): Promise<Runtime> {
  return RUNTIMES[await runtimeHere(host)];
}
