import { notChecked, type Check, type Finding } from '../engine/check';
import type { HostReader } from '../engine/host';
import { silenceText, witness } from '../hosts/witness';

/** Runs a check. One that finds no problem is "not checked", not ok, if one of its questions got no answer. */
export async function runCheck(check: Check, host: HostReader): Promise<readonly Finding[]> {
  const watching = witness(host);
  const found = await check.run(watching.host);
  const silence = silenceText(watching.unanswered());
  if (silence === undefined || found.some(({ level }) => level !== 'ok')) return found;
  const fix = 'Check again when it answers, unless this run is meant to repair it.';
  return [notChecked(`"${check.title}"`, silence, fix)];
}
