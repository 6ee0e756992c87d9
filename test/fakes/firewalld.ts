import type { Answer, FakeHost } from '../support/fake-host';
import { refill } from './state';

type Zone = { ports: string[]; rules: string[]; sources: string[] };

/** A fake firewalld that runs, with eth0 in the zone public and eth1 in internal. */
export class FakeFirewalld {
  /** By "runtime ZONE" or "permanent ZONE". The direct rules are in the zone "direct". */
  readonly firewall = new Map<string, Zone>();

  constructor(host: FakeHost) {
    host.answer(/^firewall-cmd /, ({ args }) => this.#run(args)).answer('firewall-cmd --state', 'running\n');
  }

  take(other: FakeFirewalld): void {
    refill(this.firewall, other.firewall);
  }

  /** Answers firewall-cmd's --query-… and --remove-…. */
  queryOrRemove(args: readonly string[]): Answer {
    const zone = this.firewall.get(keyOf(args));
    const [, verb, what, value = ''] =
      /--(query|remove)-(port|rich-rule|rule)[= ](.*)$/.exec(args.join(' ')) ?? [];
    const list = what === 'port' ? zone?.ports : zone?.rules;
    if (verb === 'query') return list?.includes(value) === true ? 'yes\n' : { code: 1, stdout: 'no\n' };
    list?.splice(list.indexOf(value), 1);
    return 'success\n';
  }

  #run(args: readonly string[]): Answer {
    if (args[0] === '--get-zone-of-interface=eth0') return 'public\n';
    if (args[0] === '--get-zone-of-interface=eth1') return 'internal\n';
    if (args[0] === '--get-active-zones') {
      const runtime = [...this.firewall].filter(([key]) => key.startsWith('runtime '));
      const sources = runtime.filter(([, state]) => state.sources.length > 0);
      const text = sources.map(([key, state]) => `${key.slice(8)}\n  sources: ${state.sources.join(' ')}\n`);
      return `public\n  interfaces: eth0\n${text.join('')}`;
    }
    const key = keyOf(args);
    const state = this.firewall.get(key) ?? { ports: [], rules: [], sources: [] };
    this.firewall.set(key, state);
    const option = args[args.length - 1] ?? '';
    if (option === '--list-all') return listAll(zoneOf(args), state);
    if (option === '--get-all-rules') return state.rules.map(rule => `${rule}\n`).join('');
    const [, direct] = /--add-rule (.*)/.exec(args.join(' ')) ?? [];
    if (direct !== undefined) state.rules.push(direct);
    if (direct !== undefined) return 'success\n';
    const [, what = '', value = ''] = /^--add-(port|rich-rule|source)=(.*)$/.exec(option) ?? [];
    (what === 'port' ? state.ports : what === 'source' ? state.sources : state.rules).push(value);
    return 'success\n';
  }
}

function zoneOf(args: readonly string[]): string {
  return /--zone=(\S+)/.exec(args.join(' '))?.[1] ?? 'direct';
}

function keyOf(args: readonly string[]): string {
  return `${args[0] === '--permanent' ? 'permanent' : 'runtime'} ${zoneOf(args)}`;
}

/** The form of firewalld 0.6.3, EL7.9's. */
function listAll(zone: string, state: Zone): string {
  return [
    `${zone} (active)`,
    '  target: default',
    '  interfaces: eth0',
    `  sources: ${state.sources.join(' ')}`,
    '  services: dhcpv6-client ssh',
    `  ports: ${state.ports.join(' ')}`,
    '  protocols: ',
    '  source-ports: 9999/tcp',
    '  rich rules: ',
    ...state.rules.map(rule => `\t${rule}`),
    '',
  ].join('\n');
}
