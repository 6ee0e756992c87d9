import { apiAccess } from '../../../../cluster/access';
import { isReplacedBy } from '../../../../cluster/certificates/authorities';
import { requiringApi } from '../../../../cluster/required-answers';
import { step, type Step } from '../../../../engine/step';
import { readTexts } from '../../../../hosts/ask';
import { CLUSTER_CA, FRONT_PROXY_CA } from '../../../../hosts/paths';
import { askApi, dataIn, patchObject } from '../../../../kubernetes/api/api';
import { certificatesIn } from '../../../../pki/parse';
import type { Rotation } from '../rotation';

const NAME = 'extension-apiserver-authentication';
const PATH = `/api/v1/namespaces/kube-system/configmaps/${NAME}`;

/**
 * Removes the old CAs from the ConfigMap with which the scheduler and aggregated APIs authenticate their clients.
 * An apiserver only adds its own to it (kubernetes#82429), so all of them must have restarted without the old ones.
 */
export function rotateClientCas({ here }: Rotation): Step {
  return step({
    id: 'rotate-client-cas',
    title: 'Remove the old CAs from aggregated APIs',
    mayBeReverted: true,
    probe: async host => {
      const [answer, texts] = await Promise.all([
        askApi(requiringApi(host), apiAccess(here), PATH),
        readTexts(host, [CLUSTER_CA.certPath, FRONT_PROXY_CA.certPath]),
      ]);
      const present = texts.flatMap(certificatesIn);
      return ['client-ca-file', 'requestheader-client-ca-file'].flatMap((key, at) => {
        const published = certificatesIn(dataIn(answer)?.[key] ?? '');
        // A site's own CAs stay.
        const kept = published.filter(one => !present.some(ca => isReplacedBy(one, ca)));
        return kept.length === published.length ? [] : [[key, kept.join('') || texts[at]] as const];
      });
    },
    plan: entries =>
      entries.length === 0
        ? []
        : patchObject(`Remove the old CAs from the ConfigMap ${NAME}`, PATH, {
            data: Object.fromEntries(entries),
          }),
  });
}
