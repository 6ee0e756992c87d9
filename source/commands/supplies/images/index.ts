import { EXIT } from '../../../engine/exit-codes';
import { table } from '../../../engine/format';
import { LocalHost } from '../../../hosts/local';
import type { RawInputs } from '../../../inputs/load';
import { registryAddress } from '../../../inputs/registry-address';
import type { Settings } from '../../../inputs/settings';
import { shownProblem } from '../../../inputs/variables-file';
import { usedImages } from '../../../registry/needed';
import { printResult, type ProcessContext, siteSettings } from '../../../run/process-context';
import { kubeadmLines, onlyOfKubeadm } from './kubeadm';
import { originOf } from './registries';
import type { ImagesRequest, ArchiveRequest } from './request';

/** Runs a command with the settings, or reports what is wrong with them. Returns the exit code. */
export async function withSettings(
  request: ImagesRequest,
  context: ProcessContext,
  run: (settings: Settings, host: LocalHost, inputs: RawInputs) => Promise<number>,
): Promise<number> {
  const host = new LocalHost();
  const { address } = originOf(request.from);
  const fault = address === undefined ? undefined : registryAddress(address);
  const login = address?.includes('@') === true && {
    wrong: 'has an @',
    right: 'the registry without a login; `docker login` stores one',
  };
  const wrong =
    fault && shownProblem({ field: '--from', value: request.from ?? '', where: 'flag', ...fault, ...login });
  const needs = request.outsideSite ? ({ registry: 'name' } as const) : {};
  const site = await siteSettings(request.site, context, host, wrong && [wrong], needs);
  return site === undefined ? EXIT.invalid : run(site.settings, host, site.inputs);
}

export function list(request: ImagesRequest, context: ProcessContext): Promise<number> {
  return withSettings(request, context, async (settings, host) => {
    const images = usedImages(settings).map(({ role, image }) => ({ role, image }));
    const rows = table([['RUNS', 'IMAGE'], ...images.map(({ role, image }) => [role, image])]);
    const more = await onlyOfKubeadm(host, settings);
    printResult(request, context, { kubernetes: settings.kubeVersion, images, onlyOfKubeadm: more }, [
      ...rows,
      ...kubeadmLines(more),
      ...withoutVip(settings),
    ]);
    return EXIT.done;
  });
}

/** The flag that is easily forgotten here. */
export function withoutVip({ vip }: Settings): readonly string[] {
  return vip === undefined ? ['', 'With --vip, keepalived is needed too: give the same flags here.'] : [];
}

export function copy(request: ImagesRequest, context: ProcessContext): Promise<number> {
  return withSettings(request, context, async (settings, host) =>
    (await import('./copies')).copyImages({ request, context, settings, host }),
  );
}

export function save(request: ArchiveRequest, context: ProcessContext): Promise<number> {
  return withSettings(request, context, async (settings, host) =>
    (await import('./copies')).saveImages({ request, context, settings, host }, request.file),
  );
}

export function load(request: ArchiveRequest, context: ProcessContext): Promise<number> {
  return withSettings(request, context, async (settings, host) =>
    (await import('./copies')).loadImages({ request, context, settings, host }, request.file, request.key),
  );
}
