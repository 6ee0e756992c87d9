// Stand-ins for a replacement: what the masters' fakes lack of the API, and a runner of its legs.
import { addRecipe, removeRecipe } from '../../../source/commands/masters/recipe';
import { replaceRecipe } from '../../../source/commands/nodes/replace/recipe';
import { isMet } from '../../../source/engine/condition';
import { Failure } from '../../../source/engine/failure';
import { Schedule } from '../../../source/engine/schedule';
import { CLUSTER_CA, KUBELET_CONF } from '../../../source/hosts/paths';
import { loginFailure } from '../../../source/hosts/ssh-failures';
import { NO_INPUTS } from '../../../source/inputs/load';
import { withTurn } from '../../../source/run/legs';
import { findingsOf } from '../../../source/run/preflight';
import { node } from '../../fakes/api';
import { given } from '../../run/ports';
import { ordered, perform } from '../../support/apply';
import { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';
import { threeMasters } from '../masters/grow-host';
import { Killed, World } from '../masters/kubeadm-world';

export const recipe = replaceRecipe({ addRecipe, removeRecipe });

const ADDRESSES = {
  ...{ master1: '10.0.0.1', master2: '10.0.0.2', master3: '10.0.0.3', master4: '10.0.0.4' },
  ...{ worker1: '10.0.0.21', worker2: '10.0.0.22', worker3: '10.0.0.23' },
};
/** The steps that prepare or reset any host, or verify a cluster, have their own tests. */
const SKIPPED = /^(?:etcdctl|verify-cluster|join-token|revoke-token|join-command|renewal-timer)/;
const REMOTE = /^(?:take-out|taken-out|masters?-|etcd-|stop-(?:etcd|kube-api|sites)|role-change|discard-key)/;

/** Programs that no script answers fail. */
function lenient(host) {
  const query = host.query.bind(host);
  host.query = async (...all) => {
    try {
      return await query(...all);
    } catch {
      return { code: 1, stdout: '', stderr: '' };
    }
  };
  return host;
}

class Site {
  records = new Map();
  /** By node: what the site or the run has put on it. */
  marks = new Map();
  workers = new Set();
  pods = [];
  off = new Set();
  /** The steps of all runs, in their order. */
  steps = [];

  marksOf(name) {
    if (!this.marks.has(name)) this.marks.set(name, { labels: {}, annotations: {}, taints: [] });
    return this.marks.get(name);
  }

  serve(here) {
    const [request, merge, execute] = ['request', 'merge', 'execute'].map(name => here[name].bind(here));
    here.request = async asked => this.#respond(new URL(asked.url), () => request(asked));
    here.merge = async asked => {
      const { metadata, data } = JSON.parse(asked.body);
      if (!asked.url.includes('install-replace-')) return merge(asked);
      this.records.set(metadata.name, data);
      return answer({});
    };
    here.execute = async (command, options) =>
      command.file === 'kubectl' && this.#kubectl(command.args.slice(4))
        ? { code: 0, stdout: '', stderr: '' }
        : execute(command, options);
    return lenient(here)
      .answer(/^getent ahostsv4 \w+\d$/, ({ args }) => `${ADDRESSES[args[1]]} STREAM ${args[1]}\n`)
      .answer(/^ping /, { code: 1 });
  }

  async #respond({ pathname, searchParams }, inner) {
    const record = /configmaps\/(kube-el7-install-replace-.*)/.exec(pathname)?.[1];
    if (record)
      return this.records.has(record) ? answer({ data: this.records.get(record) }) : answer({}, 404);
    if (/persistentvolumes$|poddisruptionbudgets$/.test(pathname)) return answer({ items: [] });
    if (pathname === '/api/v1/pods') {
      const on = searchParams.get('fieldSelector').split('=')[1];
      return answer({ items: this.pods.filter(({ spec }) => spec.nodeName === on) });
    }
    const [, name] = /^\/api\/v1\/nodes(?:\/(.*))?$/.exec(pathname) ?? [, null];
    if (name === null) return inner();
    const workers = [...this.workers].map(one => node(one, ADDRESSES[one]));
    const found = this.workers.has(name) ? answer(node(name, ADDRESSES[name])) : await inner();
    if (found.status !== 200) return found;
    const body = JSON.parse(found.body);
    return answer(
      name ? this.#marked(body) : { items: [...body.items, ...workers].map(one => this.#marked(one)) },
    );
  }

  #marked({ metadata, status }) {
    const { labels, annotations, ...spec } = this.marksOf(metadata.name);
    if (this.off.has(metadata.name)) status.conditions[0].status = 'Unknown';
    const all = {
      labels: { ...metadata.labels, ...labels },
      annotations: { ...metadata.annotations, ...annotations },
    };
    const report = all.annotations['kube-el7-install/master'];
    if (report) all.annotations['kube-el7-install/master'] = report.replace(/}$/, ',"tainted":true}');
    return { metadata: { ...metadata, ...all }, spec, status };
  }

  /** False leaves the command to the masters' fakes. */
  #kubectl([verb, kind, name, ...rest]) {
    const words = rest.filter(word => !word.startsWith('--'));
    if (verb === 'cordon') return (this.marksOf(kind).unschedulable = true);
    if (verb === 'delete' && kind === 'configmap') return this.records.delete(name);
    if (kind !== 'node' || words.some(word => verb === 'label' && word.endsWith('/master='))) return false;
    if (verb === 'delete') return (this.marks.delete(name), this.workers.delete(name));
    const marks = this.marksOf(name);
    for (const word of words) {
      const [, key, value = '', effect] = /^([^=:]+?)(?:=([^:]*))?(?::(\w+))?-?$/.exec(word);
      if (verb !== 'taint') marks[verb === 'label' ? 'labels' : 'annotations'][key] = value;
      else
        marks.taints = [
          ...marks.taints.filter(one => one.key !== key),
          ...(effect ? [{ key, value, effect }] : []),
        ];
    }
    return true;
  }

  get others() {
    const stderr = 'ssh: connect to host 10.0.0.21 port 22: No route to host';
    const fail = name => () => Promise.reject(loginFailure({ name, address: '', user: 'root' }, stderr));
    const off = name =>
      Object.assign(new FakeHost(), { read: fail(name), query: fail(name), stat: fail(name) });
    return new Map([...this.hosts].map(([name, host]) => [name, this.off.has(name) ? off(name) : host]));
  }

  async load(words, flags = {}) {
    const args = { ...given, command: 'nodes replace', ssh: {}, words: words.split(' '), ...flags };
    return { args, ...(await recipe.settings(this.here, args, NO_INPUTS)) };
  }

  async work(words, flags) {
    const { args, settings, problems } = await this.load(words, flags);
    if (problems) throw new Error(JSON.stringify(problems));
    return recipe.work(settings, this.here, args, {}, this.others);
  }

  /** By the check's ID, a function that runs it. */
  async checks(words, flags) {
    const { args, settings } = await this.load(words, flags);
    const all = await recipe.checks(settings, this.others, args, {});
    return Object.fromEntries(all.map(one => [one.id, () => findingsOf(one, this.here)]));
  }

  /** Runs all legs. Returns the number of changes, and the last leg. */
  async run(words, killAt = Infinity, isFirstLegOnly = false) {
    let [made, work] = [0, undefined];
    do {
      work = await this.work(words);
      if (work.refused) throw new Failure(work.refused);
      new Schedule(withTurn(work).stages);
      const steps = ordered(work.stages).filter(({ id }) => !SKIPPED.test(id));
      const isReal = ({ id, host }) => host === undefined || REMOTE.test(id);
      // The plan is shown first.
      for (const one of steps.filter(isReal))
        one.plan(await one.probe(this.hosts.get(one.host) ?? this.here));
      for (const one of steps) {
        const host = this.hosts.get(one.host) ?? this.here;
        this.steps.push(one.id);
        if (one.id.startsWith('join@')) this.join(one.host);
        if (one.id.startsWith('node-files@')) host.dropTree('/etc/kubernetes');
        if (!isReal(one)) continue;
        for (const change of one.plan(await one.probe(host))) {
          if (made++ === killAt) throw new Killed();
          if (change.kind !== 'await') await perform(change, host);
          else if (!(await isMet(host, change.condition)) && !change.optional)
            throw new Error(`never: ${change.condition.title}`);
          this.settle();
        }
        const [left] = one.plan(await one.probe(host));
        if (left) throw new Error(`${one.id} has left ${JSON.stringify(left)}`);
      }
    } while (work.next && !isFirstLegOnly);
    return { made, work };
  }

  settle() {}
}

/** Three masters of this installer, and two workers. master4 and worker3 are blank. */
export class OurSite extends Site {
  hosts = new Map();

  constructor(made) {
    super();
    this.here = this.serve(threeMasters(made));
    this.here.addresses.set('master4', ADDRESSES.master4);
    for (const name of Object.keys(ADDRESSES).slice(1)) this.boot(name);
    for (const name of ['master2', 'master3', 'worker1', 'worker2']) this.join(name);
  }

  boot(name) {
    const host = new FakeHost({ '/proc/sys/kernel/hostname': name }, name).answer('hostname', name);
    this.hosts.set(name, lenient(host));
    this.off.delete(name);
  }

  join(name) {
    this.hosts.get(name).put(KUBELET_CONF, 'a').put(CLUSTER_CA.certPath, this.here.text(CLUSTER_CA.certPath));
    if (name.startsWith('worker')) this.workers.add(name);
    else this.here.nodes.set(name, ADDRESSES[name]);
  }

  get members() {
    return [...this.here.who].sort();
  }
}

/** A single master of this installer, `here`, and a blank host. */
export class SingleSite extends Site {
  hosts = new Map([['master2', lenient(new FakeHost({}, 'master2').answer('hostname', 'master2'))]]);

  constructor(here) {
    super();
    this.here = this.serve(here);
  }
}

/** One master of kubeadm's, and blank hosts for three more and two workers. */
export class KubeadmSite extends Site {
  world = new World();
  hosts = this.world.hosts;

  constructor() {
    super();
    this.here = this.serve(this.world.here);
    for (const name of ['master2', 'master3', 'master4', 'worker1', 'worker3']) this.boot(name);
  }

  boot(name) {
    lenient(this.world.boot(name, ADDRESSES[name]));
  }

  join(name) {
    this.world.join(name);
  }

  settle() {
    this.world.startPods();
    if (!this.world.hasQuorum) throw new Error('etcd has lost its quorum');
  }

  get members() {
    return this.world.members.map(({ name, isLearner }) => `${name}${isLearner ? ' (learner)' : ''}`).sort();
  }
}
