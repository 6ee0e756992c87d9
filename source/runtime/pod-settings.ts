import type { Change } from '../engine/change';
import type { HostReader } from '../engine/host';
import { readText } from '../hosts/ask';
import { assignmentsOf, parseEnvironmentFile } from '../hosts/environment-file';
import { dropInsOf } from '../hosts/paths';

/** What a site has configured in a runtime that matters to pods, in terms that both runtimes share. */
export interface PodSettings {
  /** The programs of additional OCI runtimes, by name. */
  readonly runtimes: Readonly<Record<string, string>>;
  /** The one of them that runs all containers; undefined for runc. */
  readonly defaultRuntime: string | undefined;
  /** The resource limits of containers, as in a unit: LimitNOFILE is "65536", or "soft:hard". */
  readonly limits: Readonly<Record<string, string>>;
  /** The names of all other settings, unless they are known not to matter. Their values may be secret. */
  readonly others: readonly string[];
  /** Why there may be more. */
  readonly unread?: string;
}

export type Carried = Pick<PodSettings, 'runtimes' | 'defaultRuntime' | 'limits'>;

/** The changes with which a runtime takes settings over, and the settings that they cover. */
export interface Adoption {
  readonly carried: Carried;
  readonly changes: readonly Change[];
}

/** They only order, start, restart or account for the service. */
const OF_SERVICE =
  /^(?:Description|Documentation|After|Before|Wants|WantedBy|Requires|BindsTo|PartOf|Type|NotifyAccess|ExecStart|ExecReload|Restart\w*|StartLimit\w+|Timeout\w+|KillMode|Delegate|TasksMax|\w+Accounting|Standard\w+|OOMScoreAdjust)$/;
/** Proxies are copied separately; the others hold docker's flags, which are read as such. */
const VARIABLES =
  /^(?:(?:https?|no)_proxy|\w*OPTIONS|DOCKER_(?:OPTS|CERT_PATH)|\w+_REGISTRY|REGISTRIES|GOTRACEBACK)$/i;

export function isUnknownVariable(name: string): boolean {
  return !VARIABLES.test(name);
}

/** The site's copy of a unit, which may not exist, and the drop-ins in their order. */
export async function unitFiles(host: HostReader, unit: string): Promise<readonly string[]> {
  const dropIns = ((await host.list(dropInsOf(unit))) ?? []).filter(name => name.endsWith('.conf'));
  return [`/etc/systemd/system/${unit}`, ...dropIns.map(name => `${dropInsOf(unit)}/${name}`)];
}

/** The limits in those files, which its containers inherit, and the names of the site's other settings there. */
export async function readDropIns(
  host: HostReader,
  unit: string,
): Promise<Pick<PodSettings, 'limits' | 'others'>> {
  const limits: Record<string, string> = {};
  const others: string[] = [];
  for (const path of await unitFiles(host, unit)) {
    const lines = (await readText(host, path))
      .replace(/\\\r?\n/g, ' ')
      .matchAll(/^[ \t]*(\w+)[ \t]*=(.*)$/gm);
    for (const [, name = '', value = ''] of lines) {
      if (name.startsWith('Limit')) limits[name] = value.trim();
      else if (!path.includes('kube-el7-install'))
        others.push(...(await namesIn(host, name, value.trim())).map(one => `${one} in ${path}`));
    }
  }
  return { limits, others };
}

async function namesIn(host: HostReader, name: string, value: string): Promise<readonly string[]> {
  if (!name.startsWith('Environment')) return OF_SERVICE.test(name) ? [] : [name];
  const variables =
    name === 'Environment'
      ? assignmentsOf(value).map(word => word.replace(/=[^]*/, ''))
      : parseEnvironmentFile(value === '' ? '' : await readText(host, value.replace(/^-/, ''))).map(
          one => one.name,
        );
  return variables.filter(isUnknownVariable);
}
