import { firstMaster, type FirstMaster } from '../../fakes/new-cluster';
import { HostWith, type FakeHost } from '../../support/fake-host';

export const MASTER = { hostname: 'master1', address: '10.0.0.1' };

/** A stand-in for a prepared EL7 host. Its docker, kubelet, kubeadm and kubectl do what the steps need; test/lab has the real ones. */
export class ClusterHost extends HostWith<FirstMaster> {
  constructor(files: ConstructorParameters<typeof FakeHost>[0] = {}) {
    super(files);
    firstMaster(this);
  }

  copy(): ClusterHost {
    return new ClusterHost().take(this);
  }
}
