// The stages that take hosts from blank to Ready over ssh, in a cluster that runs or is being installed.
import { apiAccess } from '../../cluster/access';
import { until } from '../../engine/change';
import { isMet } from '../../engine/condition';
import { after, independent, sequence } from '../../engine/schedule';
import { step, type Stage, type Step } from '../../engine/step';
import { idOn, type Node } from '../../hosts/node';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { nodeReady } from '../../kubernetes/masters/node';
import { joinCommand, joinToken } from './join';
import { joinOther, prepareOther } from './join-other';

/** Hosts that join, with the settings that prepare them. */
export interface NewHosts {
  readonly site: Settings;
  readonly role: 'node' | 'master';
  readonly hosts: readonly Node[];
}

const READY_MS = 10 * 60_000;

/** What new hosts need from this one: a token for this run. `settings` are the recorded ones. */
export function invitation(settings: Settings, here: Master): readonly Step[] {
  return sequence(joinToken(settings, here, 'run'), joinCommand(settings, here));
}

/** A stage for each host, to run side by side after the invitation. One that fails does not stop the others. Only its join waits for `cluster`. */
export function newHostStages(
  { site, role, hosts }: NewHosts,
  here: Master,
  cluster: readonly Step[] = [],
): readonly Stage[] {
  return hosts.map(node => {
    const prepared = prepareOther(site, node, role);
    const joined = after([prepared, cluster], sequence(joinOther(site, node), ready(here, node)));
    return {
      id: `prepare-${node.hostname}`,
      title: `Prepare and join ${node.hostname}`,
      steps: independent([...prepared, ...joined]),
    };
  });
}

function ready(here: Master, node: Node): Step {
  const condition = nodeReady(apiAccess(here), node.hostname);
  return step({
    id: idOn('ready', node),
    title: `Wait until ${node.hostname} is Ready`,
    probe: host => isMet(host, condition),
    plan: isReady => (isReady ? [] : until(condition, READY_MS)),
  });
}
