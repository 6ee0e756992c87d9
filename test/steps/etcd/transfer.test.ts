import { beforeAll, describe, expect, it } from 'vitest';
import { askMember } from '../../../source/cluster/etcd/answers';
import { etcdView } from '../../../source/cluster/etcd/view';
import { addSteps } from '../../../source/steps/etcd/add';
import { noRoomForMember } from '../../../source/steps/etcd/transfer';
import { memberAdditionOf } from '../../../source/steps/etcd/member-addition';
import type { Failure } from '../../../source/engine/failure';
import type { Step } from '../../../source/engine/step';
import { settings } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import type { Answer } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { EtcdHost, MASTERS } from '../../commands/install/etcd-host';

const [FIRST, SECOND] = MASTERS;
let steps: readonly Step[];
let withoutLearners: readonly Step[];

beforeAll(async () => {
  const three = await settings({ vip: '10.0.0.100', masters: 'master1,master2,master3' });
  steps = addSteps(memberAdditionOf(three, FIRST, SECOND));
  withoutLearners = addSteps({ ...memberAdditionOf(three, FIRST, SECOND), learners: false });
});

const metrics = (...lines: readonly string[]) => answer(['etcd_server_has_leader 1', ...lines].join('\n'));
const free = (mebibytes: number): string =>
  `Filesystem 1024-blocks Used Available Capacity Mounted on\n/dev/sdb 99999999 7 ${mebibytes * 1024} 98% /var/lib/etcd\n`;

/** A leader with a database of 1 GiB, and what df says on the new master. */
function leader(disk: Answer): EtcdHost {
  return new EtcdHost()
    .respond(
      /10\.0\.0\.1:\d+\/metrics/,
      metrics('etcd_server_is_leader 1', 'etcd_mvcc_db_total_size_in_bytes 1.073741824e+09'),
    )
    .answer(({ args }) => args.slice(3).join(' ') === 'on master2 df -Pk /var/lib/etcd', disk);
}

describe('a new master, with a large database in the cluster', () => {
  it('does not become a member if the database fits, but not its log', async () => {
    const host = leader(free(1024 + 383));
    await expect(apply(steps, host)).rejects.toMatchObject({ report: { code: 'member-no-room' } });
    expect(host.who).toEqual(['master1']);
  });

  it.each([
    ['both fit', free(1024 + 384)],
    ['kubectl exec is denied', { code: 1, stderr: 'Error from server (Forbidden)' }],
  ])('becomes a member if %s', async (_, disk) => {
    const host = leader(disk);
    await apply(steps, host);
    expect(host.who).toEqual(['master1', 'master2']);
  });

  it('is not refused for the space that its own database has taken', async () => {
    const host = leader(free(1500));
    await apply(steps.slice(0, 2), host);
    expect(await apply(steps, leader(free(400)).take(host))).toEqual(['etcd-promote-master2']);
  });

  it('does not keep an alarm from being cleared', async () => {
    const host = leader(free(1));
    const view = { ...(await etcdView(host, MASTERS)), alarms: [{ member: '1', kind: 'NOSPACE' }] };
    expect(await noRoomForMember(host, view, SECOND)).toBeUndefined();
  });

  it.each([
    [4, /^Timed out/, /Timed out/],
    [5, /^Stopped waiting/, /failed 5 times to receive/],
    [14, /^Stopped waiting/, /failed 14 times to receive/],
  ])('ends the wait as expected after %i failed transfers', async (failures, wait, diagnosis) => {
    const host = leader(free(9000))
      .respond(/10\.0\.0\.2:\d+\/health/, answer('{"health":"false"}', 503))
      .respond(
        /10\.0\.0\.2:\d+\/metrics/,
        metrics(
          `etcd_network_snapshot_receive_failures{From="6ab4363cb38d2fba"} ${failures}`,
          'etcd_network_snapshot_receive_inflights_total{From="6ab4363cb38d2fba"} 1',
        ),
      );
    const { report } = (await apply(steps, host).catch((error: unknown) => error)) as Failure;
    expect(report.message).toMatch(wait);
    expect((await steps[1]?.diagnose?.(host, report))?.message).toMatch(diagnosis);
    expect((await askMember(host, SECOND)).reason).toContain(`attempt ${failures + 1}`);
  });

  it('also ends the wait with etcd 3.3.10, which has no learners, and counts only failed transfers', async () => {
    const host = leader(free(9000))
      .respond(/10\.0\.0\.2:\d+\/health/, answer('{"health":"false"}', 503))
      .respond(/10\.0\.0\.2:\d+\/metrics/, metrics('etcd_network_snapshot_receive_failures{From="6a"} 5'));
    host.broken.add('master2');
    const { report } = (await apply(withoutLearners, host).catch((error: unknown) => error)) as Failure;
    expect(report.message).toMatch(/^Stopped waiting/);
    expect((await withoutLearners[1]?.diagnose?.(host, report))?.hint).toContain(
      'has space for the database',
    );
  });
});

it('the metrics are not read for a member that has been added', async () => {
  const host = new EtcdHost();
  await apply(steps, host);
  const before = host.calls.length;
  await apply(steps, host);
  const paths = host.calls.slice(before).map(({ what }) => what.replace(/.*\//, ''));
  expect(paths).toContain('health');
  expect(paths).not.toContain('metrics');
});
