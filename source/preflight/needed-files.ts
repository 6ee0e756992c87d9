import { posix } from 'node:path';
import { allFlagsIn, flagsIn } from '../formats/static-pod';
import { caution, check, orOk, warning, type Check, type Findings } from '../engine/check';
import { listed } from '../engine/format';
import type { HostReader } from '../engine/host';
import { hostnameOf, readText, readTexts } from '../hosts/ask';
import {
  APISERVER_MANIFEST,
  CONTROL_PLANE_MANIFESTS,
  ETCD_CLUSTER_MANIFEST,
  ETCD_INIT_MANIFEST,
} from '../hosts/paths';
import type { Master } from '../inputs/master';
import type { Settings } from '../inputs/settings';
import { etcdManifests, withCorruptCheck } from '../kubernetes/etcd/manifests';
import { masterFilesOf } from '../kubernetes/masters/files';

/** Flags with a file that a program reads when it starts. */
const READ = /(?:^|-)(?:file|config|kubeconfig|authority)$/;

/** Files that an AdmissionConfiguration names, relative to itself (k8s.io/apiserver, pkg/admission/config.go). */
async function pluginFiles(host: HostReader): Promise<readonly string[]> {
  const path = flagsIn(await readText(host, APISERVER_MANIFEST)).get('admission-control-config-file');
  if (path === undefined) return [];
  const named = (await readText(host, path)).matchAll(/^[ "-]*(?:path|kubeConfigFile)"?: *["']?([^\s"']+)/gm);
  return [...named].map(([, file = '']) => posix.resolve(posix.dirname(path), file));
}

/** A new member's manifest is not a copy of this one. */
async function addedEtcdFlags(host: HostReader, settings: Settings, here: Master): Promise<Findings> {
  const generated = flagsIn(withCorruptCheck(etcdManifests(settings, [here], 0).cluster));
  const own = await Promise.all(
    [ETCD_CLUSTER_MANIFEST, ETCD_INIT_MANIFEST].map(path => readText(host, path)),
  );
  const added = [...new Set(own.flatMap(allFlagsIn).map(({ name }) => name))].filter(
    name => !generated.has(name),
  );
  if (added.length === 0) return [];
  return caution(
    `etcd here runs with ${listed(added.map(name => `--${name}`))}, which new members may not get`,
    `After the run, repeat your edits in ${ETCD_CLUSTER_MANIFEST} where they are missing, on one master at a time.`,
  );
}

/**
 * New masters get this master's manifests and the standard files.
 * They do not get files that a site has added, such as a CA for OIDC or a key that encrypts Secrets.
 */
export function neededFiles(settings: Settings): Check {
  return check('needed-files', 'Control plane files', async host => {
    const here = { hostname: await hostnameOf(host), address: '' };
    const written = masterFilesOf(settings, [here], 0, 'end').map(({ path }) => path);
    const texts = await readTexts(host, CONTROL_PLANE_MANIFESTS);
    const needed = texts
      .flatMap(allFlagsIn)
      .flatMap(({ name, value }) => (READ.test(name) && value.startsWith('/') ? [value] : []));
    const missing = [...new Set([...needed, ...(await pluginFiles(host))])].filter(
      path => !written.includes(path),
    );
    const files = warning(
      `the control plane here reads ${listed(missing)}, which new masters do not get`,
      'Copy them to the same place there before you continue: without them, its programs do not start.',
    );
    return orOk(
      [missing.length === 0 ? [] : files, await addedEtcdFlags(host, settings, here)],
      'new masters get all of them',
    );
  });
}
