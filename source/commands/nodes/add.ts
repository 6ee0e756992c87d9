import pMap from 'p-map';
import { apiAccess } from '../../cluster/access';
import { readCandidate } from '../../cluster/record/candidate';
import { recordOf, type ClusterRecord } from '../../cluster/record/record';
import { fatal, orOk, type Findings } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { stageSequence } from '../../engine/schedule';
import type { Loaded } from '../../inputs/load';
import { mastersText, namesOf, type Master } from '../../inputs/master';
import { hostsNamed } from '../../inputs/masters';
import { assignedTo } from '../../inputs/own-address';
import type { Settings } from '../../inputs/settings';
import type { Reached, Work } from '../../installer';
import type { Node } from '../../kubernetes/api/api';
import { internalAddresses, isReporting } from '../../kubernetes/masters/node';
import { newHost } from '../../preflight';
import { otherRun } from '../../preflight/other-run';
import { root } from '../../preflight/root';
import { noRotation } from '../../preflight/rotation';
import { recipe } from '../../run/recipe';
import { withSsh } from '../../run/ssh-settings';
import { invitation, newHostStages } from '../../steps/join/new-hosts';
import { revokeToken } from '../../steps/join/revoke-token';
import { siteForOthers } from '../../steps/node/site';
import { summaryOf } from '../../steps/verify/summary';
import { AT_ONCE, nodeProblem, nodesRequest, requireNodes, type NodesRequest } from './request';

interface AddState {
  readonly record: ClusterRecord;
  readonly site: Settings;
  readonly nodes: readonly Node[];
  /** The named hosts that have yet to join. */
  readonly blank: readonly Master[];
}

/** Prepares and joins workers over ssh, with the cluster's own settings. It touches no other node, and not etcd's members. */
export const addRecipe = recipe<NodesRequest, AddState>({
  command: 'nodes add',
  runsOn: ['master'],
  changes: 'cluster',
  destroys: 'nothing',
  request: nodesRequest,
  settings: (host, { names, ssh }) => withSsh(host, ssh, [], () => withNewWorkers(host, names)),
  examine: (site, host, _, others) => examine(site, host, others),
  checks: (site, _, others) => [
    root,
    otherRun,
    noRotation,
    { id: 'node-names', title: 'Names and addresses', findings: duplicates },
    ...(site.workers ?? []).map(node => newHost(site, others, node, 'node')),
  ],
  plan,
});

async function withNewWorkers(host: HostReader, names: readonly string[]): Promise<Loaded> {
  const record = await recordOf(host);
  const site = await siteForOthers(host, record);
  const own = (await assignedTo(host, [])).map(({ address }) => address);
  const { hosts, faults } = await hostsNamed(host, { master: record.here, own }, names, site);
  const masters = hosts.filter(one =>
    record.masters.some(({ hostname, address }) => hostname === one.hostname || address === one.address),
  );
  const problems = [
    ...[...faults].map(([name, fault]) => nodeProblem(name, fault)),
    ...masters.map(({ hostname }) =>
      nodeProblem(hostname, {
        wrong: 'has the name or the address of a master',
        right: 'a worker. `kube-el7-install readd-member --ssh` replaces a master',
      }),
    ),
  ];
  if (problems.length > 0) return { problems };
  const values = [...site.values, { name: 'nodes', value: mastersText(hosts), source: 'command line' }];
  return { settings: { ...site, workers: hosts, values } };
}

async function examine(site: Settings, host: HostReader, others: Reached): Promise<AddState> {
  const record = await recordOf(host);
  const { workers = [] } = site;
  const [nodes, candidates] = await Promise.all([
    requireNodes(host, apiAccess(record.here)),
    pMap(workers, one => readCandidate(host, others.get(one.hostname), one), { concurrency: AT_ONCE }),
  ]);
  return { record, site, nodes, blank: workers.filter((_, at) => candidates[at]?.kind !== 'joined') };
}

/** A new host may take the name or the address of a dead node. With both, it is that node's successor, even if that is not missed yet. */
function duplicates({ nodes, blank }: AddState): Findings {
  const found = blank.flatMap(({ hostname, address }) =>
    nodes.filter(isReporting).flatMap(node => {
      const { name } = node.metadata;
      const addresses = internalAddresses(node);
      if ((name === hostname) === addresses.includes(address)) return [];
      return fatal(
        `${hostname} (${address}) has the ${name === hostname ? 'name' : 'address'} of the running node ${name} (${addresses.join(', ')})`,
        `Give it its own. If ${name} has just been switched off, check again in a minute.`,
      );
    }),
  );
  return orOk(found, 'no running node has them');
}

function plan({ record: { settings, here }, site, blank }: AddState): Work {
  const { workers: hosts = [] } = site;
  const notes = [`${namesOf(hosts)} ${hosts.length === 1 ? 'is a worker' : 'are workers'} of the cluster.`];
  return {
    stages: stageSequence(
      {
        id: 'token',
        title: 'Join token',
        steps: blank.length === 0 ? [] : invitation(settings, here, 'node'),
      },
      newHostStages({ site, role: 'node', hosts }, here),
      { id: 'end', title: 'End', steps: [revokeToken(here)] },
    ),
    summarize: host => summaryOf(host, settings, here, notes),
  };
}
