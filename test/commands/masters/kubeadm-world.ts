// A stand-in for a cluster that kubeadm made: hosts with files, an API with nodes, and an etcd that follows the manifests.
import { isMet } from '../../../source/engine/condition';
import { Schedule } from '../../../source/engine/schedule';
import { flagsIn } from '../../../source/formats/static-pod';
import { fromYaml, toYaml } from '../../../source/formats/yaml';
import { controlPlanePod, KUBEADM_FILES, kubeadmEtcd, MANIFESTS } from '../../cluster/record/kubeadm-host';
import { node } from '../../fakes/api';
import { lookedUpHost } from '../../inputs/load-settings';
import { ordered, perform } from '../../support/apply';
import { make } from '../../support/certificates';
import { answer, REFUSED } from '../../support/http-answer';

export const PKI = '/etc/kubernetes/pki';
export const APISERVER = `${MANIFESTS}/kube-apiserver.yaml`;
export const ETCD = `${MANIFESTS}/etcd.yaml`;
export const WAL = '/var/lib/etcd/member/wal/0.wal';
export const ROLE = 'node-role.kubernetes.io/master';
const CA = make({ name: 'kubernetes', ca: true });
const serving = (...names) => make({ name: 'kube-apiserver', issuer: CA, for: names }).pem;
const SERVING = new Map();

export const apiserverWith = (...flags) =>
  controlPlanePod('kube-apiserver', '--advertise-address=10.0.0.1', ...flags);

export class Killed extends Error {}

export class World {
  hosts = new Map();
  addresses = new Map();
  /** Hostname to labels. */
  nodes = new Map([['master1', { [ROLE]: '' }]]);
  members = [{ id: 1, name: 'master1', peerURLs: ['https://10.0.0.1:2380'], isLearner: false }];
  status = { master1: { advertiseAddress: '10.0.0.1', bindPort: 6443 } };
  /** Hosts that run, and answer neither ssh nor pings. */
  filtered = new Set();
  /** Hosts that are off, and hosts whose etcd does not start. */
  off = new Set();
  broken = new Set();
  /** The titles of the changes after which etcd had no quorum. */
  withoutQuorum = [];
  #ids = 1;

  constructor({ etcd = '3.4.13-0', files = {} } = {}) {
    const keys = ['front-proxy-ca.crt', 'front-proxy-ca.key', 'etcd/ca.key', 'sa.key', 'sa.pub'];
    const all = {
      ...KUBEADM_FILES,
      ...Object.fromEntries(keys.map(name => [`${PKI}/${name}`, `canary ${name}`])),
      [`${PKI}/ca.crt`]: CA.pem,
      [`${PKI}/apiserver.crt`]: serving('master1', '10.0.0.1', 'api.site'),
      [ETCD]: kubeadmEtcd().replace('3.4.13-0', etcd),
      [APISERVER]: apiserverWith('--etcd-servers=https://127.0.0.1:2379'),
      [`${MANIFESTS}/kube-scheduler.yaml`]: controlPlanePod('kube-scheduler'),
      [WAL]: 'log',
      ...files,
    };
    this.boot('master1', '10.0.0.1', Object.fromEntries(Object.entries(all).filter(([, one]) => one)));
  }

  get here() {
    return this.hosts.get('master1');
  }

  boot(name, address, files = {}) {
    const host = lookedUpHost(files)
      .answer(/^(?:systemctl|docker|curl|ip -4 -o addr|ip link|ip -o link|iptables|cat|find|ss) /)
      .answer(/openssl s_client /)
      .answer('hostname', `${name}\n`)
      .answer('kubeadm version --output=short', 'v1.20.2\n')
      .answer(/^ping /, ({ args }) => {
        const name = this.#at(args.at(-1));
        return { code: name && !this.filtered.has(name) ? 0 : 1 };
      })
      .answer(/^getent ahostsv4 /, ({ args }) => `${this.addresses.get(args[1]) ?? ''} STREAM\n`)
      .answer(/^test -e /, ({ args }) => ({ code: host.text(args[1]) === undefined ? 1 : 0 }))
      .answer(/^mv /, ({ args }) => (host.copyTree(args.at(-2), args.at(-1)).dropTree(args.at(-2)), {}))
      .answer(/^kubeadm init phase /, ({ args }) => this.#issue(host, address, args))
      .answer(/^kubectl /, ({ args }) => this.#kubectl(args.slice(4)))
      .answer(/etcdctl /, ({ args }) =>
        this.#etcdctl(
          host,
          args.filter(one => !one.startsWith('--c') && !/^--(?:endp|key|dial)/.test(one)),
        ),
      )
      .respond(/^https:/, ({ url }) => this.#respond(new URL(url)));
    this.hosts.set(name, host);
    this.addresses.set(name, address);
    this.off.delete(name);
    return host;
  }

  /** What `kubeadm join` leaves on a worker. */
  join(name) {
    const host = this.hosts.get(name);
    for (const path of ['/etc/kubernetes/kubelet.conf', '/var/lib/kubelet/config.yaml', `${PKI}/ca.crt`])
      host.put(path, this.here.text(path));
    this.nodes.set(name, this.nodes.get(name) ?? {});
    return host;
  }

  #at(address) {
    return [...this.addresses].find(([name, one]) => one === address && !this.off.has(name))?.[0];
  }

  #hostOf({ peerURLs }) {
    return this.#at(new URL(peerURLs[0]).hostname);
  }

  #runs(member) {
    const host = this.hosts.get(this.#hostOf(member));
    return member.name !== '' && host?.text(ETCD) !== undefined && host.text(WAL) !== undefined;
  }

  get hasQuorum() {
    const voters = this.members.filter(one => !one.isLearner);
    return voters.filter(one => this.#runs(one)).length > voters.length / 2;
  }

  /** The kubelets' part. A new etcd starts only with an empty directory, and with exactly the members of the cluster. */
  startPods() {
    for (const [name, host] of this.hosts) {
      const flags = flagsIn(host.text(ETCD) ?? '');
      if (flags.get('initial-cluster-state') !== 'existing' || this.broken.has(name)) continue;
      if (host.text(WAL) !== undefined || host.text(`${PKI}/etcd/peer.crt`) === undefined) continue;
      host.put('/var/lib/etcd/member/snap/db', 'data');
      const urls = flags
        .get('initial-cluster')
        .split(',')
        .map(one => one.split('=')[1]);
      const own = this.members.find(
        one => one.name === '' && one.peerURLs[0] === flags.get('initial-advertise-peer-urls'),
      );
      if (
        own === undefined ||
        urls.sort().join() !==
          this.members
            .map(one => one.peerURLs[0])
            .sort()
            .join()
      )
        continue;
      own.name = flags.get('name');
      host.put(WAL, 'log');
    }
  }

  #issue(host, address, [, , phase, which]) {
    if (phase === 'kubeconfig') return (host.put(`/etc/kubernetes/${which}.conf`, 'kubeconfig', 0o600), {});
    if (host.text(`${PKI}/ca.key`) !== this.here.text(`${PKI}/ca.key`))
      return { code: 1, stderr: 'another CA' };
    host.configuration = fromYaml(host.text('/var/lib/kube-el7-install/kubeadm-master.yaml'));
    const names = ['apiserver-kubelet-client', 'front-proxy-client', 'apiserver-etcd-client', 'apiserver'];
    for (const name of [...names, 'etcd/server', 'etcd/peer', 'etcd/healthcheck-client'])
      host.put(`${PKI}/${name}.crt`, 'certificate').put(`${PKI}/${name}.key`, 'key', 0o600);
    SERVING.set(address, SERVING.get(address) ?? serving(address));
    return (host.put(`${PKI}/apiserver.crt`, SERVING.get(address)), {});
  }

  #kubectl([verb, , name, ...rest]) {
    if (verb === 'label') for (const one of rest.slice(1)) this.nodes.get(name)[one.slice(0, -1)] = '';
    if (verb === 'delete') this.nodes.delete(name);
    if (verb === 'patch') this.status = fromYaml(JSON.parse(rest.at(-1)).data.ClusterStatus)[0].apiEndpoints;
    return {};
  }

  #etcdctl(host, [what, verb, word, ...rest]) {
    if (what === 'snapshot')
      return verb === 'save' ? (host.put(word, 'data'), {}) : '{"hash":1,"revision":1}';
    if (!this.hasQuorum) return { code: 1, stderr: 'no quorum' };
    const member = this.members.find(({ id }) => id.toString(16) === word);
    if (verb === 'remove') this.members = this.members.filter(one => one !== member);
    if (verb === 'promote') {
      if (!this.#runs(member)) return { code: 1, stderr: 'it does not run' };
      member.isLearner = false;
    }
    if (verb === 'add') {
      if (this.members.some(one => one.isLearner || !this.#runs(one))) return { code: 1, stderr: 'refused' };
      const peerURLs = [rest[0].split('=')[1]];
      this.members.push({ id: (this.#ids += 1), name: '', peerURLs, isLearner: rest.includes('--learner') });
    }
    return {};
  }

  #respond({ hostname, port, pathname, searchParams }) {
    const name = this.#at(hostname);
    if (name === undefined) return { error: 'connect EHOSTUNREACH' };
    if (port === '6443')
      return this.hosts.get(name).text(APISERVER) === undefined ? REFUSED : this.#api(pathname, searchParams);
    const member = this.members.find(one => this.#hostOf(one) === name && this.#runs(one));
    if (member === undefined) return REFUSED;
    if (pathname === '/members')
      return answer(
        this.members.map(({ id, peerURLs, isLearner, name }) => ({ id, peerURLs, isLearner, name })),
      );
    if (pathname === '/health') return answer({ health: String(this.hasQuorum) });
    return answer(`etcd_server_has_leader ${+this.hasQuorum}\netcd_server_is_learner ${+member.isLearner}\n`);
  }

  #api(path, query) {
    const nodes = [...this.nodes].map(([name, labels]) => node(name, this.addresses.get(name), { labels }));
    for (const { metadata, status } of nodes)
      if (this.off.has(metadata.name)) status.conditions[0].status = 'Unknown';
    if (path === '/healthz') return answer('ok');
    if (path === '/api/v1/nodes') return answer({ items: nodes });
    const one = nodes.find(({ metadata }) => path === `/api/v1/nodes/${metadata.name}`);
    if (one !== undefined) return answer(one);
    if (path.endsWith('/kubeadm-config')) {
      const configuration = {
        apiVersion: 'kubeadm.k8s.io/v1beta2',
        kind: 'ClusterConfiguration',
        controlPlaneEndpoint: '10.0.0.100:6443',
      };
      return answer({
        data: {
          ClusterConfiguration: toYaml(configuration),
          ClusterStatus: toYaml({ apiEndpoints: this.status }),
        },
      });
    }
    if (!path.endsWith('/kube-system/pods'))
      return path.endsWith('s') ? answer({ items: [] }) : answer({}, 404);
    const on = query.get('fieldSelector')?.split('=')[1];
    const status = { conditions: [{ type: 'Ready', status: 'True' }] };
    const pods = ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'].filter(pod =>
      this.hosts.get(on)?.text(`${MANIFESTS}/${pod}.yaml`),
    );
    return answer({ items: pods.map(pod => ({ metadata: { name: `${pod}-${on}` }, status })) });
  }

  /** Runs the steps that concern masters; those that prepare any node have their own tests. Returns the number of changes. */
  async run({ stages, refused }, killAt = Infinity) {
    if (refused !== undefined) throw new Error(refused.message);
    new Schedule(stages);
    const steps = ordered(stages).filter(({ id }) => OWN_STEPS.test(id));
    // The plan is shown first.
    for (const one of steps.filter(({ id }) => !id.startsWith('join@')))
      one.plan(await one.probe(this.hosts.get(one.host ?? 'master1')));
    let made = 0;
    for (const one of steps) {
      const host = this.hosts.get(one.host ?? 'master1');
      if (one.id.startsWith('join@')) {
        this.join(one.host);
        continue;
      }
      for (const change of one.plan(await one.probe(host))) {
        if (made === killAt) throw new Killed();
        made += 1;
        if (change.kind !== 'await') await perform(change, host);
        else if (!(await isMet(host, change.condition))) throw new Error(`never: ${change.condition.title}`);
        this.startPods();
        if (!this.hasQuorum) this.withoutQuorum.push(change.title ?? change.path);
      }
      const left = one.plan(await one.probe(host));
      if (left.length > 0) throw new Error(`${one.id} has left ${JSON.stringify(left[0])}`);
    }
    return made;
  }
}

const OWN_STEPS = /^(?:join@|masters?-|etcd-|stop-(?:etcd|kube-api)|role-change|mark-master|cluster-status)/;
