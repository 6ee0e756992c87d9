import { beforeEach, expect, it } from 'vitest';
import { nodeSettings } from '../../../source/commands/migrate/migration';
import { migrateRecipe } from '../../../source/commands/migrate/recipe';
import type { Arguments } from '../../../source/installer';
import { useRuntime } from '../../../source/runtime';
import { MigratingHost } from './migrating-host';

beforeEach(() => useRuntime('docker'));

it.each([
  ['k8s_POD_a\n', true],
  ['registry\nk8s_POD_a\n', false],
])("with the containers %j, runtime migrate advises removing docker's data: %s", async (names, advised) => {
  const host = new MigratingHost();
  host.ownDocker = names;
  const loaded = await nodeSettings(host, {} as Arguments);
  if (!('settings' in loaded)) throw new Error(JSON.stringify(loaded.problems));
  useRuntime(loaded.settings.runtime);
  const { notes } = await migrateRecipe.work(loaded.settings, host, {} as Arguments);
  expect(notes?.join().includes('/var/lib/docker')).toBe(advised);
});
