import { beforeAll, expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import { apiservers } from '../../../source/commands/doctor/examinations/apiservers';
import { DoctorHost } from '../../commands/doctor/doctor-host';
import type { Installed } from '../../commands/readd/installed';
import { certified } from '../../commands/certs/certified';
import { answer } from '../../support/http-answer';

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

it.each([
  ['', 401, '--anonymous-auth'],
  ['/cluster-info', 403, 'create rolebinding'],
  ['/healthz', 403, 'create clusterrole'],
])('doctor reports anonymous requests for %j that get %i', async (path, status, fix) => {
  const host = new DoctorHost(made).respond(
    ({ url, certFile }) => certFile === undefined && url.endsWith(path),
    answer('', status),
  );
  const { findings } = await examineCluster(host, { examinations: [apiservers] });
  expect(findings.map(one => one.fix)).toEqual([expect.stringContaining(fix)]);
});
