import { expect, it } from 'vitest';
import { trustMark, TRUST_ANNOTATION } from '../../../../source/cluster/certificates/authorities';
import type { Rotation } from '../../../../source/commands/certs/rotate/rotation';
import { rotateClientCas } from '../../../../source/commands/certs/rotate/steps/client-cas';
import { rotationStages } from '../../../../source/commands/certs/rotate/stages';
import { rotateComplete } from '../../../../source/commands/certs/rotate/steps/kubelets';
import { CLUSTER_CA, FRONT_PROXY_CA } from '../../../../source/hosts/paths';
import { MASTERS } from '../../../fakes/etcd';
import { planOf, settingsWith } from '../../../steps/node/el7';
import { keyFor, make } from '../../../support/certificates';
import { FakeHost } from '../../../support/fake-host';
import { answer } from '../../../support/http-answer';

const rotation = { here: MASTERS[0], masters: [MASTERS[0]], nodes: [], choice: {} } as unknown as Rotation;
const cas = (...names: readonly string[]) => names.map(name => known(name)).join('');
const made = new Map<string, string>();
const known = (name: string) =>
  made.get(name) ?? made.set(name, make({ name, ca: true, key: keyFor('any') }).pem).get(name);

it("the old CAs leave the ConfigMap of aggregated APIs, and a site's own stay", async () => {
  const plan = (data: object) =>
    planOf(
      rotateClientCas(rotation),
      new FakeHost({
        [CLUSTER_CA.certPath]: cas('kubernetes-3'),
        [FRONT_PROXY_CA.certPath]: cas('proxy-2'),
      }).respond(/\/extension-apiserver-authentication$/, answer({ data })),
    );
  const data = {
    'client-ca-file': cas('site', 'kubernetes-3'),
    'requestheader-client-ca-file': cas('proxy-2'),
  };
  const changes = await plan({
    'client-ca-file': cas('kubernetes', 'site', 'kubernetes-2', 'kubernetes-3'),
    'requestheader-client-ca-file': cas('proxy'),
  });
  expect(changes).toMatchObject([
    { command: { args: expect.arrayContaining([JSON.stringify({ data })]) as unknown } },
  ]);
  expect(await plan(data)).toEqual([]);
});

it.each([undefined, 'kubeadm'])(
  'only run 3 does that, and each run checks the nodes: %s',
  async managedBy => {
    const settings = { ...(await settingsWith()), managedBy };
    const ids = (phase: Rotation['phase']) =>
      rotationStages({ ...rotation, settings, phase })
        .flatMap(({ steps }) => steps.map(({ id }) => id))
        .filter(id => /^rotate-(client-cas|complete|end)$/.test(id));
    expect(ids('sign')).toEqual(['rotate-complete']);
    expect(ids('end')).toEqual(['rotate-client-cas', 'rotate-complete', 'rotate-end']);
  },
);

it('a run fails if a node has not got the CAs', async () => {
  const items = ['new', 'old'].map(name => ({
    metadata: { name, annotations: { [TRUST_ANNOTATION]: trustMark(name) } },
    status: {},
  }));
  const host = new FakeHost({ [CLUSTER_CA.certPath]: 'new' }).respond(/\/nodes$/, answer({ items }));
  await expect(rotateComplete(rotation).conclude?.(host)).rejects.toThrow('have not reached old.');
});
