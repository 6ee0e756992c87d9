import { expect, it } from 'vitest';
import { HOST_VARIABLES, KUBELET_ADDRESS_DROP_IN, REPOSITORY_FILE } from '../../../source/hosts/paths';
import { acceptsUnsigned, readSite, recordSite } from '../../../source/steps/node/site-record';
import { lookedUpHost, settings } from '../../inputs/load-settings';
import { apply } from '../../support/apply';
import { El7 } from './el7';

const R = 'DOCKER_REGISTRY=r.example\n';

it('a host remembers that it accepts unsigned packages, until a run says no', async () => {
  const host = new El7();
  const after = async text => {
    await apply([recordSite(await settings({ text: R + text }))], host);
    return acceptsUnsigned(host, {});
  };
  expect(await after('')).toBe(false);
  expect(await after('YUM_REPOSITORY_UNSIGNED=yes')).toBe(true);
  expect(await after('')).toBe(true);
  expect(await after('YUM_REPOSITORY_UNSIGNED=no')).toBe(false);
});

it("a host remembers the path of the registry's password file, and keeps the operator's line", async () => {
  const text = `${R}DOCKER_REGISTRY_USER=puller\nDOCKER_REGISTRY_PASSWORD_FILE='/etc/my site/pull'\n`;
  const site = await settings({ text, host: lookedUpHost().put('/etc/my site/pull', 'hunter2', 0o600) });
  const host = new El7({ [HOST_VARIABLES]: 'YUM_REPOSITORY_UNSIGNED=yes\n' });
  await apply([recordSite(site)], host);
  expect((await readSite(host)).DOCKER_REGISTRY_PASSWORD_FILE).toBe('/etc/my site/pull');
  expect(await acceptsUnsigned(host, {})).toBe(true);
});

const REPOSITORY = 'https://m.example/el$releasever?token=s3cr3t';

it('only root reads the record, and it outlasts a run that names no repository', async () => {
  const host = new El7();
  const given = await settings({ text: `${R}YUM_REPOSITORY='${REPOSITORY}'\nNODE_SUBNET=10.0.0.0/24\n` });
  await apply([recordSite(given)], host);
  expect((await host.stat(HOST_VARIABLES))?.mode).toBe(0o600);
  expect(await readSite(host)).toMatchObject({ YUM_REPOSITORY: REPOSITORY, NODE_SUBNET: '10.0.0.0/24' });
  await apply([recordSite(await settings({ text: R }))], host);
  const site = await readSite(host);
  expect([site.YUM_REPOSITORY, site.NODE_SUBNET]).toEqual([REPOSITORY, undefined]);
});

it('is migrated from the files of an earlier release, and a new host gets a copy', async () => {
  const master = new El7({
    [REPOSITORY_FILE]: `[kube-el7-install]\nbaseurl=${REPOSITORY}\n`,
    [KUBELET_ADDRESS_DROP_IN]: 'ExecStartPre=/bin/sh kubelet-address.sh "10.0.0.0/24" x\n',
  });
  const worker = new El7();
  await apply([recordSite({ ...(await settings({})), site: await readSite(master) })], worker);
  expect(await readSite(worker)).toEqual({ YUM_REPOSITORY: REPOSITORY, NODE_SUBNET: '10.0.0.0/24' });
});

it('of a later format is refused', async () => {
  const host = new El7({ [HOST_VARIABLES]: 'FORMAT=2\n' });
  await expect(readSite(host)).rejects.toMatchObject({ report: { code: 'later-format' } });
});
