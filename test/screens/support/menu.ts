import type { Offers, Standing } from '../../../source/screens/offers';
import { FakeInstaller } from './fake-installer';
import { MASTER, Opened } from './opened';

interface At {
  readonly columns?: number;
  readonly rows?: number;
  readonly standing?: Standing;
  readonly offers?: Partial<Offers>;
  readonly env?: Readonly<Record<string, string>>;
}

export function menu(at: At, ...diagnoses: FakeInstaller['diagnoses']): Opened {
  const { standing = MASTER, offers = {}, ...size } = at;
  const installer = new FakeInstaller();
  installer.defaults = { ...installer.defaults, DOCKER_REGISTRY: 'r' };
  installer.diagnoses = diagnoses;
  return new Opened({
    ...size,
    installer,
    opening: { kind: 'menu', standing },
    offers: {
      supportBundle: () => Promise.resolve('/root/kube-el7-install-support.tar.gz'),
      standing: () => Promise.resolve(standing),
      ...offers,
    },
  });
}
