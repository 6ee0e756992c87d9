import { resolve } from 'node:path';
import { EXIT } from '../../../engine/exit-codes';
import { LocalHost } from '../../../hosts/local';
import { registryAddress } from '../../../inputs/registry-address';
import type { RawInputs } from '../../../inputs/load';
import type { Settings } from '../../../inputs/settings';
import { shownProblem } from '../../../inputs/variables-file';
import type { Arguments } from '../../../installer';
import { usedImages } from '../../../registry/needed';
import { table } from '../../../engine/format';
import { runtimeOn } from '../../../runtime';
import { printResult, type ProcessContext, siteSettings } from '../../../run/process-context';
import { kubeadmLines, onlyOfKubeadm } from './kubeadm';
import { originOf } from './registries';

/** These commands do not use the site's registry and may run outside the site, so its CA and login files may be missing. */
const OUTSIDE = ['images list', 'images save', 'bundle create'];

/** Runs something with the settings, or reports what is wrong with them. Returns the exit code. */
export async function withSettings(
  args: Arguments,
  context: ProcessContext,
  run: (settings: Settings, host: LocalHost, inputs: RawInputs) => Promise<number>,
): Promise<number> {
  const host = new LocalHost();
  const { address } = originOf(args.from);
  const fault = address === undefined ? undefined : registryAddress(address);
  const login = address?.includes('@') === true && {
    wrong: 'has an @',
    right: `the registry without a login; \`${(await runtimeOn(host)).name} login\` stores one`,
  };
  const wrong =
    fault && shownProblem({ field: '--from', value: args.from ?? '', where: 'flag', ...fault, ...login });
  const needs = OUTSIDE.includes(args.command) ? ({ registry: 'name' } as const) : {};
  const site = await siteSettings(args, context, host, wrong && [wrong], needs);
  return site === undefined ? EXIT.invalid : run(site.settings, host, site.inputs);
}

export function list(args: Arguments, context: ProcessContext): Promise<number> {
  return withSettings(args, context, async (settings, host) => {
    const images = usedImages(settings).map(({ role, image }) => ({ role, image }));
    const rows = table([['RUNS', 'IMAGE'], ...images.map(({ role, image }) => [role, image])]);
    const more = await onlyOfKubeadm(host, settings);
    printResult(args, context, { kubernetes: settings.kubeVersion, images, onlyOfKubeadm: more }, [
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

export function copy(args: Arguments, context: ProcessContext): Promise<number> {
  return withSettings(args, context, async (settings, host) =>
    (await import('./copies')).copyImages({ args, context, settings, host }),
  );
}

export function save(args: Arguments, context: ProcessContext): Promise<number> {
  return withSettings(args, context, async (settings, host) =>
    (await import('./copies')).saveImages({ args, context, settings, host }, fileIn(args, context)),
  );
}

export function load(args: Arguments, context: ProcessContext): Promise<number> {
  return withSettings(args, context, async (settings, host) =>
    (await import('./copies')).loadImages({ args, context, settings, host }, fileIn(args, context)),
  );
}

/** The file that the command line names. */
export function fileIn({ words: [file = ''] = [] }: Arguments, { workingDirectory }: ProcessContext): string {
  return resolve(workingDirectory, file);
}
