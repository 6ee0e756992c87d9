import type { Cluster } from '../../source/cluster/cluster';
import { kubeadmConfig } from '../../source/kubernetes/kubeadm/kubeadm-config';
import type { Master } from '../../source/inputs/master';
import type { Settings } from '../../source/inputs/settings';
import { settings as settingsOf, type Shortened } from '../inputs/load-settings';

const MASTERS = [1, 2, 3, 4, 5].map(at => ({ hostname: `master${at}`, address: `10.0.0.${at}` }));

let settings: Settings;

/** Call this before any test that uses records. */
export async function recorded(): Promise<void> {
  settings = await settingsOf({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
}

/** The record of `count` masters, as the master at `place` has it. */
export function recordOf(count: number, place = 0): Cluster {
  const masters = MASTERS.slice(0, count);
  const here = masters[place];
  if (here === undefined) throw new Error('no such master');
  return { settings: { ...settings, others: masters.filter(one => one !== here) }, here, masters };
}

/** kubeadm's configuration as an installation of those masters keeps it on each of them. */
export async function configurationOf(inputs: Shortened): Promise<string> {
  const [first] = MASTERS as [Master];
  const text = kubeadmConfig(await settingsOf(inputs), { ...first, cgroupDriver: 'cgroupfs' });
  return text.replace(/^bootstrapTokens:\n(?:[ -].*\n)*/m, '');
}
