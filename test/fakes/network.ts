import type { Answer, FakeHost } from '../support/fake-host';
import { copyFields } from './state';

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

/** The addresses, links, routes and iptables rules of a first master with flannel, for ip and iptables. */
export class FakeNetwork {
  /** Whether the host has the VIP. */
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

  constructor(host: FakeHost) {
    host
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
      .answer(/^iptables-restore --noflush$/, ({ input }) => this.#restore(String(input)));
  }

  take(other: FakeNetwork): void {
    copyFields<FakeNetwork>(this, other, 'vip', 'rules', 'links', 'routes');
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
}
