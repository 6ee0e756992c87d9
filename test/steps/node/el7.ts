import { expect } from 'vitest';
import { changesOn } from '../../../source/changes';
import type { Change } from '../../../source/engine/change';
import type { Step } from '../../../source/engine/step';
import { Secret } from '../../../source/engine/secret';
import type { Settings } from '../../../source/inputs/settings';
import { EL7_FILES, el7Node, type El7Node } from '../../fakes/el7-node';
import { HostWith, type FakeHost } from '../../support/fake-host';
import { load } from '../../inputs/load-settings';

/** Settings with a plain-HTTP registry at 10.0.0.5:5000, and what is given instead. */
export async function settingsWith(instead: Partial<Settings> = {}): Promise<Settings> {
  const loaded = await load({ text: 'DOCKER_REGISTRY=10.0.0.5:5000\nDOCKER_REGISTRY_PLAIN_HTTP=yes\n' });
  if (!('settings' in loaded)) throw new Error(JSON.stringify(loaded.problems));
  return { ...loaded.settings, ...instead };
}

/** A login as the settings have it. */
export const LOGIN = { username: 'node', password: new Secret('canary-password') };

/**
 * A stand-in for an EL7 host that keeps what commands change, so that a step can be applied and probed again.
 * Its programs do what the steps need of them and no more; test/lab has the real ones.
 */
export class El7 extends HostWith<El7Node> {
  constructor(files: ConstructorParameters<typeof FakeHost>[0] = {}) {
    super({ ...EL7_FILES, ...files });
    el7Node(this);
  }
}

/** Plans a step on a host. */
export async function planOf(step: Step, host: FakeHost): Promise<readonly Change[]> {
  return step.plan(await step.probe(host));
}

/** Applies a step as the engine does, and holds it to its promise: afterwards nothing is left to do. */
export async function apply(step: Step, host: FakeHost): Promise<readonly Change[]> {
  const changes = await planOf(step, host);
  const ignore = () => undefined;
  for (const change of changes) {
    if (change.kind === 'await') continue;
    await changesOn(host).perform(change, { output: ignore, note: ignore, secret: ignore });
  }
  expect(await planOf(step, host)).toEqual([]);
  return changes;
}
