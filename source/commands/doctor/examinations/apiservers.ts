import { healthRefused, joinsRefused } from '../../../cluster/causes/anonymous';
import { withEvidence } from '../../../cluster/causes/evidence';
import { masters } from '../../../cluster/observers/masters';
import type { Code } from '../../../diagnosis/health/codes';
import { orHealthy, problem, type Found } from '../../../diagnosis/health/findings';
import type { MasterStatus } from '../../../engine/event';
import type { FailureReport } from '../../../engine/failure';
import { usesKeepalived } from '../../../inputs/vip-mode';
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
