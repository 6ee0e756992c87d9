import { apiAccess } from '../../cluster/access';
import { step, type Step } from '../../engine/step';
import { readText } from '../../hosts/ask';
import { JOIN_TOKEN, JOIN_TOKEN_OF_RUN } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { askApi, runKubectl } from '../../kubernetes/api/api';
import { KUBE_SYSTEM } from '../../kubernetes/api/names';

/**
 * Revokes the join token that a run has made for its own masters: whoever has it can become a master, and read the CA's key.
 * The secret's name has only the token's ID, which is public.
 */
export function revokeToken(master: Master): Step {
  return step({
    id: 'revoke-token',
    title: 'Revoke the join token that this run has made',
    probe: async host => {
      if ((await host.stat(JOIN_TOKEN_OF_RUN)) === undefined) return undefined;
      const [id = ''] = (await readText(host, JOIN_TOKEN)).split('.');
      const name = `bootstrap-token-${id}`;
      const answer = await askApi(
        host,
        apiAccess(master),
        `/api/v1/namespaces/${KUBE_SYSTEM}/secrets/${name}`,
      );
      return answer.kind === 'absent' ? undefined : name;
    },
    plan: name =>
      name === undefined
        ? []
        : runKubectl(
            'Delete the token from the cluster',
            ['delete', 'secret', name, '--namespace', KUBE_SYSTEM, '--ignore-not-found'],
            { undo: [] },
          ),
  });
}
