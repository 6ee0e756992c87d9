import type { Master } from '../../../source/inputs/master';
import { FakeEtcdStorage, type Release } from '../../fakes/etcd-storage';
import { installedMaster, type InstalledMaster } from '../../fakes/installed-master';
import { HostWith } from '../../support/fake-host';
import type { Installed } from './installed';

/** One of three masters whose etcd can have alarms. */
export class AlarmedHost extends HostWith<InstalledMaster & FakeEtcdStorage> {
  constructor(installed: Installed, here?: Master, release: Release = '3.4.23') {
    super();
    const { etcd } = installedMaster(this, installed, here);
    this.use(new FakeEtcdStorage(this, etcd, release));
  }

  copy(): AlarmedHost {
    return new AlarmedHost(this.installed, this.here, this.release).take(this);
  }
}
