import { healthRefused, joinsRefused } from '../../../cluster/causes/anonymous';
import { withEvidence } from '../../../cluster/causes/evidence';
import { masters } from '../../../cluster/observers/masters';
import {
  newestOf,
  runningVersions,
  withOwn,
  type Running,
} from '../../../cluster/record/control-plane-version';
import type { Code } from '../../../diagnosis/health/codes';
import { orHealthy, problem, healthy, type Found } from '../../../diagnosis/health/findings';
import { kubeletProblems, runningKubelet, versionsText } from '../../../diagnosis/health/nodes';
import type { MasterStatus } from '../../../engine/event';
import type { FailureReport } from '../../../engine/failure';
import { flattened, type Nested } from '../../../engine/nested';
import { usesKeepalived } from '../../../inputs/vip-mode';
import type { Pod } from '../../../kubernetes/api/api';
import { faultIn } from '../../../kubernetes/etcd/version';
import { deletedNode } from '../../../kubernetes/masters/node';
import { runtimeOf } from '../../../runtime';
import type { Runtime } from '../../../runtime/runtime';
import { examination } from '../examination';

interface Read {
  readonly here: string;
  readonly masters: readonly MasterStatus[];
  /** The failure of the apiserver on this host, with the messages of its container and the kubelet. */
  readonly silent?: FailureReport;
  readonly refused?: readonly Found[];
}

const SILENT: Code = 'api-silent';

/** Whether each master's apiserver answers, and the cause if this host's does not. */
export const apiservers = examination<Read>({
  id: 'apiservers',
  title: 'API servers',
  read: async (host, { record, silence }) => {
    const here = record.here.hostname;
    const reason = await silence;
    if (reason !== undefined) {
      const report = {
        code: SILENT,
        message: '',
        hint: lookText(runtimeOf(record.settings)),
        seen: [reason],
      };
      return { here, masters: [], silent: await withEvidence(host, report, ['kube-apiserver']) };
    }
    const events = await masters(record.settings, record.here).observe(host);
    const all = events.flatMap(event => (event.type === 'master' ? [event.master] : []));
    const movesVip = usesKeepalived(record.settings.vip) && record.masters.length > 1;
    const asked = await Promise.all(
      [joinsRefused, ...(movesVip ? [healthRefused] : [])].map(ask => ask(host, record.here)),
    );
    const refused = asked.flatMap(one => (one ? problem('anonymous-refused', one.message, one.fix) : []));
    return all.length === 0 ? undefined : { here, masters: all, refused };
  },
  judge: ({ here, masters: all, silent, refused = [] }, runtime) => {
    if (silent !== undefined) {
      const { message, hint = '', seen = [] } = silent;
      const why = message === '' ? ` (${seen[0] ?? 'no answer'}).` : `. ${message}`;
      return problem(SILENT, `The API server on ${here}, this host, does not answer${why}`, hint);
    }
    const down = all.filter(({ joined, apiserver }) => !joined || apiserver !== 'healthy');
    if (down.length === 0) return orHealthy(refused, `${all.length} of ${all.length} answer`);
    return down.map(({ name, joined, apiserver }) => {
      if (!joined && apiserver === 'healthy') {
        const { message, fix } = deletedNode(name);
        return problem('node-not-ready', message, fix);
      }
      if (!joined) {
        return problem(
          'apiserver-down',
          `${name} is a master of this cluster, but its node is not in the cluster.`,
          `Run \`kube-el7-install join-command\` here, and the command that it prints on that host. Then run \`kube-el7-install readd-member\` here.`,
        );
      }
      const what = apiserver === 'absent' ? 'does not answer' : 'is not healthy';
      return problem(
        'apiserver-down',
        `The API server on ${name} ${what}.`,
        `On ${name}: ${lookText(runtime)}`,
      );
    });
  },
});

function lookText(runtime: Runtime): string {
  return `Check the kubelet (\`systemctl status kubelet\`) and the container (\`${runtime.advice.all('kube-apiserver')}\`, \`${runtime.advice.logs}\`).`;
}

interface ReadVersions {
  readonly running: readonly Running[];
  /** The controller managers and schedulers of all masters. */
  readonly controllers: readonly Running[];
  readonly kubelets: readonly Running[];
  /** Each etcd member that answers. */
  readonly etcd: readonly Running[];
  readonly etcdImage: string;
}

/** Whether the versions of the control plane, the kubelets and etcd fit together. */
export const versions = examination<ReadVersions>({
  id: 'versions',
  title: 'Versions',
  read: async (host, { record, nodes, pods, metrics, silence }) => {
    // Only the list has failed, so a second attempt may have it.
    if ((await nodes) === undefined && (await silence) === undefined) return undefined;
    const [running, all = [], etcdMetrics, others = []] = await Promise.all([
      runningVersions(host, record.masters),
      nodes,
      metrics,
      pods,
    ]);
    return {
      running,
      controllers: others.flatMap(controllerOf),
      kubelets: await withOwn(host, record.here, all.flatMap(runningKubelet)),
      etcd: [...etcdMetrics].flatMap(([name, body]) => {
        const version = /^etcd_server_version\{server_version="([^"]+)"\}/m.exec(body)?.[1];
        return version === undefined ? [] : [{ where: `etcd on ${name}`, version }];
      }),
      etcdImage: record.settings.images.etcd,
    };
  },
  judge: read => {
    const found = flattened<Found>([controlPlane(read), kubeletProblems(read), members(read)]);
    const newest = newestOf(read.running);
    if (found.length > 0 || newest === undefined) return found;
    return healthy(`control plane v${newest.version}; all kubelets fit it`);
  },
});

function controllerOf({ metadata: { name }, spec }: Pod): readonly Running[] {
  if (!/^kube-(?:controller-manager|scheduler)-/.test(name)) return [];
  const version = /:v(\d+\.\d+\.\d+)[^/:]*$/.exec(spec?.containers[0]?.image ?? '')?.[1];
  return version === undefined ? [] : [{ where: name, version }];
}

function controlPlane({ running: known, controllers }: ReadVersions): Nested<Found> {
  const newest = newestOf(known)?.version;
  const running = [...known, ...controllers.filter(({ version }) => version !== newest)];
  if (new Set(running.map(({ version }) => version)).size < 2) return [];
  return problem(
    'versions-differ',
    `The parts of the control plane have different versions: ${versionsText(running)}.`,
    `If an upgrade was interrupted, run \`kube-el7-install upgrade ${newest ?? 'VERSION'}\` again: it continues.`,
  );
}

function members({ etcd, etcdImage }: ReadVersions): Nested<Found> {
  const fault = faultIn(etcdImage);
  const differ = new Set(etcd.map(({ version }) => version)).size > 1;
  return [
    differ
      ? problem(
          'versions-differ',
          `etcd's members have different versions: ${versionsText(etcd)}.`,
          CHANGE_IMAGE,
        )
      : [],
    fault === undefined
      ? []
      : problem(
          'etcd-version',
          `${etcdImage}: in etcd ${fault.versions} ${fault.what}.`,
          `${CHANGE_IMAGE} Use etcd ${fault.fixedIn} or later.`,
        ),
  ];
}

const CHANGE_IMAGE =
  'Change the image in /etc/kubernetes/manifests/etcd-cluster.yaml on one master at a time. Wait until its etcd is healthy before you change the next.';
