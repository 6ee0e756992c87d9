import type { HostReader } from '../engine/host';
import { runtimeHere } from '../inputs/container-runtime';
import type { RuntimeName } from '../inputs/settings';
import { containerdRuntime } from './containerd';
import { dockerRuntime } from './docker';
import type { Runtime } from './runtime';

/** For a node whose runtime may differ from this host's. */
export const RUNTIMES: Readonly<Record<RuntimeName, Runtime>> = {
  docker: dockerRuntime,
  containerd: containerdRuntime,
};

/** The container runtime of the host that this process works on. Read it when it is used, because the settings select it. */
export let runtime: Runtime = dockerRuntime;

/** The runtime that a node leaves for the selected one. */
export function formerRuntime(): Runtime {
  return runtime === dockerRuntime ? containerdRuntime : dockerRuntime;
}

/** Where docker keeps the data of its containers, whatever runtime is selected. */
export const DOCKER_ROOT = dockerRuntime.rootDirectory;

/** "docker=SOCKET containerd=SOCKET": the sockets by the names that nodes report. */
export const CRI_SOCKETS = Object.values(RUNTIMES)
  .map(({ name, criSocket }) => `${name}=${criSocket}`)
  .join(' ');

/** Selects it by the settings. */
export function useRuntime(name: RuntimeName): void {
  runtime = RUNTIMES[name];
}

/** Selects it by the host, for commands without settings. */
export async function recognizeRuntime(host: HostReader): Promise<void> {
  useRuntime(await runtimeHere(host));
}
