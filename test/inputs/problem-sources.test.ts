import { expect, it } from 'vitest';
import { printedBy } from '../support/printed';
import { temporaryDirectory } from '../support/temporary-directory';

it.each(['--to', '--docker-registry'])('a problem with %s names that flag', async flag => {
  const { printed } = await printedBy(temporaryDirectory(), 'images', 'mirror', flag, 'r.example/');
  expect(printed).toContain(`flag ${flag}: DOCKER_REGISTRY "r.example/" ends in a slash`);
});
