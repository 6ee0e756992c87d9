import { expect, it } from 'vitest';
import { withOverrides } from '../../source/engine/host';
import { readDockerInfo } from '../../source/runtime/docker/containers';
import { FakeHost } from '../support/fake-host';

const running = (driver: string) => ({ ServerVersion: '20.10.24', CgroupDriver: driver });

it.each([
  ['is used if allowed', running('cgroupfs'), 'cached', 'cgroupfs'],
  ['is not used otherwise', running('cgroupfs'), undefined, 'systemd'],
  ['is not used if docker was still starting', { ServerErrors: ['Cannot connect'] }, 'cached', 'systemd'],
] as const)('an earlier answer of docker info %s', async (_, earlier, age, driver) => {
  const host = withOverrides(new FakeHost(), {
    query: (__, options) => {
      const answer = options?.cachedFor === '/var/run/docker.pid' ? earlier : running('systemd');
      return Promise.resolve({ code: 0, stdout: JSON.stringify(answer), stderr: '' });
    },
  });
  expect((await readDockerInfo(host, age))?.cgroupDriver).toBe(driver);
});
