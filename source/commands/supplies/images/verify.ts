import { fatal, type Finding } from '../../../engine/check';
import { EXIT } from '../../../engine/exit-codes';
import { failureIn } from '../../../engine/failure';
import type { HostReader } from '../../../engine/host';
import type { Master } from '../../../inputs/master';
import type { Settings } from '../../../inputs/settings';
import { seenImages } from '../../../preflight/images';
import { identity } from '../../../preflight/ssh';
import { usedImages } from '../../../registry/needed';
import { otherHosts } from '../../../run/other-hosts';
import { printResult, type ProcessContext } from '../../../run/process-context';
import { withoutVip, withSettings } from '.';
import type { ImagesRequest } from './request';

/** What one host finds; an image that it cannot pull has no digest. */
interface Verified {
  readonly images: readonly { readonly role: string; readonly image: string; readonly digest?: string }[];
  readonly problems: readonly Pick<Finding, 'message' | 'fix'>[];
}

/** The preflight's check of images, by itself; with --ssh also from the other masters. */
export function verify(request: ImagesRequest, context: ProcessContext): Promise<number> {
  return withSettings(request, context, async (settings, host) => {
    const here = await verifiedOn(host, settings);
    const others = await otherHosts(settings, host);
    const masters = await Promise.all(
      settings.others.flatMap(master => {
        const reached = others.hosts.get(master.hostname);
        return reached === undefined ? [] : verifiedThere(reached, master, settings, here);
      }),
    ).finally(() => others.close());
    printResult(request, context, { ...here, ...(settings.ssh && { masters }) }, [
      ...here.images.flatMap(({ image, digest }) =>
        digest === undefined ? [] : [`ok       ${image}`, `         ${digest}`],
      ),
      ...problemLines(here, ''),
      ...masters.flatMap(one =>
        one.problems.length === 0
          ? [`ok       ${one.host} can pull all ${one.images.length} images`]
          : problemLines(one, `${one.host}: `),
      ),
      ...withoutVip(settings),
    ]);
    return [here, ...masters].every(({ problems }) => problems.length === 0) ? EXIT.done : EXIT.failed;
  });
}

function problemLines({ problems }: Verified, prefix: string): readonly string[] {
  return problems.flatMap(({ message, fix = '' }) => [`MISSING  ${prefix}${message}`, `         ${fix}`]);
}

export async function verifiedOn(host: HostReader, settings: Settings): Promise<Verified> {
  const { found, findings } = await seenImages(host, settings);
  const images = usedImages(settings).map(({ role, image }) => {
    const seen = found.find(one => one.image === image);
    return { role, image, ...(seen !== undefined && 'digest' in seen && { digest: seen.digest }) };
  });
  return verified(images, findings);
}

function verified(images: Verified['images'], findings: readonly Finding[]): Verified {
  return { images, problems: findings.map(({ message, fix }) => ({ message, ...(fix && { fix }) })) };
}

/** What another master finds, compared with what this host does. If it cannot be reached, that is its problem. */
export async function verifiedThere(
  reached: HostReader,
  master: Master,
  settings: Settings,
  here: Verified,
): Promise<Verified & { readonly host: string }> {
  const host = master.hostname;
  try {
    const wrong = await identity(reached, master);
    if (wrong !== undefined) return { host, ...verified([], [wrong]) };
    const { images, problems } = await verifiedOn(reached, settings);
    const differing = images.flatMap(({ image, digest }) => {
      const own = here.images.find(one => one.image === image)?.digest;
      return own === undefined || digest === undefined || own === digest
        ? []
        : { message: `${image} is ${digest} there, and ${own} here`, fix: SAME };
    });
    return { host, images, problems: [...problems, ...differing] };
  } catch (error) {
    const report = failureIn(error)?.report;
    if (report === undefined) throw error;
    return { host, ...verified([], [fatal(report.message, report.hint ?? 'Check that ssh reaches it.')]) };
  }
}

const SAME =
  'Check that both hosts reach the same registry, by the same proxy or mirror, and have the same version of the container runtime.';
