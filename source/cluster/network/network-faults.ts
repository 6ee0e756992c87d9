import type { Summary } from '../../engine/event';
import type { HostReader } from '../../engine/host';
import type { Master } from '../../inputs/master';
import type { Settings } from '../../inputs/settings';
import { allMasters } from '../../kubernetes/kubeadm/api-endpoint';
import { confirmedLinks, linksReport, linkWorks } from '../etcd/links';
import { etcdView } from '../etcd/view';
import { mastersTunnelFaults, type TunnelFault } from './tunnels';

/** The faults of the network between masters that are all healthy: those of etcd first, then those of the pod network. */
export async function networkFaults(
  host: HostReader,
  settings: Settings,
  here: Master,
): Promise<readonly (TunnelFault & { readonly code: string })[]> {
  const all = allMasters(settings, here);
  const [view, tunnels] = await Promise.all([etcdView(host, all), mastersTunnelFaults(host, settings, here)]);
  const links = confirmedLinks(view, all);
  const report = linksReport(links);
  return [
    ...(report === undefined ? [] : [{ ...report, fix: report.hint, conditions: links.map(linkWorks) }]),
    ...tunnels.map(fault => ({ ...fault, code: 'pod-traffic' })),
  ];
}

/** Adds those faults to the notes of a run that has changed the masters. They may be older than the run, so it does not fail. */
export async function withNetworkNotes(
  host: HostReader,
  { settings, here }: { readonly settings: Settings; readonly here: Master },
  pending: Promise<Summary>,
): Promise<Summary> {
  const [summary, faults] = await Promise.all([pending, networkFaults(host, settings, here)]);
  return { ...summary, notes: [...faults.map(({ message, fix }) => `${message} ${fix}`), ...summary.notes] };
}
