import { notChecked, check, ok, orOk, warning, type Check } from '../engine/check';
import { KUBELET_LOGIN } from '../hosts/paths';
import type { Registry, Settings } from '../inputs/settings';
import { imagesMissing } from '../registry/presence';
import { runtimeOn } from '../runtime';
import { loginsDiffer, registryOf, storedLogin } from '../steps/node/registry-login';

/** The other checks use the runtime's login, which `docker login` changes alone. Both may be valid, so the kubelet's is tried. */
export function kubeletLogin({ registry: { address }, images }: Settings): Check {
  return check('kubelet-login', "The kubelet's login", async host => {
    const by = await runtimeOn(host);
    const site = { address, plainHttp: false };
    const login = await storedLogin(host, site, KUBELET_LOGIN);
    if (login === undefined || !(await loginsDiffer(host, site, by.loginFile)))
      return ok('no different login is stored');
    const registry = await registryOf(host, site, by);
    const missingIn = (one: Registry) => imagesMissing(host, one, [images['kube-proxy']], by);
    if ((await missingIn(registry)).length > 0)
      return notChecked(
        "the kubelet's login",
        `${by.name} cannot pull either`,
        'Repair that first, and check again.',
      );
    const missing = await missingIn({ ...registry, login });
    const found = missing.map(({ image, message }) =>
      warning(
        `the kubelet cannot pull ${image}: ${message}. Its login in ${KUBELET_LOGIN} differs from the one in ${by.loginFile}`,
        'Put the current password into the file of DOCKER_REGISTRY_PASSWORD_FILE, and run `kube-el7-install prepare` on every node. See "A new password or CA" in docs/registry.md.',
      ),
    );
    return orOk(found, 'the registry accepts it');
  });
}
