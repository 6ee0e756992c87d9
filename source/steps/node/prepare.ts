import { after, parallel } from '../../engine/schedule';
import type { Step } from '../../engine/step';
import type { Settings } from '../../inputs/settings';
import { firewalld } from './firewalld';
import { recordSite } from './site-record';
import { kernelModules } from './kernel-modules';
import { kubectlProfile } from './kubectl';
import { kubelet } from './kubelet';
import { flannelRestart, nameResolution, networkManager, vxlanChecksums } from './network';
import { packageSources } from './package-sources';
import { packages } from './packages';
import { runtimeConfiguration, runtimeService } from './runtime';
import { selinux } from './selinux';
import { swap } from './swap';
import { yumRepository } from './yum-repository';
import { registryLogin } from './registry-login';
import { sysctls } from './sysctls';

/** The steps of the stage "Prepare host", the same for masters, workers and their machine image. */
export function prepareSteps(settings: Settings): readonly Step[] {
  const { yumRepository: repository, registry } = settings;
  const offered = repository === undefined ? [] : [yumRepository(settings, repository)];
  const sources = after(offered, packageSources(settings));
  const installed = after([offered, sources], packages(settings));
  const permissive = selinux();
  const loaded = kernelModules();
  const set = after([loaded], sysctls());
  // After the packages, because the service's flags are known only then.
  const configured = after([installed], runtimeConfiguration(settings));
  const opened = firewalld(settings);
  // docker 20.10 reloads firewalld at its first start (setupDockerZone), which drops rules that are not permanent yet.
  const runs = after([permissive, set, configured, opened], runtimeService(settings));
  return parallel(
    offered,
    sources,
    installed,
    permissive,
    swap(),
    loaded,
    set,
    opened,
    networkManager(),
    flannelRestart(),
    settings.facts.vxlanChecksums ? after([installed], vxlanChecksums()) : [],
    nameResolution(settings),
    kubectlProfile(),
    configured,
    registry.login === undefined ? [] : registryLogin(settings, registry.login),
    recordSite(settings),
    runs,
    after([runs], kubelet(settings)),
  );
}
