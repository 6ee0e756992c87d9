import type { Master } from '../../../source/inputs/master';
import { FakeControlPlane } from '../../fakes/control-plane';
import { installedMaster, type InstalledMaster } from '../../fakes/installed-master';
import { HostWith } from '../../support/fake-host';
import type { Installed } from '../readd/installed';

/** One of three masters whose servers present their certificates, and reject expired ones. */
export class RenewHost extends HostWith<InstalledMaster & FakeControlPlane> {
  constructor(installed: Installed, here?: Master) {
    super();
    const { daemon } = installedMaster(this, installed, here);
    this.use(new FakeControlPlane(this, daemon));
  }

  copy(): RenewHost {
    return new RenewHost(this.installed, this.here).take(this);
  }
}
