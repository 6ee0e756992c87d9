import { ok, refusing, warning, type Finding } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { DAY_MS } from '../../engine/format';
import { images } from '../../preflight/images';
import { otherRun } from '../../preflight/other-run';
import { packages } from '../../preflight/packages';
import { noRotation } from '../../preflight/rotation';
import { replacedIn } from '../../steps/upgrade/backup';
import {
  readRevert,
  ROLLING_BACK,
  NO_SNAPSHOT,
  snapshotBefore,
  interruptedRollBack,
} from '../../steps/upgrade/revert-state';
import { REVERTED } from '../../steps/upgrade/revert';

/** Whether the last upgrade can be reverted here. */
export async function revertFindings(host: HostReader, withData = false): Promise<readonly Finding[]> {
  if ((await interruptedRollBack(host)) !== undefined) return withData ? otherRun.run(host) : [ROLLING_BACK];
  const found = await readRevert(host);
  if (!('back' in found)) return [found];
  if (withData && (await snapshotBefore(host)) === undefined) return [refusing(NO_SNAPSHOT)];
  const { before, settings } = found.back;
  const checks = await Promise.all(
    [otherRun, noRotation, packages(settings), images(settings)].map(check => check.run(host)),
  );
  return [
    ok(`the upgrade from ${settings.kubeVersion} to ${before.kubeVersion} can be reverted`),
    ...(Date.now() - Date.parse(found.since) > DAY_MS
      ? [
          warning(
            `the upgrade began on ${found.since.slice(0, 10)}: undo also reverts later edits of ${REVERTED}`,
            `Afterwards, make them again. Copies are kept in ${replacedIn(found.since)}.`,
          ),
        ]
      : []),
    ...checks.flat(),
  ];
}
