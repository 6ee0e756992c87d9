import { authoritiesOn, type Authority, type Phase } from '../../../cluster/certificates/authorities';
import { withOverrides, type HostReader } from '../../../engine/host';
import type { Stage, Step } from '../../../engine/step';
import type { NodeObject } from '../../../kubernetes/api/api';
import type { Renewal } from '../../../steps/renewal/due';
import type { Reach } from '../../../steps/renewal/workers';

/** What the steps of a replacement of the CAs have in common. */
export interface Rotation extends Renewal {
  /** The phase that this run moves the cluster to. */
  readonly phase: Phase;
  readonly nodes: readonly NodeObject[];
  /** With --ssh. */
  readonly reach?: Reach | undefined;
}

/** The certificates in a CA's file in a phase. Until the new CA exists, the current certificate is its placeholder. */
export function certificatesAt({ certificates }: Authority, phase: Phase): readonly string[] {
  const [first = '', second = first] = certificates.map(String);
  if (phase === 'trust') return [first, second];
  return phase === 'sign' ? [second, first] : [first];
}

/** Plans steps that depend on the CAs as if the CAs were already changed. */
export function afterAuthorities(stages: readonly Stage[], { phase }: Rotation): readonly Stage[] {
  const planned = (one: Step): Step =>
    one.id === 'rotate-authorities'
      ? one
      : { ...one, probe: async host => one.probe(await withRotatedCas(host, phase)) };
  return stages.map(stage => ({ ...stage, steps: stage.steps.map(planned) }));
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
