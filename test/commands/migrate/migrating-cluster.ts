import { migrateRecipe } from '../../../source/commands/migrate/recipe';
import { Failure } from '../../../source/engine/failure';
import type { HttpOutcome, HttpRequest } from '../../../source/engine/host';
import { Schedule } from '../../../source/engine/schedule';
import type { Step } from '../../../source/engine/step';
import { ADMINISTRATOR, CLUSTER_CA, KEPT_KUBEADM_CONFIG } from '../../../source/hosts/paths';
import { NO_INPUTS } from '../../../source/inputs/load';
import type { Arguments } from '../../../source/installer';
import { given } from '../../run/ports';
import { apply, type Before } from '../../support/apply';
import { answer, REFUSED } from '../../support/http-answer';
import { MigratingHost } from './migrating-host';

/** Steps of the installation that have tests of their own. */
const OTHERS = /^(?:(?:migrate-)?etcdctl|dns-apart|verify-\w+)(?:@|$)/;

interface Site {
  readonly masters: readonly string[];
  readonly workers: readonly string[];
  readonly record: string;
  readonly ca: string;
}

/** Nodes with one API, which answers while most masters run. `runtime migrate --ssh` is run on master1. */
export class MigratingCluster {
  readonly hosts: readonly MigratingHost[];

  constructor(private readonly site: Site) {
    const { masters, workers, record, ca } = site;
    this.hosts = [
      ...masters.map(name => new MigratingHost(masters, name).put(KEPT_KUBEADM_CONFIG, record)),
      ...workers.map(name => new MigratingHost([], name)),
    ];
    for (const host of this.hosts) {
      host.pods = host.pods.map(pod => (pod.name === 'web-1' ? { ...pod, name: `web.${host.name}` } : pod));
      host.running.docker = host.pods.map(({ name }) => name);
      host
        .put(CLUSTER_CA.certPath, ca)
        .respond(/^https:\/\/[\d.]+:(?:6443|238[01])\//, one => this.#answer(one));
      host.merge = request => Promise.resolve(this.#evict(host, request));
    }
    this.host('master1').answer(/^kubectl .*admin\.conf .* cordon /, ({ args }) => {
      this.host(args.at(-1) ?? '').unschedulable = true;
      return {};
    });
  }

  host(name: string): MigratingHost {
    const found = this.hosts.find(one => one.name === name);
    if (found === undefined) throw new Error(`there is no ${name}`);
    return found;
  }

  copy(): MigratingCluster {
    const copy = new MigratingCluster(this.site);
    for (const host of this.hosts) copy.host(host.name).become(host);
    return copy;
  }

  /** The names of the nodes that use containerd. */
  get moved(): readonly string[] {
    return this.hosts.filter(({ flagged }) => flagged === 'containerd').map(({ name }) => name);
  }

  /** The names of the nodes that take no pods, or whose kubelet is stopped. */
  get down(): readonly string[] {
    return this.hosts
      .filter(one => one.unschedulable || !one.isActive('kubelet.service'))
      .map(({ name }) => name);
  }

  /** The command as a new process prepares it; without names, it has --all. */
  async command(...words: readonly string[]) {
    const here = this.host('master1');
    const args: Arguments = { ...given, command: 'runtime migrate', ssh: {}, words, acceptDataLoss: true };
    const loaded = await migrateRecipe.settings?.(here, args, NO_INPUTS);
    if (loaded === undefined || 'problems' in loaded) throw new Error(JSON.stringify(loaded?.problems));
    const { settings } = loaded;
    const reached = [...settings.others, ...(settings.workers ?? [])];
    const others = new Map(reached.map(({ hostname }) => [hostname, this.host(hostname)]));
    return {
      settings,
      work: () => migrateRecipe.work(settings, here, args, {}, others),
      found: async (id: string) =>
        (await migrateRecipe.checks(settings, others, args)).find(one => one.id === id)?.run(here),
    };
  }

  /** Returns the steps that changed something. Of the steps that may start, the last one is taken, which shows whether an order is enforced. */
  async run(words: readonly string[] = [], before?: Before): Promise<readonly Step[]> {
    const { stages, refused } = await (await this.command(...words)).work();
    if (refused !== undefined) throw new Failure(refused);
    const schedule = new Schedule(stages);
    const changed: Step[] = [];
    while (!schedule.complete) {
      const [step] = schedule.ready.slice(-1);
      const done = OTHERS.test(step.id) ? [] : await apply([step], this.host(step.host ?? 'master1'), before);
      if (done.length > 0) changed.push(step);
      schedule.finish(step.id);
    }
    return changed;
  }

  #answer({ url }: HttpRequest): HttpOutcome {
    const asked = new URL(url);
    const { hostname: address, port, pathname, search } = asked;
    const runs = (name: string) => Object.values(this.host(name).running).flat().includes('etcd-cluster');
    const { masters } = this.site;
    const master = masters.find((_, at) => address === `10.0.0.${at + 1}`);
    if (masters.filter(runs).length * 2 <= masters.length || (master !== undefined && !runs(master)))
      return REFUSED;
    if (port !== '6443')
      return answer(pathname === '/health' ? '{"health":"true"}' : 'etcd_server_has_leader 1\n');
    const owner = this.hosts.find(({ name }) => `${pathname}${search}`.includes(name));
    if (pathname !== '/api/v1/nodes') return (owner ?? this.host('master1')).api(asked);
    return answer({ items: (owner === undefined ? this.hosts : [owner]).map(one => one.node()) });
  }

  /** A host that is reached over ssh sends no change to the API, and a kubelet may evict only its own pods. */
  #evict(from: MigratingHost, { url, certFile }: HttpRequest): HttpOutcome {
    const owner = this.host(/web\.(\w+)/.exec(url)?.[1] ?? '');
    const isAllowed = from.name === 'master1' && (owner === from || certFile === ADMINISTRATOR.certPath);
    return isAllowed ? owner.evict(url) : answer('forbidden', 403);
  }
}
