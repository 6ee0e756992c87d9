import { check, ok, warning, type Check } from '../../../engine/check';
import { KUBELET_LOGIN } from '../../../hosts/paths';
import { runtimeHere } from '../../../inputs/container-runtime';
import type { Settings } from '../../../inputs/settings';
import { RUNTIMES } from '../../../runtime';
import { loginsDiffer } from '../prepare/runtime';

/** The registry is checked with the runtime's login, which `docker login` changes alone. It only warns, because both may be valid. */
export function kubeletLogin({ registry }: Settings): Check {
  return check('kubelet-login', "The kubelet's login", async host => {
    const { loginFile } = RUNTIMES[await runtimeHere(host)];
    if (!(await loginsDiffer(host, registry, loginFile))) return ok('no different login is stored');
    return warning(
      `the kubelet's login for ${registry.address} in ${KUBELET_LOGIN} differs from the one in ${loginFile}; if it is outdated, the kubelet cannot pull images`,
      'Put the current password into the file of DOCKER_REGISTRY_PASSWORD_FILE, and run `kube-el7-install prepare` on every node. See "A new password or CA" in docs/registry.md.',
    );
  });
}
