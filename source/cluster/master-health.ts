import { areVoters, apiserverHealthyOn } from './etcd/health';
import { unmet } from '../engine/condition';
import type { HostReader } from '../engine/host';
import type { Master } from '../inputs/master';
import type { ApiAccess } from '../kubernetes/api/api';
import { nodeReady } from '../kubernetes/masters/node';

/** What is wrong with a master's etcd, apiserver or node; undefined if nothing is. */
export async function healthProblemOf(
  host: HostReader,
  access: ApiAccess,
  master: Master,
): Promise<string | undefined> {
  const questions = [...areVoters([master]), apiserverHealthyOn(master), nodeReady(access, master.hostname)];
  const lacking = await unmet(host, questions);
  return lacking.length > 0
    ? `these checks fail: ${lacking.map(({ title }) => title).join(', ')}`
    : undefined;
}
