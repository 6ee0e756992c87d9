import type { HostReader } from '../engine/host';
import { isFinished } from '../hosts/ask';
import type { RawInputs } from '../inputs/load';
import { resolve } from '../inputs/resolve';
import { tolerant } from './preflight';

/**
 * Adds the settings of the cluster that this host is a master of; none for a user who may not read them.
 * Without a variables file and a registry from the operator, the cluster's own variables take the place of the included ones.
 */
export async function withCluster(inputs: RawInputs, all: HostReader): Promise<RawInputs> {
  const { host } = tolerant(all);
  if (!(await isFinished(host))) return inputs;
  // They load the YAML parser, which the first screen of a new host does not need.
  const record = await (await import('../cluster/record/record')).readRecord(host);
  if (record === undefined) return inputs;
  const cluster = await (await import('../cluster/record/kept-settings')).keptSettings(host, record);
  const namesNothing =
    inputs.file?.isIncluded === true &&
    inputs.registry === undefined &&
    !resolve(inputs).values.has('DOCKER_REGISTRY');
  if (!namesNothing) return { ...inputs, cluster };
  const { clusterInputs } = await import('../steps/node/cluster-variables');
  return { ...(await clusterInputs(host, { ...record, settings: cluster }, inputs)), cluster };
}
