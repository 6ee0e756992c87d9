import type { HttpOutcome } from '../../../source/engine/host';
import type { Installed } from '../readd/installed';
import { ReaddHost } from '../readd/readd-host';

const MASTER = 'kube-el7-install-master-';
const SUCCEEDED: HttpOutcome = {
  ...{ status: 200, headers: {}, roundTripMs: 1 },
  body: '{"status":{"succeeded":1}}',
};

/** master1 of three. Its nodes and stored files change as masters are added and removed. */
export class GrowHost extends ReaddHost {
  constructor(installed: Installed) {
    super(installed);
    this.answer(/^kubectl .* delete node /, ({ args }) => {
      this.nodes.delete(args[args.indexOf('node') + 1] ?? '');
      return {};
    })
      .answer(/^kubectl .* delete secret /, ({ args }) => {
        const name = (args[args.indexOf('secret') + 1] ?? '').replace(MASTER, '');
        this.secrets.delete(name);
        this.turns.delete(name);
        return {};
      })
      .answer(/^kubectl .*hand-vip-over/)
      .respond(/\/jobs\/\S*hand-vip-over/, SUCCEEDED)
      .respond(/component%3Dkeepalived/, ({ url }) => {
        const name = `keepalived-${/nodeName%3D(\w+)/.exec(url)?.[1] ?? ''}`;
        const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
        return { ...SUCCEEDED, body: JSON.stringify({ items: [{ metadata: { name }, status }] }) };
      });
  }
}
