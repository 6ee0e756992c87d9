import { authoritiesOn, commonPhase } from '../../../cluster/certificates/authorities';
import { caution, check, ok } from '../../../engine/check';
import { readTexts } from '../../../hosts/ask';
import { KUBELET_CONFIG, KUBELET_FLAGS, KUBELET_SYSCONFIG } from '../../../hosts/paths';

/** The runs replace only the kubelets' client certificates. A request for a serving certificate needs the site's approval. */
export const servingCertificates = check(
  'serving-certificates',
  "The kubelets' serving certificates",
  async host => {
    const texts = await readTexts(host, [KUBELET_CONFIG, KUBELET_SYSCONFIG, KUBELET_FLAGS]);
    const areSigned = /^serverTLSBootstrap: *true|^[^#\n]*--rotate-server-certificates(?!=false)/m.test(
      texts.join('\n'),
    );
    if (!areSigned || commonPhase(await authoritiesOn(host)) !== 'sign')
      return ok('this run does not affect them');
    return caution(
      'those that the old CA has signed are not valid after this run: clients that verify them lose logs, exec and metrics',
      'Unless you have done so since the second run, on each node: `rm /var/lib/kubelet/pki/kubelet-server-current.pem && systemctl restart kubelet`. Then approve the requests: see `kubectl get csr`.',
    );
  },
);
