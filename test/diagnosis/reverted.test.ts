import { beforeAll, expect, it } from 'vitest';
import { examine } from '../../source/diagnosis/examine';
import { diagnosisOf } from '../../source/diagnosis/diagnose';
import { certified } from '../commands/certs/certified';
import type { Installed } from '../commands/readd/installed';
import { ReaddHost } from '../commands/readd/readd-host';
import { cluster, OLD } from './examined-cluster';

const UNKNOWN_CA = { error: 'unable to verify the first certificate' };

let made: Installed;

beforeAll(async () => {
  made = await certified({ age: 0 });
}, 120_000);

const alone = () =>
  new ReaddHost(made)
    .respond(/:(?:2379|2380|2381|6443)\//, { error: 'connect ECONNREFUSED' })
    .answer(/^docker ps /, '');

it('offers no restore on a master whose CAs the others do not have', async () => {
  const found = await examine(alone().respond(/0\.[23]:23\d\d\//, UNKNOWN_CA));
  expect(found?.verdict).toBe('wait');
  expect(found?.hint).toContain('doctor` on master2');
  expect(found?.hint).not.toContain('reset');
});

it('says on a healthy master how to replace that one', async () => {
  const found = await examine(new ReaddHost(made).respond(/0\.3:23\d\d\//, UNKNOWN_CA));
  expect(found?.hint).toMatch(/^If master3 .*reset --accept-data-loss` there/);
});

it('does not advise an unhealthy master to remove a member that it does not know', () => {
  const added = { id: 'c4', name: 'master4', peerUrls: ['https://10.0.0.4:2380'], learner: false };
  const found = diagnosisOf(cluster([['corrupt', OLD], 'healthy', 'healthy'], { unknownMembers: [added] }));
  expect(found.hint).toBe('Run this on a healthy master: master2 and master3.');
});

it('opens no data while docker hangs', async () => {
  const host = alone()
    .answer(/^docker ps /, { code: 124 })
    .answer(/^systemctl show /, 'LoadState=loaded\nActiveState=active\n');
  const found = await examine(host);
  expect([found?.verdict, found?.sources]).toEqual(['wait', undefined]);
  expect(found?.hint).toContain('systemctl restart docker');
});
