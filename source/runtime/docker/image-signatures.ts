import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { list, object, parseObject, text } from '../../engine/json';
import { readText } from '../../hosts/ask';
import { registryName } from '../../inputs/images';
import type { Registry } from '../../inputs/settings';
import { valuesOf } from './containers';

const POLICY = '/etc/containers/policy.json';

/**
 * Why EL7's own docker would not pull from a registry. It verifies signatures by default. Its package disables that in OPTIONS, which
 * sites replace (projectatomic/docker, --signature-verification).
 */
export async function signatureProblem(
  host: HostReader,
  registry: Registry,
  { json, flags }: { readonly json: string; readonly flags: string },
): Promise<Omit<FailureReport, 'code'> | undefined> {
  const [flag = ''] = valuesOf(flags, 'signature-verification');
  const off = /^(?:0|f|false)$/i.test(flag) || parseObject(json)?.['signature-verification'] === false;
  if (off || !flags.includes('dockerd-current')) return undefined;
  const content = await readText(host, POLICY);
  const policy = parseObject(content);
  // Docker's package depends on the one with that file, so it exists.
  if (content === '') return undefined;
  const rejects =
    policy && requirements(policy, registry).some(one => text(object(one)['type']) === 'reject');
  if (rejects === false) return undefined;
  return {
    message: `docker pulls no image from ${registry.address}, because it verifies signatures, and ${POLICY} ${rejects ? 'does not allow any from there' : 'is not a JSON object'}.`,
    hint: `Allow ${registry.address} in ${POLICY}, or add --signature-verification=false to OPTIONS in /etc/sysconfig/docker and restart docker. Then run again.`,
  };
}

/** The policy's requirements for the longest matching prefix of the name (containers/image, requirementsForImageRef). */
function requirements(policy: Readonly<Record<string, unknown>>, registry: Registry): readonly unknown[] {
  const scopes = object(object(policy['transports'])['docker']);
  const [, ...path] = registry.address.split('/');
  const names = [registryName(registry), ...path].map((_, at, all) => all.slice(0, at + 1).join('/'));
  const found = [...names.reverse(), ''].find(name => scopes[name] !== undefined);
  return list(found === undefined ? policy['default'] : scopes[found]);
}
