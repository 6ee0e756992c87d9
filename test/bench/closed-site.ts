import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Lab } from '../lab/lab';
import { createBundles, cutOff, give, installKernel } from '../lab/scenarios/closed-site';
import { first, freshNodes, joinAll, joining, namesOf, three } from '../lab/scenarios/masters';
import { complaint, install } from '../lab/scenarios/support';
import type { InstallRun } from '../lab/scenarios/support';
import type { Figure } from './figures';
import { whole } from './raising';

/** Seconds from the first command to three Ready masters, on new hosts: from a bundle where one is named, else from the site's registry and yum repository. */
async function seconds(lab: Lab, bundle?: string): Promise<number> {
  const nodes = await freshNodes(lab, { masters: three, workers: [] }, { prepared: false });
  for (const host of nodes.masters) {
    if (bundle === undefined) await installKernel(host);
    else {
      await cutOff(lab, host);
      await give(host, bundle);
    }
  }
  const source = bundle === undefined ? '' : '--bundle ../site.tar ';
  const succeeded = (run: InstallRun): void => {
    if (run.code !== 0) throw new Error(complaint(run));
  };
  const prepare = async (): Promise<void> => {
    const runs = joining(nodes).map(host => install(host, `prepare ${source}--yes --output json`));
    (await Promise.all(runs)).forEach(succeeded);
    await joinAll(first(nodes), joining(nodes));
  };
  const startedAt = Date.now();
  const options = `${source}--vip ${lab.vip.name} --masters ${namesOf(nodes.masters)}`;
  const ended = install(first(nodes), `--yes --output json ${options}`).then(succeeded);
  const [ready] = await Promise.all([whole(nodes.masters), ended, prepare()]);
  await Promise.all(nodes.masters.map(host => host.powerCut()));
  return (ready - startedAt) / 1000;
}

/**
 * Compares three masters installed from a bundle on isolated hosts with three that use the site's registry
 * and yum repository.
 */
export async function closedSite(lab: Lab, rounds: number): Promise<Figure[]> {
  const folder = mkdtempSync(join(tmpdir(), 'kube-el7-install-bench-'));
  const bundle = join(folder, 'site.tar');
  const [closed, open]: [number[], number[]] = [[], []];
  try {
    await createBundles(lab, { [bundle]: {} });
    for (let round = 1; round <= rounds; round += 1) {
      open.push(await seconds(lab));
      closed.push(await seconds(lab, bundle));
      console.log(
        `a closed site, ${round} of ${rounds}: three masters after ${closed.at(-1)?.toFixed(1) ?? ''} s, with a registry ${open.at(-1)?.toFixed(1) ?? ''} s`,
      );
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
  return [
    {
      title: 'from a bundle: from start to three Ready masters',
      unit: 's',
      ours: closed,
      anchor: { title: 'with a registry', values: open },
      goal: { kind: 'ratio', most: 1.2 },
    },
  ];
}
