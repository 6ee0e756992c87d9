import { type Desired, desiredStep } from '../../changes/desired';
import { directory, write } from '../../engine/change';
import type { HostReader } from '../../engine/host';
import { list, object } from '../../engine/json';
import { Secret } from '../../engine/secret';
import type { Step } from '../../engine/step';
import { fromYaml, toYaml } from '../../formats/yaml';
import { readText } from '../../hosts/ask';
import { HELM_CA, HELM_HOME, TILLER_CA } from '../../hosts/paths';
import type { Settings } from '../../inputs/settings';

const REPOSITORIES = `${HELM_HOME}/repository/repositories.yaml`;

const LOCAL_INDEX = `${HELM_HOME}/repository/local/index.yaml`;

/** Both formats contain a date without meaning: with a fixed one, two runs write the same bytes. */
const GENERATED = '2020-01-01T00:00:00Z';

/** Creates root's Helm home, like `helm init --client-only` of Helm 2 (cmd/helm/installer, pkg/helm/helmpath), ready for `helm --tls`. */
export function helmHome(settings: Settings): Step {
  return desiredStep({ id: 'helm-home', title: "Create root's Helm home" }, host =>
    wanted(host, settings.helmRepository),
  );
}

async function wanted(host: HostReader, helmRepository: string): Promise<readonly Desired[]> {
  const folders = ['repository/cache', 'repository/local', 'plugins', 'starters', 'cache/archive'];
  return [
    ...folders.map((name): Desired => directory(`${HELM_HOME}/${name}`, 0o755)),
    write(
      HELM_CA,
      {
        template: '{{ca}}',
        files: { ca: { path: TILLER_CA.certPath, encoding: 'text', secret: false } },
      },
      0o644,
    ),
    ...repositoriesFile(await readText(host, REPOSITORIES), helmRepository),
    // `helm serve` changes it: an existing one belongs to the operator.
    ...((await host.stat(LOCAL_INDEX)) === undefined ? [file(LOCAL_INDEX, localIndex)] : []),
    { kind: 'link', path: `${HELM_HOME}/repository/cache/local-index.yaml`, target: LOCAL_INDEX },
  ];
}

function file(path: string, content: object): Desired {
  return write(path, toYaml(content), 0o644);
}

/** An operator adds repositories, with their passwords, and Helm rewrites the file: only stable is set, to HELM_REPO. */
function repositoriesFile(text: string, url: string): readonly Desired[] {
  const document = object(fromYaml(text)?.[0]);
  const known = list(document['repositories']).map(object);
  if (known.some(one => one['name'] === 'stable' && one['url'] === url)) return [];
  const entry = (name: string, address: string): object => ({
    name,
    url: address,
    cache: `${HELM_HOME}/repository/cache/${name}-index.yaml`,
    caFile: '',
    certFile: '',
    keyFile: '',
    username: '',
    password: '',
  });
  if (known.length === 0) {
    const repositories = [entry('stable', url), entry('local', 'http://127.0.0.1:8879/charts')];
    return [file(REPOSITORIES, { apiVersion: 'v1', generated: GENERATED, repositories })];
  }
  const repositories = [entry('stable', url), ...known.filter(one => one['name'] !== 'stable')];
  return [write(REPOSITORIES, new Secret(toYaml({ ...document, repositories })), 0o600)];
}

const localIndex = { apiVersion: 'v1', entries: {}, generated: GENERATED };
