import { expect, it } from 'vitest';
import { SERVED } from '../../../../source/commands/supplies/bundle/contents';
import { variablesOf } from '../../../../source/commands/supplies/bundle/create';
import { BUNDLE_REGISTRY } from '../../../../source/hosts/paths';
import { NO_INPUTS } from '../../../../source/inputs/load';
import { settings } from '../../../inputs/load-settings';

it.each([
  ['a byte order mark', '\ufeffDOCKER_REGISTRY=registry.example\r\nTILLER=no\r\n'],
  ['a repeated line', 'DOCKER_REGISTRY=registry.example\nDOCKER_REGISTRY=registry.example\n'],
])("a bundle's variables are valid if the site's file has %s", async (_, text) => {
  const written = variablesOf({ ...NO_INPUTS, file: { label: 'variables', text } }, SERVED);
  expect((await settings({ text: written })).registry.address).toBe(BUNDLE_REGISTRY);
});
