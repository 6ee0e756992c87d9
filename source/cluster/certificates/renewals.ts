import type { Cluster } from '../cluster';
import { DAY_MS } from '../../engine/format';
import type { HostReader } from '../../engine/host';
import { hostnameOf, readText } from '../../hosts/ask';
import { LAST_RENEWAL } from '../../hosts/paths';
import { askNodes, ofMasters } from '../../kubernetes/masters/node';
import { apiAccess } from '../access';

/** The annotation of a master's node with its last check for certificates to renew; renew-certificates.sh writes it. */
export const RENEWAL_ANNOTATION = 'kube-el7-install/renewal';
/** The value of RENEWAL_ANNOTATION if an operator has switched the automatic renewal off. */
export const RENEWAL_OFF = 'off';

/** The last automatic check of a master's certificates. */
export interface AutomaticRenewal {
  readonly hostname: string;
  readonly checked: string;
  readonly succeeded: boolean;
  /** When that master last renewed certificates automatically. */
  readonly renewed?: string;
  /** What the program reported last; empty if there was nothing to do. */
  readonly output: readonly string[];
}

/** The last checks of all masters; without the API, this host's own. Empty if certificates are not renewed automatically, or no check was due yet. */
export async function automaticRenewals(
  host: HostReader,
  { here, masters }: Pick<Cluster, 'here' | 'masters'>,
): Promise<readonly AutomaticRenewal[]> {
  const found = await askNodes(host, apiAccess(here));
  const nodes = found && ofMasters(found, masters);
  const own = async () => [[await hostnameOf(host), await readText(host, LAST_RENEWAL)] as const];
  const all =
    nodes?.map(({ metadata: { name, annotations } }) => [name, annotations?.[RENEWAL_ANNOTATION]] as const) ??
    (await own());
  return all.flatMap(([hostname, text = '']) => renewalIn(hostname, text));
}

/** A check is due every day, and after a host was off, at its next boot. */
export function isRecent({ checked }: AutomaticRenewal, now: Date): boolean {
  return Math.abs(now.getTime() - Date.parse(checked)) < 3 * DAY_MS;
}

/** "2026-12-19 01:40 UTC by master1"; undefined if no master has renewed certificates automatically yet. */
export function lastRenewal(renewals: readonly AutomaticRenewal[]): string | undefined {
  return renewals
    .flatMap(({ renewed, hostname }) =>
      renewed === undefined ? [] : `${renewed.slice(0, 16).replace('T', ' ')} UTC by ${hostname}`,
    )
    .sort()
    .at(-1);
}

/** "CHECKED EXIT-CODE RENEWED PROGRAM MACHINE", then the program's last lines; anybody who can change a node can change it. */
function renewalIn(hostname: string, text: string): readonly AutomaticRenewal[] {
  const [first = '', ...output] = text.split('\n').filter(line => line !== '');
  const [, checked, code, renewed] = /^(\S+Z) (\d+) (\S+Z|-) /.exec(first) ?? [];
  if (checked === undefined) return [];
  return [
    {
      hostname,
      checked,
      succeeded: code === '0',
      output: output.map(line => line.slice(0, 300)),
      ...(renewed === undefined || renewed === '-' ? {} : { renewed }),
    },
  ];
}
