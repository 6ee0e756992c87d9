import { apiAccess } from '../../cluster/access';
import { withEvidence } from '../../cluster/causes/evidence';
import { until, type Change, type Condition } from '../../engine/change';
import { isMet } from '../../engine/condition';
import { Failure } from '../../engine/failure';
import type { HostReader, Command } from '../../engine/host';
import { type Step, step } from '../../engine/step';
import { HELM_CLIENT, TILLER_CA } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { TILLER_PORT } from '../../kubernetes/addons/tiller';
import { askObject } from '../../kubernetes/api/api';

/** Verifies that tiller answers over TLS through its Service, and only to the certificate in the Helm home. */
export function verifyTiller(master: Master): Step {
  return step({
    id: 'verify-tiller',
    title: 'Verify tiller',
    probe: async host => {
      const address = await serviceAddress(host, master);
      if (address === undefined) return { address, answers: false, open: false };
      const [answers, bare] = await Promise.all([
        isMet(host, handshake(address)),
        host.query(client(address, []), { timeoutMs: 15_000 }),
      ]);
      // A client without a certificate that did not reach tiller shows nothing.
      const reached = bare.code !== 124 && !/connect:errno/.test(bare.stderr);
      return { address, answers: answers && reached, open: bare.code === 0 };
    },
    plan: ({ address, answers, open }): readonly Change[] => {
      if (open) throw new Failure(answersAnybody(address ?? ''));
      // The address is known only once the Service exists.
      return answers ? [] : [until(handshake(address ?? 'CLUSTER-IP'), 5 * 60_000)];
    },
    diagnose: (host, failure) => withEvidence(host, failure, ['tiller-deploy']),
  });
}

/** curl does not support gRPC, but a TLS handshake is enough. */
function handshake(address: string): Condition {
  return {
    kind: 'command',
    title: 'tiller answers over TLS with the certificate in the Helm home',
    command: client(address, ['-cert', HELM_CLIENT.certPath, '-key', HELM_CLIENT.keyPath]),
    matches: 'Verify return code: 0 \\(ok\\)',
  };
}

/** With TLS 1.2, the client's certificate is part of the handshake; with 1.3, a refusal would come after openssl has already succeeded. */
function client(address: string, certificate: readonly string[]): Command {
  return {
    file: 'openssl',
    args: [
      ...['s_client', '-connect', `${address}:${TILLER_PORT}`, '-tls1_2'],
      ...['-CAfile', TILLER_CA.certPath, '-verify_return_error', ...certificate],
    ],
    input: 'Q\n',
  };
}

async function serviceAddress(host: HostReader, master: Master): Promise<string | undefined> {
  const path = '/api/v1/namespaces/kube-system/services/tiller-deploy';
  return (await askObject<{ spec?: { clusterIP?: string } }>(host, apiAccess(master), path))?.spec?.clusterIP;
}

function answersAnybody(address: string): ConstructorParameters<typeof Failure>[0] {
  return {
    code: 'tiller-open',
    message: `tiller at ${address}:${TILLER_PORT} accepts clients without a certificate, so any pod can administer the cluster through it.`,
    hint: 'See `kubectl -n kube-system describe deployment tiller-deploy`: TILLER_TLS_VERIFY must be set. Fix it, then run again.',
  };
}
