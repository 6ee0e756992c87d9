import { expect, it } from 'vitest';
import { openInstaller } from '../../source/run/installation';
import { FakeHost } from '../support/fake-host';
import { inputOf } from '../support/yum';
import { given, portsOn, recipeOf } from './ports';

it('the wizard offers the versions in YUM_REPOSITORY before the host is set up for it', async () => {
  const host = new FakeHost({ '/site/variables': 'YUM_REPOSITORY=file:///srv/rpms\n' })
    .answer(/^yum /, { code: 1 })
    .answer(
      ({ args, input }) =>
        args.at(-1) === 'kubelet' && inputOf({ input }).includes('baseurl=file:///srv/rpms'),
      'Available Packages\nkubelet.x86_64 1.21.14-0 kube-el7-install\n',
    );
  const { installer } = await openInstaller(given, recipeOf(), portsOn(host));
  expect(await installer.versionsOnOffer()).toEqual(['1.21.14']);
});
