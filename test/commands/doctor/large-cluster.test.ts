import { expect, it } from 'vitest';
import { examineCluster } from '../../../source/commands/doctor';
import { certified } from '../renew/certified';
import { DoctorHost } from './doctor-host';

it('doctor does not call the API silent if only the list of nodes is too slow', async () => {
  const host = new DoctorHost(await certified({ age: 0 }));
  host.respond(/\/api\/v1\/nodes$/, { error: 'no answer within 8 s' });
  const { findings, notExamined, verdict } = await examineCluster(host);
  expect(findings.filter(({ level }) => level !== 'ok')).toEqual([]);
  expect(notExamined.map(({ examination }) => examination)).toEqual(
    expect.arrayContaining(['nodes', 'pods', 'versions']),
  );
  expect(verdict).not.toBe('ok');
}, 120_000);
