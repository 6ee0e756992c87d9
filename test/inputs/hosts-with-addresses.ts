/** A host's network, as `ip` and `getent` report it. */
export interface Case {
  readonly name: string;
  /** INTERFACE ADDRESS[>PEER]/LENGTH [secondary] */
  readonly addresses: readonly string[];
  /** What the host's name resolves to. */
  readonly named?: readonly string[];
  /** The address that packets to another one leave from; 192.0.2.1 stands for the default route. */
  readonly routes?: Readonly<Record<string, string>>;
  /** The address of the apiservers: the VIP in the installer, the kubeconfig's server in the script. */
  readonly server?: string;
  readonly subnet?: string;
  readonly expected: string | undefined;
}

export const TWO = ['eth0 10.1.0.5/24', 'eth1 10.2.0.5/24'];
export const DEFAULT = { '192.0.2.1': '10.1.0.5' };

export const CASES: readonly Case[] = [
  { name: 'one interface', addresses: ['eth0 10.1.0.5/24'], routes: DEFAULT, expected: '10.1.0.5' },
  { name: 'one interface and no route at all', addresses: ['eth0 10.1.0.5/24'], expected: '10.1.0.5' },
  {
    ...{ name: 'the default route on another interface than the name', addresses: TWO, routes: DEFAULT },
    ...{ named: ['10.2.0.5'], expected: '10.2.0.5' },
  },
  {
    ...{
      name: 'the default route on another interface than the VIP, and a name of loopback',
      addresses: TWO,
    },
    ...{ named: ['127.0.1.1'], server: '10.2.0.100', routes: { ...DEFAULT, '10.2.0.100': '10.2.0.5' } },
    expected: '10.2.0.5',
  },
  {
    ...{ name: 'no default route, and a name that resolves to nothing', addresses: TWO },
    ...{ server: '10.2.0.100', routes: { '10.2.0.100': '10.2.0.5' }, expected: '10.2.0.5' },
  },
  {
    ...{ name: 'a name with the addresses of both, of which one faces the VIP', addresses: TWO },
    ...{ named: TWO.map(one => one.slice(5, -3)), server: '10.2.0.100' },
    ...{ routes: { ...DEFAULT, '10.2.0.100': '10.2.0.5' }, expected: '10.2.0.5' },
  },
  {
    // As nss-myhostname answers on EL7 for a name that neither DNS nor /etc/hosts has.
    ...{ name: 'a name with the addresses of both, of which one has the default route', addresses: TWO },
    ...{ named: TWO.map(one => one.slice(5, -3)), routes: { '192.0.2.1': '10.2.0.5' }, expected: '10.2.0.5' },
  },
  {
    ...{ name: 'a name with the addresses of both, and nothing else that tells', addresses: TWO },
    ...{ named: TWO.map(one => one.slice(5, -3)), expected: undefined },
  },
  {
    ...{ name: 'nothing that tells which of two it is', addresses: TWO },
    ...{ named: ['127.0.0.1'], expected: undefined },
  },
  {
    ...{ name: 'a network that is given, against name and routes', addresses: TWO, subnet: '10.2.0.0/16' },
    ...{ named: ['10.1.0.5'], routes: DEFAULT, expected: '10.2.0.5' },
  },
  {
    ...{ name: 'a network that is given as one address', addresses: TWO, subnet: '10.2.0.5/32' },
    ...{ named: ['10.1.0.5'], routes: DEFAULT, expected: '10.2.0.5' },
  },
  {
    ...{ name: 'a network that is given, and is not here', addresses: TWO, subnet: '10.3.0.0/16' },
    ...{ named: ['10.1.0.5'], routes: DEFAULT, expected: undefined },
  },
  {
    ...{ name: 'a VIP that this host has for the moment', server: '10.2.0.100' },
    addresses: ['eth0 10.1.0.5/24', 'eth1 10.2.0.5/24', 'eth1 10.2.0.100/32'],
    ...{ routes: { ...DEFAULT, '10.2.0.100': '10.2.0.100' }, named: ['10.2.0.5'], expected: '10.2.0.5' },
  },
  {
    ...{ name: 'a second address of the same network', routes: {} },
    addresses: ['eth0 10.1.0.5/24', 'eth0 10.1.0.6/24 secondary'],
    expected: '10.1.0.5',
  },
  {
    name: 'a second address that is listed before the first, both in the network that is given',
    addresses: ['eth0 10.1.0.6/24 secondary', 'eth0 10.1.0.5/24'],
    ...{ subnet: '10.1.0.0/24', expected: '10.1.0.5' },
  },
  {
    name: 'a VIP of the whole network beside it, that the name leads to as well',
    addresses: ['eth1 10.2.0.5/24', 'eth1 10.2.0.100/24 secondary'],
    ...{ server: '10.2.0.100', named: ['10.2.0.100'] },
    ...{ routes: { '10.2.0.100': '10.2.0.100', '192.0.2.1': '10.2.0.5' }, expected: '10.2.0.5' },
  },
  {
    ...{ name: 'an only address of /32, as clouds give it', routes: { '192.0.2.1': '10.1.0.5' } },
    ...{ addresses: ['eth0 10.1.0.5/32'], expected: '10.1.0.5' },
  },
  {
    name: 'interfaces of docker, pods and virtual machines beside it',
    addresses: [
      ...[
        'docker0 172.17.0.1/16',
        'br-0123456789ab 172.18.0.1/16',
        'docker_gwbridge 172.19.0.1/16',
        'cni0 10.244.0.1/24',
        'kube-bridge 10.4.0.1/24',
        'lxdbr0 10.5.0.1/24',
      ],
      ...[
        'flannel.1 10.244.0.0/32',
        'flannel0 10.245.0.0/16',
        'ovn0 100.64.0.3/16',
        'kube-ipvs0 10.96.0.1/32',
        'virbr0 192.168.122.1/24',
        'tunl0 10.9.9.9/32',
      ],
      'bond0.100 10.1.0.5/24',
    ],
    expected: '10.1.0.5',
  },
  {
    ...{
      name: 'a bridge of the site that the card is in',
      addresses: ['docker0 172.17.0.1/16', 'br0 10.1.0.5/24'],
    },
    ...{ routes: {}, expected: '10.1.0.5' },
  },
  {
    ...{ name: 'a route to the VIP that leaves from the bridge of docker', server: '172.17.3.3' },
    addresses: ['docker0 172.17.0.1/16', 'eth0 10.1.0.5/24'],
    ...{ routes: { '172.17.3.3': '172.17.0.1', '192.0.2.1': '10.1.0.5' }, expected: '10.1.0.5' },
  },
  {
    ...{ name: 'an address with a peer, as providers give it to rented hosts', routes: {} },
    ...{ addresses: ['eth0 10.1.0.5>10.1.0.1/32'], subnet: '10.1.0.0/24', expected: '10.1.0.5' },
  },
  {
    ...{ name: 'the interface of the management controller beside it', routes: {} },
    ...{ addresses: ['eth0 10.1.0.5/24', 'enp0s20u 169.254.95.118/16'], expected: '10.1.0.5' },
  },
  { name: 'an interface named by the site', addresses: ['kube-mgmt 10.1.0.5/24'], expected: '10.1.0.5' },
  {
    name: 'the address that all others know on an interface of its own, with BGP',
    ...{ addresses: ['dummy0 10.9.0.1/32', 'eth0 10.1.0.5/31'], named: ['10.9.0.1'] },
    ...{ routes: DEFAULT, expected: '10.9.0.1' },
  },
  { name: 'no address', addresses: ['docker0 172.17.0.1/16'], expected: undefined },
];
