import { expect, it } from 'vitest';
import { openInstaller } from '../../../source/commands/run/installation';
import { FakeHost } from '../../support/fake-host';
import { given, portsOn, recipeOf } from './ports';

it('the questions offer the versions in YUM_REPOSITORY, which a new host does not have yet', async () => {
  const host = new FakeHost({ '/site/variables': 'YUM_REPOSITORY=file:///srv/rpms\n' })
    .answer(/^yum /, { code: 1 })
    .answer(
      /^bash -c [^]*baseurl=file:\/\/\/srv\/rpms[^]* list kubelet$/,
      'Available Packages\nkubelet.x86_64 1.21.14-0 kube-el7-install\n',
    );
  const { installer } = await openInstaller(given, recipeOf(), portsOn(host));
  expect(await installer.versionsOnOffer()).toEqual(['1.21.14']);
});
