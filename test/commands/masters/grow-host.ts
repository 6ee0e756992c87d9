import { expect } from 'vitest';
import { removeRecipe } from '../../../source/commands/masters/recipe';
import type { Step } from '../../../source/engine/step';
import { NO_INPUTS } from '../../../source/inputs/load';
import type { Arguments, Recipe } from '../../../source/installer';
import { lookedUpHost } from '../../inputs/load-settings';
import { planAndApply, type Before } from '../../support/apply';
import { installedMaster, type InstalledMaster } from '../../fakes/installed-master';
import { HostWith } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import type { Installed } from '../readd/installed';

const MASTER = 'kube-el7-install-master-';

/** master1 of three. Its nodes and stored files change as masters are added and removed. */
export class GrowHost extends HostWith<InstalledMaster> {
  constructor(installed: Installed) {
    super();
    installedMaster(this, installed);
    this.answer(/^kubectl .* delete node /, ({ args }) => {
      this.nodes.delete(args[args.indexOf('node') + 1] ?? '');
      return {};
    })
      .answer(/^kubectl .* delete secret /, ({ args }) => {
        const name = (args[args.indexOf('secret') + 1] ?? '').replace(MASTER, '');
        this.secrets.delete(name);
        this.turns.delete(name);
        return {};
      })
      .answer(/^kubectl .*hand-vip-over/)
      .respond(/\/jobs\/\S*hand-vip-over/, answer({ status: { succeeded: 1 } }))
      .respond(/component%3Dkeepalived/, ({ url }) => {
        const name = `keepalived-${/nodeName%3D(\w+)/.exec(url)?.[1] ?? ''}`;
        const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
        return answer({ items: [{ metadata: { name }, status }] });
      });
  }
}

const ELSEWHERE = ['etcdctl', 'verify-cluster', 'join-token', 'join-command', 'renewal-timer'];

/** A cluster of three, on whose first master names resolve. */
export function threeMasters(made: Installed): GrowHost {
  const names = lookedUpHost();
  return new GrowHost(made)
    .answer(/^getent /, command => names.query(command))
    .answer(/^ip -4 -o addr show scope global/, command => names.query(command));
}

export async function stepsOf(host: GrowHost, recipe: Recipe, ...words: string[]): Promise<readonly Step[]> {
  const given = { command: recipe.command, answers: {}, words } as unknown as Arguments;
  const loaded = await recipe.settings?.(host, given, NO_INPUTS);
  if (loaded === undefined || 'problems' in loaded) throw new Error(JSON.stringify(loaded));
  const { stages, refused } = await recipe.work(loaded.settings, host, given);
  if (refused !== undefined) throw new Error(refused.message);
  const steps = stages.flatMap(stage => stage.steps);
  expect(new Set(steps.map(({ id }) => id)).size).toBe(steps.length);
  return steps.filter(({ id }) => !ELSEWHERE.includes(id));
}

export async function remove(host: GrowHost, names: readonly string[], before?: Before) {
  return planAndApply(await stepsOf(host, removeRecipe, ...names), host, before);
}
