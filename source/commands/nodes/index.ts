import { apiAccess } from '../../cluster/access';
import { KUBELET_NOT_RENEWED } from '../../cluster/certificates/certificate-list';
import { kubeletCertificates } from '../../cluster/certificates/kubelets';
import type { CertificateStatus } from '../../cluster/certificates/certificates';
import { runningVersions } from '../../cluster/record/control-plane-version';
import { apiserverHealthy } from '../../cluster/etcd/health';
import { clusterOf } from '../../cluster/record/read-cluster';
import { isMet } from '../../engine/condition';
import { Failure } from '../../engine/failure';
import type { HostReader } from '../../engine/host';
import { LocalHost } from '../../hosts/local';
import type { Master } from '../../inputs/master';
import { askApi, items, type NodeObject } from '../../kubernetes/api/api';
import { deletedNode, internalAddress, isReady, systemOf } from '../../kubernetes/masters/node';
import { table } from '../../engine/format';
import { nextStep, systemName, type NodeSystem } from '../../versions/systems';
import { latestVersion, roleLabels } from '../../versions/table';
import { PATIENT_MS, TimeLimitedHost } from '../../hosts/time-limited';
import { problem, type Found } from '../../diagnosis/health/findings';
import { kubeletProblems, nodeProblems, runningKubelet } from '../../diagnosis/health/nodes';
import { problemLines } from '../../renderers/findings';
import { COLUMNS, wrapped } from '../../renderers/texts';
import { type PrintRequest, printResult, type ProcessContext, requireRoot } from '../../run/process-context';
import { EXIT } from '../../engine/exit-codes';
import { NODES } from '../../kubernetes/api/names';

/** For all requests together. Kubelets that were not asked in this time are listed without their certificate. */
const LIMIT_MS = 20_000;

/** A node of the cluster, or a recorded master that has none. */
export interface ListedNode extends NodeSystem {
  readonly role: 'master' | 'worker';
  readonly address: string;
  /** Of its kubelet: "1.20.2"; empty without a node. */
  readonly version: string;
  readonly status: 'Ready' | 'NotReady' | 'Missing';
  /** False if it was cordoned. */
  readonly schedulable: boolean;
  /** The kubelet's client certificate; absent if the kubelet does not answer. */
  readonly certificate?: { readonly expires: string; readonly status: CertificateStatus };
  /** What is wrong with it, with the codes of `doctor`. */
  readonly problems: readonly Found[];
}

/** Prints all nodes of the cluster. Returns 1 if something is wrong with one of them. */
export async function nodes(request: PrintRequest, context: ProcessContext): Promise<number> {
  requireRoot(context, "Only root can list the nodes: this needs the cluster's certificates and keys.");
  const all = await allNodes(new TimeLimitedHost(new LocalHost(), LIMIT_MS, PATIENT_MS), new Date());
  printResult(request, context, { nodes: all, nextStep: stepAfter(all) }, nodeLines(all));
  return all.every(({ problems }) => problems.length === 0) ? EXIT.done : EXIT.failed;
}

/** Lists the nodes, masters first. Fails if the apiserver on this host does not answer. */
export async function allNodes(host: HostReader, now: Date): Promise<readonly ListedNode[]> {
  const { here, masters, settings } = await clusterOf(host);
  const access = apiAccess(here);
  const [answer, running] = await Promise.all([
    askApi(host, access, NODES, { timeoutMs: PATIENT_MS }),
    runningVersions(host, masters),
  ]);
  if (answer.kind !== 'found') {
    throw new Failure({
      code: 'cluster-silent',
      message: `The apiserver on ${here.hostname} does not answer, so the nodes cannot be listed.`,
      hint: 'Run `kube-el7-install doctor` here, or the same command on another master.',
      ...(answer.kind === 'silent' ? { seen: [answer.reason] } : {}),
    });
  }
  const found = (items(answer) ?? []) as readonly NodeObject[];
  const missing = masters.filter(({ hostname }) => found.every(({ metadata }) => metadata.name !== hostname));
  const [absent, certificates] = await Promise.all([
    Promise.all(missing.map(master => missingMaster(host, master))),
    kubeletCertificates(host, access, found, now),
  ]);
  const listed = found.map((node): ListedNode => {
    const { name, labels = {} } = node.metadata;
    const master = masters.find(({ hostname }) => hostname === name);
    const labelled = roleLabels(settings.facts).some(label => labels[label] !== undefined);
    const certificate = certificates.find(({ hostname }) => hostname === name)?.certificate;
    return {
      ...systemOf(node),
      role: master === undefined && !labelled ? 'worker' : 'master',
      address: internalAddress(node, master?.address ?? '') ?? '',
      version: node.status.nodeInfo?.kubeletVersion?.replace(/^v/, '') ?? '',
      status: isReady(node) ? 'Ready' : 'NotReady',
      schedulable: node.spec?.unschedulable !== true,
      ...(certificate === undefined ? {} : { certificate }),
      problems: [
        ...nodeProblems([node]),
        ...(certificate === undefined ? [] : certificateProblems(name, certificate)),
        ...kubeletProblems({ running, kubelets: runningKubelet(node) }),
      ],
    };
  });
  const order = ({ role, name }: ListedNode): string => `${role} ${name}`;
  return [...listed, ...absent].sort((one, other) =>
    order(one).localeCompare(order(other), 'en', { numeric: true }),
  );
}

async function missingMaster(host: HostReader, master: Master): Promise<ListedNode> {
  const { hostname, address } = master;
  const { message, fix } = (await isMet(host, apiserverHealthy('', master)))
    ? deletedNode(hostname)
    : {
        message: `${hostname} is a master of this cluster, but has no node: it was reset or lost.`,
        fix: `Join the host again, and run \`kube-el7-install readd-member ${hostname}\`.`,
      };
  return {
    name: hostname,
    role: 'master',
    address,
    version: '',
    status: 'Missing',
    schedulable: false,
    problems: [problem('node-not-ready', message, fix)],
  };
}

function certificateProblems(name: string, { expires, status }: NonNullable<ListedNode['certificate']>) {
  if (status !== 'expired' && status !== 'expiring') return [];
  const what = status === 'expired' ? 'has expired' : `expires on ${expires.slice(0, 10)}`;
  return [
    problem(`certificate-${status}`, `The kubelet's certificate on ${name} ${what}.`, KUBELET_NOT_RENEWED),
  ];
}

/** The list as text, followed by the problems with their fixes. Names are complete, so that they can be copied. */
export function nodeLines(all: readonly ListedNode[]): readonly string[] {
  const rows = all.map(({ name, role, version, address, certificate, status, schedulable, ...system }) => [
    ...[name, role, version || '-', address || '-', certificate?.expires.slice(0, 10) ?? 'unknown'],
    status === 'Missing' || schedulable ? status : `${status}, cordoned`,
    systemName(system),
  ]);
  const problems = all.flatMap(one => one.problems);
  const step = stepAfter(all);
  return [
    ...table([['NODE', 'ROLE', 'VERSION', 'ADDRESS', 'CERT UNTIL', 'STATUS', 'SYSTEM'], ...rows]),
    ...(problems.length === 0 ? [] : ['', ...problems.flatMap(problemLines)]),
    ...(step === undefined ? [] : ['', ...wrapped(step, COLUMNS)]),
  ];
}

/** The masters' kubelets are upgraded with each version. */
function stepAfter(all: readonly ListedNode[]): string | undefined {
  const masters = all.filter(({ role }) => role === 'master');
  return nextStep(latestVersion(...masters.map(({ version }) => version)) ?? '', all);
}
