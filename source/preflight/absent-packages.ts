import { fatal, type Finding } from '../engine/check';
import { KUBERNETES_PACKAGES } from '../packages/sources';
import { nameOf } from '../steps/node/packages';

/** Where a host gets its packages. */
type Route = 'bundle' | 'site' | 'public';

const IN_EXTRAS =
  "docker is in EL7's extras (on RHEL: subscription-manager repos --enable=rhel-7-server-extras-rpms; on Oracle Linux: yum-config-manager --enable ol7_addons); docker-ce works, too, if it is installed first.";
const AT_DOCKER =
  "containerd.io is in Docker's repository, https://download.docker.com/linux/centos/7/x86_64/stable.";
const FROM_BINARIES =
  "`kube-el7-install rpms build` creates Kubernetes' packages from the official binaries.";

/** One finding for all packages that yum does not find. `offer` has the other versions of each, by name. */
export function absent(
  specifications: readonly string[],
  offer: ReadonlyMap<string, readonly string[]>,
  route: Route,
): Finding {
  const names = specifications.map(nameOf);
  const available = names.flatMap(name => {
    const versions = offer.get(name) ?? [];
    return versions.length === 0 ? [] : [{ name, versions: versions.join(', ') }];
  });
  const others = [...new Set(available.map(({ versions }) => versions))].map(versions => {
    const which = available.filter(one => one.versions === versions).map(({ name }) => name);
    return `; available${names.length > 1 ? ` for ${which.join(', ')}` : ''}: ${versions}`;
  });
  const lacks = route === 'bundle' ? "this host's bundle does not have" : 'no repository offers';
  return fatal(`${lacks} ${specifications.join(', ')}${others.join('')}`, wayOut(names, route));
}

function wayOut(names: readonly string[], route: Route): string {
  const them = names.length === 1 ? 'it' : 'them';
  if (route === 'bundle')
    return `Copy a bundle that has ${them} to this host, and run here: \`kube-el7-install bundle unpack FILE\``;
  const ofKubernetes = names.some(name => KUBERNETES_PACKAGES.includes(name));
  const ways =
    route === 'public'
      ? [ofKubernetes ? 'Choose a version that is available.' : `Enable a repository that has ${them}.`]
      : [
          `With Internet access, add --external or set PACKAGE_SOURCES=public, and the installer adds the public sources. Otherwise, name a repository that has ${them} in YUM_REPOSITORY; if one has ${them}, check its includepkgs=.`,
          ofKubernetes ? FROM_BINARIES : '',
          names.includes('containerd.io') ? AT_DOCKER : '',
        ];
  return [...ways, names.includes('docker') ? IN_EXTRAS : ''].filter(way => way !== '').join(' ');
}
