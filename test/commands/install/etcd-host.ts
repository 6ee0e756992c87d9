import { FakeEtcd } from '../../fakes/etcd';
import { FakeEtcdTurns } from '../../fakes/etcd-turns';
import { HostWith } from '../../support/fake-host';

export { MASTERS } from '../../fakes/etcd';

/** A stand-in for master1 of a cluster whose etcd grows. */
export class EtcdHost extends HostWith<FakeEtcd & FakeEtcdTurns> {
  constructor() {
    super({ '/etc/kubernetes/manifests/etcd-init.yaml': 'kind: Pod\n' });
    this.use(new FakeEtcdTurns(this, this.use(new FakeEtcd(this))));
  }

  copy(): EtcdHost {
    return new EtcdHost().take(this);
  }
}
