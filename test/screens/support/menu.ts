import type { Offers, HostState } from '../../../source/screens/offers';
import { FakeInstaller } from './fake-installer';
import { MASTER, Opened } from './opened';

interface At {
  readonly columns?: number;
  readonly rows?: number;
  readonly hostState?: HostState;
  readonly offers?: Partial<Offers>;
  readonly env?: Readonly<Record<string, string>>;
}

export function menu(at: At, ...diagnoses: FakeInstaller['diagnoses']): Opened {
  const { hostState = MASTER, offers = {}, ...size } = at;
  const installer = new FakeInstaller();
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
  installer.diagnoses = diagnoses;
  return new Opened({
    ...size,
    installer,
    opening: { kind: 'menu', hostState },
    offers: {
      supportBundle: () => Promise.resolve('/root/kube-el7-install-support.tar.gz'),
      hostState: () => Promise.resolve(hostState),
      ...offers,
    },
  });
}
