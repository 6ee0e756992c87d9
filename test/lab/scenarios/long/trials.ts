import { readdirSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import { PARTS, RELEASES } from '../../artifacts/releases';

/** One run of a long scenario. */
export interface Trial {
  readonly name: string;
  /** The name, and the variables that make it differ from its usual run. */
  readonly title: string;
  readonly env: Readonly<Record<string, string>>;
  readonly needsMicromamba: boolean;
}

/** The releases of Kubernetes for each run of a scenario. The empty one is the lab's own, which all others have. */
const RUNS: Readonly<Record<string, readonly string[]>> = {
  kubeadm: ['', '1.18.4,1.18.8', '1.30.3,1.31.4'],
  'kubeadm-upgrades': ['1.20.2,1.21.2', '1.20.2,1.21.2,1.22.4,1.23.6,1.24.3,1.25.3', '1.29.4,1.30.3,1.31.4'],
  'later-systems': ['1.34.3'],
  'leave-el7': ['1.31.4,1.32.3'],
  'own-choices': ['1.31.4'],
  'public-upgrade': ['1.30.3,1.31.4'],
  releases: ['1.29.4,1.30.3,1.31.4'],
  'runtime-migrate': ['', '1.23.6,1.24.3'],
  'several-versions': ['1.29.4,1.30.3,1.31.4'],
};

/** Scenarios that leave three usual masters, each with the one that goes on with them instead of installing its own. */
const FOLLOWERS: Readonly<Record<string, string>> = {
  doctor: 'site-changes',
  'reset-master': 'half-dead',
  'roll-back': 'etcd-alarm',
};

const DOWNLOADING = ['glibc'];
const SETTINGS = [RELEASES, PARTS, 'KUBE_EL7_LAB_ETCD', 'KUBE_EL7_LAB_RUNTIME', 'KUBE_EL7_LAB_DISK'];

/** The names of all long scenarios, in the order in which they run. */
export function longScenarios(): readonly string[] {
  return readdirSync(fileURLToPath(new URL('.', import.meta.url)))
    .flatMap(file => /^(.*)\.test\.ts$/.exec(file)?.[1] ?? [])
    .filter(name => !Object.values(FOLLOWERS).includes(name))
    .sort()
    .flatMap(name => [name, FOLLOWERS[name] ?? []].flat());
}

/** Whether the hosts stay on between two scenarios. */
export function goesOnWith(name: string, next: string | undefined): boolean {
  return next !== undefined && FOLLOWERS[name] === next;
}

/** The runs of a scenario. What the caller's environment sets stands. */
export function trialsOf(name: string, given: NodeJS.ProcessEnv, hasMicromamba: boolean): readonly Trial[] {
  const runs = given[RELEASES] === undefined ? (RUNS[name] ?? ['']) : [given[RELEASES]];
  const parts = given[PARTS] ?? (hasMicromamba ? 'real' : 'own');
  return runs.map(releases => {
    const chosen: NodeJS.ProcessEnv = { ...given, [RELEASES]: releases };
    return {
      name,
      title: [name, ...SETTINGS.map(setting => chosen[setting])].filter(Boolean).join(' '),
      env: { [RELEASES]: releases, [PARTS]: parts },
      needsMicromamba: releases !== '' || DOWNLOADING.includes(name),
    };
  });
}
