// The site's settings that a cluster's own files do not have: how its hosts get images and packages.
import { desiredStep } from '../../changes/desired';
import { write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { shell } from '../../engine/shell';
import type { Step } from '../../engine/step';
import { FORMATS, refuseLater } from '../../engine/stored-formats';
import { readText } from '../../hosts/ask';
import { HOST_VARIABLES } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';
import { meaningOf } from '../../inputs/variable-forms';
import { isVariable, type SiteVariables } from '../../inputs/variables';
import { parseVariables } from '../../inputs/variables-file';
import { migratedSite } from './site-migration';

/** The line with the record's version. A file without it has only lines that the operator has written. */
const FORMAT = 'FORMAT';

/** Writes the record on a host that is prepared, so that every master has it. Only root can read it: a URL may have a token. */
export function recordSite(settings: Settings): Step {
  return desiredStep(
    { id: 'site-record', title: "Record the site's settings for later commands" },
    async host => {
      const variables = settings.site
        ? { ...(await stored(host)).variables, ...settings.site }
        : withLasting(variablesOf(settings), await readSite(host));
      const lines = Object.entries(variables)
        .flatMap(([name, value]) => (value ? `${name}=${shell`${value}`}\n` : []))
        .sort();
      return [write(HOST_VARIABLES, [`${FORMAT}=${FORMATS['site record']}\n`, ...lines].join(''), 0o600)];
    },
  );
}

/** This host's record. On a host that an earlier release has set up, it is migrated from what that has left. */
export async function readSite(host: HostReader): Promise<SiteVariables> {
  const { variables, isRecord } = await stored(host);
  return isRecord ? variables : { ...(await migratedSite(host)), ...variables };
}

/** Whether packages that nothing verifies may be installed on a host: the settings decide, or else the host's earlier ones. */
export async function acceptsUnsigned(
  host: HostReader,
  { yumUnsigned }: Pick<Settings, 'yumUnsigned'>,
): Promise<boolean> {
  return yumUnsigned ?? (await stored(host)).variables.YUM_REPOSITORY_UNSIGNED === 'yes';
}

async function stored(
  host: HostReader,
): Promise<{ readonly variables: SiteVariables; readonly isRecord: boolean }> {
  const { assignments } = parseVariables(await readText(host, HOST_VARIABLES), HOST_VARIABLES);
  const version = assignments.find(({ name }) => name === FORMAT)?.value;
  refuseLater('site record', HOST_VARIABLES, version);
  const entries = assignments.flatMap(({ name, value }) =>
    isVariable(name) ? [[name, meaningOf(name, value)] as const] : [],
  );
  return { variables: Object.fromEntries(entries), isRecord: version !== undefined };
}

function variablesOf({ registry, ...settings }: Settings): SiteVariables {
  const said = (value: boolean): string => (value ? 'yes' : 'no');
  return {
    DOCKER_REGISTRY: registry.address,
    DOCKER_REGISTRY_PLAIN_HTTP: said(registry.plainHttp),
    DOCKER_REGISTRY_CA: registry.caFile,
    DOCKER_REGISTRY_USER: registry.login?.username,
    DOCKER_REGISTRY_PASSWORD_FILE: registry.passwordFile,
    PACKAGE_SOURCES: settings.packageSources,
    YUM_REPOSITORY: settings.yumRepository,
    YUM_REPOSITORY_GPGKEY: settings.yumGpgKey,
    YUM_REPOSITORY_UNSIGNED: settings.yumUnsigned === undefined ? undefined : said(settings.yumUnsigned),
    NODE_SUBNET: settings.nodeSubnet,
    HELM_REPO: settings.helmRepository,
    CERTIFICATE_RENEWAL: said(settings.renewsCertificates),
  };
}

/** A run that names no repository or login leaves the host's as they are, so the record keeps them, too. */
function withLasting(now: SiteVariables, before: SiteVariables): SiteVariables {
  const [yum, login] = [now.YUM_REPOSITORY ? now : before, now.DOCKER_REGISTRY_USER ? now : before];
  return {
    ...now,
    DOCKER_REGISTRY_USER: login.DOCKER_REGISTRY_USER,
    DOCKER_REGISTRY_PASSWORD_FILE: login.DOCKER_REGISTRY_PASSWORD_FILE,
    YUM_REPOSITORY: yum.YUM_REPOSITORY,
    YUM_REPOSITORY_GPGKEY: yum.YUM_REPOSITORY_GPGKEY,
    YUM_REPOSITORY_UNSIGNED: now.YUM_REPOSITORY_UNSIGNED ?? before.YUM_REPOSITORY_UNSIGNED,
  };
}
