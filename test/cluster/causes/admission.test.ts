import { beforeAll, expect, it } from 'vitest';
import { admission, tryAdmission } from '../../../source/cluster/causes/admission';
import { recordOf } from '../../../source/cluster/record/record';
import { policyRefusal } from '../../../source/cluster/causes/refused-pods';
import { settingsAt } from '../../../source/inputs/settings-at';
import { fatal } from '../../../source/engine/check';
import type { HttpRequest } from '../../../source/engine/host';
import type { Installed } from '../../commands/readd/installed';
import { certified } from '../../commands/certs/certified';
import { RenewHost } from '../../commands/certs/renew-host';
import { answer } from '../../support/http-answer';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

const KUBELET = 'system:node:master1';
const JOBS = 'system:serviceaccount:kube-system:job-controller';
const LIMITED = 'Pod "a" is invalid: Invalid value: "250m": must be less than or equal to cpu limit';

/** A cluster that gives this answer to one creator of pods, and admits the others. */
function answering(creator: string, status: number, message: string) {
  const decide = ({ headers }: HttpRequest) =>
    headers?.['Impersonate-User'] === creator ? answer({ message }, status) : answer({}, 201);
  return new RenewHost(installed)
    .respond(/\/nodes\/master1$/, answer({ metadata: { uid: '1' } }))
    .respond(/\/events\?/, answer({ items: [] }))
    .respond(/\/pods\?dryRun=All$/, decide);
}

it.each([
  [KUBELET, 422, LIMITED, /^fatal .*limitranges/],
  [KUBELET, 409, 'pods "a" already exists', /^ok .*admits/],
  [KUBELET, 403, 'pods "a" is forbidden: exceeded quota: site, requested: pods=1', /^ok .*admits/],
  [JOBS, 403, 'pods "a" is forbidden: exceeded quota: site, requested: pods=1', /^fatal .*resourcequotas/],
  [JOBS, 400, 'admission webhook "a" denied the request:\n\n  no host paths', /^fatal .*: no host paths/],
  [JOBS, 500, 'Internal error occurred: failed calling webhook "a": refused', /^warning /],
  [JOBS, 400, 'admission webhook "a" does not support dry run', /^warning not checked/],
  [JOBS, 403, 'pods "a" is forbidden: not yet ready to handle request', /^warning not checked/],
  [JOBS, 500, 'etcdserver: leader changed', /^warning not checked/],
])('a dry run as %s gets %i, %j', async (creator, status, reason, expected) => {
  const found = await admission(fatal).run(answering(creator, status, reason));
  expect(found.map(({ level, message, fix }) => [level, message, fix].join(' '))).toEqual([
    expect.stringMatching(expected),
  ]);
});

it('sends no pod to an apiserver that would create it', async () => {
  const host = answering(KUBELET, 422, LIMITED);
  const record = await recordOf(host);
  await tryAdmission(host, { ...record, settings: settingsAt(record.settings, '1.10.13') });
  expect(host.calls.filter(({ what }) => what.startsWith('POST'))).toEqual([]);
});

it('a wait in a finished cluster shows the refusal', async () => {
  expect(await policyRefusal(answering(KUBELET, 422, LIMITED), {}, { existed: true })).toContain(LIMITED);
});

it('a wait sends no pod to a cluster that its run has created', async () => {
  const host = answering(KUBELET, 422, LIMITED);
  expect(await policyRefusal(host, {}, { existed: false })).toEqual([]);
  expect(host.calls.filter(({ what }) => what.startsWith('POST'))).toEqual([]);
});

it.each([
  [false, {}, 'fatal'],
  [true, {}, 'ok'],
  [false, { automountServiceAccountToken: true }, 'ok'],
  [
    false,
    { containers: [{ volumeMounts: [{ mountPath: '/var/run/secrets/kubernetes.io/serviceaccount' }] }] },
    'ok',
  ],
])("kube-proxy's account mounts its token: %s; with the pods %j, that is %s", async (mounts, spec, level) => {
  const host = answering(KUBELET, 201, '')
    .respond(/serviceaccounts\/kube-proxy$/, answer({ automountServiceAccountToken: mounts }))
    .respond(/daemonsets\/kube-proxy$/, answer({ spec: { template: { spec } } }));
  expect(await admission(fatal).run(host)).toMatchObject([{ level }]);
});
