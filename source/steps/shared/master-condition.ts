import { apiAccess } from '../../cluster/access';
import { explain } from '../../cluster/causes/evidence';
import { run, type Change, type Probe } from '../../engine/change';
import type { FailureReport } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { SEALING_KEY } from '../../hosts/paths';
import type { Master } from '../../inputs/master';
import { apiRequest, type NodeObject, kubectl, KUBECTL_TIMEOUT_MS } from '../../kubernetes/api/api';
import { MASTERS_SELECTOR } from '../../kubernetes/masters/objects';
import { askNode, isReady, masterReport, readyCondition } from '../../kubernetes/masters/node';
import { LOCKED } from '../../kubernetes/masters/sealed';
import { SYSTEM_PODS, KUBE_SYSTEM } from '../../kubernetes/api/names';
import { runtimeOn } from '../../runtime';

/** The condition that a static pod has been restarted with its stored files, and is Ready. */
export function podShows(first: Master, pod: string, title: string, shows: string): Probe {
  return {
    kind: 'request',
    title,
    request: apiRequest(apiAccess(first), `${SYSTEM_PODS}/${pod}`),
    status: 200,
    matches: `${shows}[^]*"type":"Ready","status":"True"`,
    unmet: shows === '' ? 'its pod is not Ready yet' : 'its new pod is not Ready yet',
  };
}

/** The condition that a static pod has been restarted with its stored files, whether it is Ready or not. */
export function podRestarted(first: Master, pod: string, title: string, shows: string): Probe {
  return {
    ...podShows(first, pod, title, shows),
    matches: shows,
    unmet: 'its pod has not been restarted yet',
  };
}

/** "$@" annotates the pods, and prints whether each is Ready. It never fails: a wait for the pods follows. */
const PROMPT = `end=$(($(date +%s) + 60))
while [ "$(date +%s)" -lt "$end" ]; do
  "$@" "kube-el7-install/prompted=$(date +%s)" | grep -qvx True || break
  sleep 1
done`;
const READY = '{{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}}\n';

/**
 * Up to 1.20, a kubelet reports a passed startup probe only at the pod's next sync, up to 90 s later.
 * A change of the mirror pod starts one at once (pkg/kubelet/kubelet.go, handleMirrorPod).
 */
export function promptKubelets(pods: readonly string[]): Change {
  const { file, args } = kubectl(
    ...['annotate', 'pods', ...pods, '--namespace', KUBE_SYSTEM, '--overwrite', '--request-timeout=3s'],
    `--output=go-template=${READY}`,
  );
  const command = ['sh', '-c', PROMPT, 'sh', file, ...args];
  return run('Have the kubelets report the restarted pods', command, KUBECTL_TIMEOUT_MS, { undo: [] });
}

const TAIL = 12;

/** The name of the pod on a node, with a line for each waiting container, and for each that failed. */
const STATES = [
  '{{range .items}}pod {{.metadata.name}}\n',
  '{{range .status.initContainerStatuses}}{{with .state.waiting}}{{.reason}} {{.message}}\n{{end}}{{end}}',
  '{{range .status.containerStatuses}}{{with .state.waiting}}{{.reason}} {{.message}}\n{{end}}{{end}}{{end}}',
].join('');

/** Adds the report of a node that should become a master to a failure, and the last log lines of its DaemonSet pod. */
export async function masterEvidence(
  host: HostReader,
  failure: FailureReport,
  node: NodeObject,
): Promise<FailureReport> {
  const log = await podLines(host, node.metadata.name);
  const lines = [...(failure.seen ?? []), ...reported(node), ...log];
  return {
    ...failure,
    ...explain(lines, await runtimeOn(host)),
    ...(lines.length === 0 ? {} : { seen: lines }),
  };
}

/** Reads a master's node, and adds its `masterEvidence` to a failure. */
export async function evidenceOn(
  host: HostReader,
  failure: FailureReport,
  here: Master,
  hostname: string,
): Promise<FailureReport> {
  const node = await askNode(host, apiAccess(here), hostname);
  return node === undefined ? failure : masterEvidence(host, failure, node);
}

function reported(node: NodeObject): readonly string[] {
  const { name } = node.metadata;
  const report = masterReport(node);
  const ready = readyCondition(node)?.message;
  return [
    ...(isReady(node) || ready === undefined ? [] : [`${name} is not Ready: ${ready}`]),
    ...(report === undefined
      ? [`${name} has not reported anything yet: the DaemonSet kube-el7-install-masters has not run there`]
      : [
          `${name} reports: ${report.refused ?? report.did} (${report.at})`,
          ...(report.sealing === LOCKED ? [SEALING_KEY] : report.missing).map(
            path => `${name} lacks ${path}`,
          ),
          ...report.changed.map(
            path => `${path} on ${name} was changed by someone else and is left unchanged`,
          ),
        ]),
  ];
}

async function podLines(host: HostReader, node: string): Promise<readonly string[]> {
  const inNamespace = ['--namespace', KUBE_SYSTEM] as const;
  const pods = await host.query(
    kubectl(
      ...['get', 'pods', ...inNamespace, '--selector', MASTERS_SELECTOR],
      ...['--field-selector', `spec.nodeName=${node}`, '--output', `go-template=${STATES}`],
    ),
  );
  const lines = pods.stdout.split('\n').filter(line => line !== '');
  const pod = lines.find(line => line.startsWith('pod '))?.slice('pod '.length);
  if (pod === undefined) return [];
  const log = await host.query(
    kubectl('logs', ...inNamespace, pod, '--container', 'make-master', '--tail', String(TAIL)),
    {
      timeoutMs: 20_000,
    },
  );
  const logLines = log.stdout.split('\n').filter(line => line !== '');
  return [...lines.filter(line => !line.startsWith('pod ')), ...logLines].map(line => line.slice(0, 240));
}
