import { apiAccess } from '../../../../cluster/access';
import { storesFiles } from '../../../../cluster/cluster';
import { storedFor } from '../../../../cluster/record/stored';
import { sha256 } from '../../../../engine/digest';
import { isMet } from '../../../../engine/condition';
import { until, type Change, write } from '../../../../engine/change';
import { step, type Step } from '../../../../engine/step';
import { readText } from '../../../../hosts/ask';
import { CLUSTER_CA, KEEPALIVED_MANIFEST } from '../../../../hosts/paths';
import type { Master } from '../../../../inputs/master';
import { withCa } from '../../../../kubernetes/masters/keepalived';
import { keyOf } from '../../../../kubernetes/masters/files';
import { evidenceOn, podShows } from '../../../../steps/shared/master-condition';
import { giveText } from '../../../../steps/stored-files/store-masters';
import { POD_TIMEOUT_MS } from '../../../../steps/renewal/control-plane';
import type { Rotation } from '../rotation';

/**
 * The keepalived pod keeps the CA file that it started with.
 * With outdated CAs, it would consider every apiserver unhealthy, and leave the VIP on a master whose apiserver has failed.
 */
export function rotateKeepalived(rotation: Rotation, master: Master): Step {
  const { here } = rotation;
  const { hostname } = master;
  return step({
    id: `rotate-keepalived-${hostname}`,
    title: `Restart keepalived on ${hostname} with the new CAs`,
    probe: async host => {
      const sum = sha256((await host.read(CLUSTER_CA.certPath)) ?? '');
      const stored = storesFiles(rotation) ? await storedFor(host, apiAccess(here), hostname) : undefined;
      const kept = stored?.values.get(keyOf(KEEPALIVED_MANIFEST))?.toString('utf8');
      const text = kept ?? (master === here ? await readText(host, KEEPALIVED_MANIFEST) : '');
      const title = `keepalived on ${hostname} runs with the new CAs`;
      const runs = podShows(here, `keepalived-${hostname}`, title, sum);
      const next = withCa(text, sum);
      // Without the annotation, the manifest is not the installer's, and is left to whoever wrote it.
      const done = !next.includes(sum) || (text === next && (await isMet(host, runs)));
      return { stored, text, next, runs, done };
    },
    plan: ({ stored, text, next, runs, done }): readonly Change[] => {
      if (done) return [];
      if (text === next) return [until(runs, POD_TIMEOUT_MS)];
      if (stored === undefined) return [write(KEEPALIVED_MANIFEST, next, 0o600), until(runs, POD_TIMEOUT_MS)];
      return [...giveText(here, master, stored, KEEPALIVED_MANIFEST, next), until(runs, POD_TIMEOUT_MS)];
    },
    diagnose: (host, failure) => evidenceOn(host, failure, here, hostname),
  });
}
