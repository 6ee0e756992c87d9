import pMap from 'p-map';

/** As many as there are connections to one apiserver (hosts/connections.ts). */
const AT_ONCE = 8;
/** How many other hosts are read or changed at a time. Each has its own limits. */
export const HOSTS_AT_ONCE = 64;

/**
 * Reads several things at a time, with the outcome of reading them in turn: the results in order, or the first one's failure.
 * No read outlasts it, because that could open a connection again after the caller has closed it.
 */
export async function readAll<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
  concurrency = AT_ONCE,
): Promise<Result[]> {
  const begun: Promise<Result>[] = [];
  const begin = (item: Item, at: number) => (begun[at] = read(item));
  return pMap(items, begin, { concurrency }).catch(async (error: unknown) => {
    const failed = (await Promise.allSettled(begun)).find(outcome => outcome.status === 'rejected');
    throw failed === undefined ? error : failed.reason;
  });
}
