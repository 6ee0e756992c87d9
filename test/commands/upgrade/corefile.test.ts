import { beforeAll, expect, it } from 'vitest';
import { withUpstream } from '../../../source/kubernetes/addons/corefile';
import { apply } from '../../support/apply';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { OWN_COREFILE, steps, UpgradeHost } from './upgrade-host';

let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

const STUB = 'corp.example:53 {\n    forward . 10.0.0.2\n}\n';

/** The Corefile after an upgrade in which kubeadm drops its comments and adds defaults, and `edit` follows. */
async function upgraded(servers: readonly string[], edit = (text: string) => text): Promise<string> {
  const host = new UpgradeHost(installed);
  host.corefile = STUB + withUpstream(OWN_COREFILE.replace('    ready\n', ''), servers);
  const all = await steps(host);
  const dns = all.filter(({ id }) => id === 'upgrade-dns');
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  host.corefile = edit(
    host.corefile
      .replace(/^ *#.*\n/gm, '')
      .replace(/forward .*/g, '$& {\n        max_concurrent 1000\n    }')
      .replace('loadbalance\n', '$&    ready\n'),
  );
  await apply(dns, host);
  return host.corefile;
}

it.each([[[]], [['10.0.0.2']]])(
  "the DNS servers %j can still be changed after kubeadm's migration of the Corefile",
  async servers => {
    const [stub, main] = withUpstream(await upgraded(servers), ['10.0.0.3']).split('\n.:53');
    expect(stub).toBe('corp.example:53 {\n    forward . 10.0.0.2 {\n        max_concurrent 1000\n    }\n}');
    expect(main?.match(/^ {4}(?:#|forward|loop|ready).*/gm)?.sort()).toEqual([
      expect.stringMatching(/# kube-el7-install: .* 10\.0\.0\.3$/),
      '    forward . 10.0.0.3',
      '    loop',
      '    ready',
    ]);
  },
);

it.each([
  [[], 'cache 30', 'forward . 10.1.1.1'],
  [['10.0.0.2'], ':9153\n    forward . 10.0.0.2', ':9153\n    forward . 10.0.0.2 10.1.1.1'],
])(
  'a forward line that an operator wrote during the upgrade is not marked: %j',
  async (servers, from, to) => {
    const text = await upgraded(servers, migrated => migrated.replace(from, to));
    expect(text).toContain(to);
    expect(text).not.toContain('#');
  },
);

it('a Corefile from before 1.16 that kubeadm has replaced gets `ready`, for the new readiness probe', async () => {
  const host = new UpgradeHost(installed);
  host.corefile = withUpstream(OWN_COREFILE.replace('    ready\n', ''), ['10.0.0.2']);
  const all = await steps(host);
  await apply(all.slice(0, all.findIndex(({ id }) => id === 'upgrade-apply') + 1), host);
  host.corefile = OWN_COREFILE;
  await apply(
    all.filter(({ id }) => id === 'upgrade-dns'),
    host,
  );
  expect(host.corefile).toBe(withUpstream(OWN_COREFILE, ['10.0.0.2']));
});
