import { beforeAll, describe, expect, it } from 'vitest';
import { restoreStages } from '../../../source/steps/restore/stages';
import { attemptFor, type Attempt } from '../../../source/snapshots/attempt';
import { TAKEN_BACK_KEY } from '../../../source/kubernetes/masters/secret';
import { recorded, recordOf } from '../../diagnosis/recorded';
import { apply as restore, RestoreHost, SNAPSHOT, withSnapshot } from '../../steps/restore/restore-host';

beforeAll(async () => {
  await recorded();
});

const DATABASE = '/var/lib/etcd/member/snap/db';

describe('the last remaining member in a rollback', () => {
  /** Its etcd has a quorum, and so is healthy. */
  function healthy(): RestoreHost {
    return withSnapshot(new RestoreHost(recordOf(3))).put(DATABASE, 'of a new cluster, revision 900', 0o600);
  }

  async function stagesFor(host: RestoreHost, more: Partial<Attempt>) {
    const source = { id: SNAPSHOT, revision: 500, time: '', loss: '' };
    const attempt = { ...(await attemptFor(host, source, 900)), ...more };
    return restoreStages(host.record, source, { attempt });
  }

  it('is not restored while it is healthy, unless a rollback was requested', async () => {
    const host = healthy();
    await expect(restore(await stagesFor(host, {}), host)).rejects.toThrow(/is healthy and has a quorum/);
  });

  it('gets a revision above the writes that came after the plan', async () => {
    const host = healthy();
    const stages = await stagesFor(host, { rollsBack: 'snapshot restore' });
    host.put(DATABASE, 'of a new cluster, revision 7000', 0o600);
    await restore(stages, host);
    expect(host.annotation).toContain('revision 500');
    expect(Number(/revision (\d+)/.exec(host.etcd ?? '')?.[1])).toBeGreaterThan(7000);
  });

  it('stores the version of the reverted upgrade for each master again', async () => {
    const host = healthy();
    await restore(await stagesFor(host, { rollsBack: 'snapshot restore', takenBack: '1.21.2' }), host);
    expect([...host.secrets.values()].map(one => one.get(TAKEN_BACK_KEY))).toEqual(Array(3).fill('1.21.2'));
  });

  it('is not replaced if another member answers after etcd here has stopped', async () => {
    const host = healthy();
    const back = restore(await stagesFor(host, { rollsBack: 'snapshot restore' }), host, (_, { id }) => {
      if (id === 'restore-data') host.others.add('10.0.0.2');
    });
    await expect(back).rejects.toMatchObject({ report: { code: 'quorum-not-lost' } });
    expect(host.text(DATABASE)).toContain('revision 900');
  });
});
