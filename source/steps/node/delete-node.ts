import { step, type Step } from '../../engine/step';
import { askApi, askObject, runKubectl, type ApiAccess } from '../../kubernetes/api/api';
import { heldByFinalizers } from '../../kubernetes/api/finalizers';
import { NODES } from '../../kubernetes/api/names';

/** An object of the cluster: its path in the API, and its kind, name and flags for kubectl. */
interface Deleted {
  readonly path: string;
  readonly words: readonly string[];
}

/** Deletes a Node, and then the objects that go with it. One about which the API is silent does not count as deleted. */
export function deleteNode(
  names: Pick<Step, 'id' | 'title'>,
  access: ApiAccess,
  hostname: string,
  others: readonly Deleted[] = [],
): Step {
  const objects = [{ path: `${NODES}/${hostname}`, words: ['node', hostname] }, ...others];
  return step({
    ...names,
    probe: host =>
      Promise.all(objects.map(async ({ path }) => (await askApi(host, access, path)).kind !== 'absent')),
    plan: there =>
      objects
        .filter((_, at) => there[at])
        .map(({ words }) =>
          runKubectl(`kubectl delete ${words.slice(0, 2).join(' ')}`, [
            'delete',
            ...words,
            '--ignore-not-found',
            '--timeout=60s',
          ]),
        ),
    diagnose: async (host, failure) => {
      const held = objects.map(async ({ path, words }) =>
        heldByFinalizers(failure, words, await askObject(host, access, path)),
      );
      return (await Promise.all(held)).find(one => one !== undefined) ?? failure;
    },
  });
}
