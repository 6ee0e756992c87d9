import { readMembership } from '../../../source/cluster/etcd/membership';
import { takeDown } from '../../../source/steps/teardown/take-down';
import { endKeeping, findKeeping, RESET } from '../../../source/steps/teardown/kept';
import { stageSequence } from '../../../source/engine/schedule';
import type { Step } from '../../../source/engine/step';
import { settingsWith } from '../../steps/node/el7';
import type { Command } from '../../../source/engine/host';
import { OWN_TIMINGS } from '../../../source/inputs/timings';
import { toYaml } from '../../../source/formats/yaml';
import { etcdPod } from '../../../source/kubernetes/etcd/manifests';
import { apply, type Before } from '../../support/apply';
import type { Answer } from '../../support/fake-host';
import { EtcdHost, MASTERS } from '../install/etcd-host';

const STATE = '/var/lib/kube-el7-install';
const NOW = new Date('2026-11-25T18:00:00Z');
/** The directory in which a reset at that time keeps data. */
export const KEPT = `${STATE}/kept/20261125T180000Z`;
const ENDPOINTS = MASTERS.map(({ address }) => `https://${address}:2379`).join(',');
const RULES = [
  '*nat',
  ':PREROUTING ACCEPT [0:0]',
  ':POSTROUTING ACCEPT [0:0]',
  ':DOCKER - [0:0]',
  ':KUBE-SERVICES - [0:0]',
  '-A PREROUTING -m comment --comment "kubernetes service portals" -j KUBE-SERVICES',
  '-A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE',
  '-A POSTROUTING -s 10.244.0.0/16 -d 10.244.0.0/16 -j RETURN',
  '-A KUBE-SERVICES -d 10.96.0.1/32 -j KUBE-SVC-1',
  'COMMIT',
  '',
].join('\n');

/** The files of a master after an installation. */
const FILES = {
  '/etc/kubernetes/admin.conf': 'kubeconfig',
  '/etc/kubernetes/kubelet.conf': 'kubeconfig',
  '/etc/kubernetes/pki/ca.key': 'canary-key',
  '/etc/kubernetes/pki/etcd/ca.crt': 'certificate',
  '/etc/kubernetes/manifests/kube-apiserver.yaml': `- --etcd-servers=${ENDPOINTS}\n`,
  '/etc/kubernetes/manifests/keepalived.yaml': 'kind: Pod\n',
  '/etc/kubernetes/keepalived/keepalived.conf.template':
    'virtual_ipaddress {\n        10.0.0.100/32 dev @interface@\n',
  '/etc/cni/net.d/10-flannel.conflist': '{}',
  '/run/flannel/subnet.env': 'FLANNEL_NETWORK=10.244.0.0/16\n',
  '/var/lib/etcd/member/snap/db': 'data',
  '/var/lib/etcd/member.before-1795630553000/db': 'older data',
  '/var/lib/kubelet/config.yaml': 'kind: KubeletConfiguration\n',
  '/var/lib/kubelet/config.json': 'login',
  '/usr/bin/kubeadm': '',
  '/etc/kubernetes/pki/ca.crt': 'our',
  '/root/.kube/config': 'certificate-authority-data: b3Vy\ncurrent-context: administrator@kubernetes\n',
  [`${STATE}/bootstrap-token`]: 'canary-token',
  [`${STATE}/join-worker`]: 'kubeadm join',
  [`${STATE}/kubeadm-init.yaml`]: 'kind: ClusterConfiguration\n',
  [`${STATE}/journal.jsonl`]: '',
  [`${STATE}/restore.json`]: '{}',
  [`${STATE}/before-upgrade/objects.json`]: '{}',
  [`${STATE}/renewal/mark`]: '',
  [`${STATE}/bin/etcdctl`]: { content: 'a program', mode: 0o755 },
  [`${STATE}/bin/etcdctl.image`]: 'sha256:1\n',
};

/** A fake of the first (or only) master of an installed cluster, which can be reset. */
export class ResetHost extends EtcdHost {
  readonly units = new Map([
    ['kubelet.service', { active: 'active', file: 'enabled' }],
    ['docker.service', { active: 'active', file: 'enabled' }],
  ]);
  containers = true;
  /** The names of running containers. */
  others = 'k8s_POD_etcd-master1_kube-system_1_0\n';
  vip = true;
  rules = RULES;
  links = ['eth0', 'docker0', 'cni0', 'flannel.1'];
  routes = [
    '10.0.0.0/24 dev eth0 scope link',
    '10.244.1.0/24 via 10.0.0.2 dev eth0',
    '10.244.2.0/24 via 10.244.2.0 dev flannel.1 onlink',
    // For a host without a default route.
    '10.96.0.0/12 dev eth0 scope link src 10.0.0.1',
  ];
  nodes = ['master1', 'master2', 'master3', 'worker1'];
  /** What the node of this host's name reports. */
  nodeAddress = '10.0.0.1';
  apiAnswers = true;

  constructor(masters: 1 | 2 | 3 = 3) {
    super();
    for (const [path, file] of Object.entries(FILES)) {
      if (typeof file === 'string') this.put(path, file);
      else this.put(path, file.content, file.mode);
    }
    const pod = etcdPod({
      ...{ pod: 'etcd-cluster', name: 'master1', address: '10.0.0.1', image: 'registry/etcd:3.4.23' },
      ...{ initialCluster: [], state: 'existing', clients: 'everywhere', preVote: true },
      ...{ corruptCheck: false, startupProbe: true, priorities: true, timings: OWN_TIMINGS.etcd },
    });
    this.drop('/etc/kubernetes/manifests/etcd-init.yaml');
    this.put('/etc/kubernetes/manifests/etcd-cluster.yaml', toYaml(pod));
    this.members = MASTERS.slice(0, masters).map(({ hostname, address }, index) => ({
      ...{ id: String(100 + index), url: `https://${address}:2380`, name: hostname, learner: false },
    }));
    for (const { hostname } of MASTERS.slice(0, masters)) this.pods.set(hostname, 'etcd-cluster');
    this.#programs();
  }

  /** An independent copy of this host. */
  again(): ResetHost {
    const copy = new ResetHost();
    for (const [path] of copy.modes()) copy.drop(path);
    copy.adopt(this);
    copy.members = this.members.map(member => ({ ...member }));
    copy.pods.clear();
    for (const [name, pod] of this.pods) copy.pods.set(name, pod);
    for (const [name, turn] of this.turns) copy.turns.set(name, turn);
    for (const [name, unit] of this.units) copy.units.set(name, { ...unit });
    copy.leader = this.leader;
    const { containers, vip, rules, links, routes, nodes, apiAnswers } = this;
    return Object.assign(copy, { containers, vip, rules, links, routes, nodes, apiAnswers });
  }

  #programs(): void {
    this.answer('hostname', 'master1\n')
      .answer(/^getent ahostsv4 /, '10.0.0.1 STREAM master1\n')
      .answer('ip -4 -o addr show scope global', '2: eth0 inet 10.0.0.1/24 scope global eth0\n')
      .answer(
        'ip -4 -o addr show',
        () =>
          `2: eth0    inet 10.0.0.1/24 x\n${this.vip ? '2: eth0    inet 10.0.0.100/32 scope global eth0\n' : ''}`,
      )
      .answer(/^ip -4 -o route get /, '192.0.2.1 via 10.0.0.254 dev eth0 src 10.0.0.1\n')
      .answer('ip -o link show', () =>
        this.links.map((name, index) => `${index + 1}: ${name}: <UP>\n`).join(''),
      )
      .answer(/^ip link delete /, ({ args: [, , name = ''] }) => {
        this.links = this.links.filter(link => link !== name);
        this.routes = this.routes.filter(route => !route.includes(` dev ${name} `));
        return {};
      })
      .answer('ip -4 route show', () => `${this.routes.join('\n')}\n`)
      .answer(/^ip -4 route delete /, ({ args }) => {
        if (!this.routes.some(route => route.startsWith(args[3] ?? ''))) return { code: 2 };
        this.routes = this.routes.filter(route => !route.startsWith(args[3] ?? ''));
        return {};
      })
      .answer('iptables-save', () => this.rules)
      .answer('ip6tables-save', { code: 127 })
      .answer(/^iptables-restore --noflush$/, ({ input }) => this.#restore(String(input)))
      .answer(/^systemctl show --property=LoadState/, ({ args }) => this.#show(args[2] ?? ''))
      .answer(/^systemctl (start|stop) /, ({ args: [action, name = ''] }) =>
        this.#unit(action === 'start', name),
      )
      .answer(/^docker ps /, ({ args }) => this.#listed(args.join(' ')))
      .answer(/^docker stop /, () => ((this.vip = false), {}))
      .answer(/^docker image inspect /, 'sha256:1\n')
      .answer(/etcdctl version$/, '')
      .answer(/^kubectl .* get secret /, ({ args }) => this.#turn(args))
      .answer(/^kubectl .* get node /, ({ args }) => this.#node(args))
      .answer(/^kubectl .* delete node /, () => {
        this.nodes = this.nodes.filter(name => name !== 'master1');
        return {};
      })
      .answer(/^sh -c docker ps .* docker rm/, () => {
        this.containers = false;
        this.pods.delete('master1');
        return {};
      })
      .answer(/ umount$/m)
      .answer(/^find -H \S+ -xdev -mindepth 1 -delete$/, ({ args }) => this.#empty(args[1] ?? '', true))
      .answer(/^rm --recursive /, ({ args }) => {
        for (const path of args.slice(args.indexOf('--') + 1)) this.#empty(path, false);
        return {};
      })
      .answer(/^(?:cp --archive |sh -c (?:clear\(\)|set -e; rm) )/, ({ args }) => this.#copy(args, true))
      .answer(/^mv --no-target-directory /, ({ args }) => this.#copy(args, false))
      .answer(/^touch --no-create /)
      .answer('systemctl daemon-reload')
      .answer(/^rpm -qf /, { code: 1 })
      .answer('kubelet --version', 'Kubernetes v1.20.2\n')
      .answer(/^rmdir /, ({ args }) => (this.drop(args.at(-1) ?? ''), {}));
  }

  #show(name: string): Answer {
    const unit = this.units.get(name);
    if (unit === undefined) return 'LoadState=not-found\nActiveState=inactive\n';
    return `LoadState=loaded\nActiveState=${unit.active}\nUnitFileState=${unit.file}\nMainPID=0\n`;
  }

  #unit(start: boolean, name: string): Answer {
    const unit = this.units.get(name);
    if (unit === undefined) return { code: 5 };
    unit.active = start ? 'active' : 'inactive';
    return {};
  }

  #listed(words: string): Answer {
    if (this.units.get('docker.service')?.active !== 'active') return { code: 1 };
    if (words.includes('etcdctl')) return '';
    if (words.endsWith('{{.Names}}') && !words.includes('--all')) return this.others;
    if (words.includes('keepalived')) return this.vip && this.containers ? 'abc\n' : '';
    return this.containers ? 'abc\ndef\n' : '';
  }

  #turn(args: readonly string[]): Answer {
    if (!this.apiAnswers) return { code: 1, stderr: 'Unable to connect to the server' };
    const name = args.find(arg => arg.startsWith('kube-el7-install-master-'))?.slice(24) ?? '';
    return `found:${Buffer.from(this.turns.get(name) ?? 'cluster').toString('base64')}`;
  }

  #node(args: readonly string[]): Answer {
    const name = args[args.indexOf('node') + 1] ?? '';
    const found = this.apiAnswers && this.nodes.includes(name);
    return found ? this.nodeAddress : { code: 1, stderr: 'Error from server (NotFound)' };
  }

  #restore(input: string): Answer {
    const gone = [...input.matchAll(/^-X (\S+)$/gm)].map(([, chain = '']) => chain);
    const rules = [...input.matchAll(/^-D (.*)$/gm)].map(([, rule = '']) => `-A ${rule}`);
    this.rules = this.rules
      .split('\n')
      .filter(line => !rules.includes(line))
      .filter(line => !gone.some(chain => line.startsWith(`:${chain} `) || line.startsWith(`-A ${chain} `)))
      .join('\n');
    return {};
  }

  #empty(path: string, keepsItself: boolean): Answer {
    for (const [one] of this.modes()) {
      if (one.startsWith(`${path}/`) || (!keepsItself && one === path)) this.drop(one);
    }
    return {};
  }

  #copy(args: Command['args'], keeps: boolean): Answer {
    const [from = '', to = ''] = args.slice(-2);
    for (const [one, mode] of this.modes()) {
      if (one !== from && !one.startsWith(`${from}/`)) continue;
      const text = this.text(one);
      if (text !== undefined) this.put(to + one.slice(from.length), text, mode);
      if (!keeps) this.drop(one);
    }
    return {};
  }
}

/** The steps of a reset, without those that prepare the host again. */
export async function resetSteps(host: ResetHost, keeps = true, now = NOW): Promise<readonly Step[]> {
  const membership = await readMembership(host);
  const keeping = await findKeeping(host, RESET, { now, keeps, membership });
  const outlines = takeDown(await settingsWith(), membership, keeping, RESET);
  const end = { id: 'end', title: '', steps: [endKeeping(keeping)] };
  return stageSequence(...outlines, end).flatMap(({ steps }) => steps);
}

export async function reset(host: ResetHost, before?: Before): Promise<readonly string[]> {
  return apply(await resetSteps(host), host, before);
}

/** One of two old masters, while master3 runs a restored etcd. */
export function restoredElsewhere(): ResetHost {
  const host = new ResetHost();
  for (const [name, id] of Object.entries({ master1: 'c1', master2: 'c1', master3: 'ff' }))
    host.heads.set(name, { 'x-etcd-cluster-id': id });
  return host;
}
