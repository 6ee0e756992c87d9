import { expect, it } from 'vitest';
import { create, manifestStep } from '../../../source/steps/shared/manifest-step';
import type { HostReader } from '../../../source/engine/host';
import { APISERVER_MANIFEST } from '../../../source/hosts/paths';
import { FakeHost } from '../../support/fake-host';
import { MASTER } from '../../commands/install/cluster-host';

const objects = ['one', 'two'].map(name => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }));
const step = manifestStep({ id: 'both', title: 'Deploy both', objects }, MASTER);

it.each([
  ['none of its objects exists', [], true, /create .*--save-config/],
  ['one exists', ['two'], true, / apply /],
  ['the apiserver does not answer', undefined, true, / apply /],
  ['there is no cluster yet', undefined, false, /create .*--save-config/],
])('a manifest is deployed if %s', async (_, existing: readonly string[] | undefined, installed, words) => {
  const request: HostReader['request'] = ({ url }) => {
    const status = existing?.some(name => url.endsWith(name)) === true ? 200 : 404;
    return Promise.resolve(
      existing ? { status, headers: {}, body: '{}', roundTripMs: 1 } : { error: 'refused' },
    );
  };
  const host = Object.assign(new FakeHost(), { request });
  if (installed) await host.write(APISERVER_MANIFEST, Buffer.from('kind: Pod'), 0o600);
  const last = step.plan(await step.probe(host)).at(-1);
  expect(last?.kind === 'run' && last.command.args.join(' ')).toMatch(words);
});

it.each([
  ['namespace/two created', true],
  ['Error from server (Forbidden): error when creating "both.yaml": denied', false],
  ['Error from server: error when creating "both.yaml": etcdserver: leader changed', false],
  ['error when creating "both.yaml": Post "https://10.0.0.1:6443/api/v1/namespaces": unexpected EOF', false],
  ['unable to recognize "both.yaml": no matches for kind "Nope" in version "v1"', false],
])('an object that exists, followed by %s, counts as success: %s', (line, accepted) => {
  const change = create('both');
  const exists =
    'Error from server (AlreadyExists): error when creating "both.yaml": namespaces "one" already exists';
  expect(change.kind === 'run' && new RegExp(change.already ?? '').test(`${exists}\n${line}`)).toBe(accepted);
});
