import { expect, it } from 'vitest';
import { resetRecipe } from '../../../source/commands/reset/recipe';
import { settings } from '../../inputs/load-settings';
import { given } from '../../run/ports';
import { ResetHost } from './reset-host';

it.each([
  ['1.20.2', true],
  ['1.22.17', false],
])('a reset with KUBE_VERSION=1.20.2 and the kubelet %s prepares the host: %s', async (version, prepares) => {
  const host = new ResetHost()
    .answer(/^(systemctl cat|docker info|rpm -q) /, { code: 1 })
    .answer('kubelet --version', `Kubernetes v${version}\n`);
  const text = 'KUBE_VERSION=1.20.2\nDOCKER_REGISTRY=10.0.0.5:5000\n';
  const { stages, notes = [] } = await resetRecipe.work(await settings({ text }), host, given);
  expect(stages.flatMap(({ steps }) => steps).some(({ id }) => id === 'packages')).toBe(prepares);
  expect(notes.join().includes(`KUBE_VERSION=${version}`)).toBe(!prepares);
});
