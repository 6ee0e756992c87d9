import type { Master } from '../../../source/inputs/master';
import { installedMaster, type InstalledMaster } from '../../fakes/installed-master';
import { HostWith } from '../../support/fake-host';
import type { Installed } from './installed';

/** A fake of one of three masters with a healthy etcd. The cluster stores what it gets, and masters apply it at once. */
export class ReaddHost extends HostWith<InstalledMaster> {
  constructor(installed: Installed, here?: Master) {
    super();
    installedMaster(this, installed, here);
  }

  copy(): ReaddHost {
    return new ReaddHost(this.installed, this.here).take(this);
  }
}
