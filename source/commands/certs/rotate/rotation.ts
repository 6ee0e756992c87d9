import { authoritiesOn, type Authority, type Phase } from '../../../cluster/certificates/authorities';
import { withOverrides, type HostReader } from '../../../engine/host';
import type { Node } from '../../../kubernetes/api/api';
import type { Renewal } from '../../../steps/renewal/due';

/** What the steps of a replacement of the CAs have in common. */
export interface Rotation extends Renewal {
  /** The phase that this run moves the cluster to. */
  readonly phase: Phase;
  readonly nodes: readonly Node[];
}

/** The certificates in a CA's file in a phase. Until the new CA exists, the current certificate is its placeholder. */
export function certificatesAt({ certificates }: Authority, phase: Phase): readonly string[] {
  const [first = '', second = first] = certificates.map(String);
  if (phase === 'trust') return [first, second];
  return phase === 'sign' ? [second, first] : [first];
}

/** A view of the host with its CAs already changed, so that the plan shows all resulting changes. */
export async function withRotatedCas(host: HostReader, phase: Phase): Promise<HostReader> {
  const pending = (await authoritiesOn(host)).filter(one => one.phase !== phase);
  const texts = new Map(
    pending.map(one => [one.pair.certPath, Buffer.from(certificatesAt(one, phase).join(''))]),
  );
  return withOverrides(host, {
    read: async path => texts.get(path) ?? host.read(path),
  });
}
