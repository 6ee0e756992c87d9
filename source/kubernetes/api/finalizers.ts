import type { FailureReport } from '../../engine/failure';
import { listed } from '../../engine/format';
import { object, texts } from '../../engine/json';

/**
 * Explains a deletion that has timed out, if `found` is waiting for finalizers; `words` name it for kubectl.
 * They belong to other programs, such as Rancher, so only the operator removes them.
 */
export function heldByFinalizers(
  failure: FailureReport,
  words: readonly string[],
  found: unknown,
): FailureReport | undefined {
  const { finalizers, deletionTimestamp } = object(object(found)['metadata']);
  if (deletionTimestamp === undefined || texts(finalizers).length === 0) return undefined;
  return {
    ...failure,
    message: `The ${words.slice(0, 2).join(' ')} is not deleted yet, because it has finalizers: ${listed(texts(finalizers))}.`,
    hint: `Start the controller that they belong to. If it is gone, run this on a master that stays: \`kubectl patch ${words.join(' ')} --type merge --patch '{"metadata":{"finalizers":null}}'\`. Then run the same command again.`,
  };
}
