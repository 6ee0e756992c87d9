import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { podNetwork } from '../../../source/steps/teardown/clear';
import { temporaryDirectory } from '../../support/temporary-directory';
import { ResetHost } from './reset-host';

const RULES = [
  '-s 172.17.0.0/16 ! -o docker0 -j MASQUERADE',
  '-s 10.244.0.0/16 -d 10.244.0.0/16 -j RETURN',
  '-s 10.244.0.0/16 ! -d 224.0.0.0/4 -j MASQUERADE',
  '! -s 10.244.0.0/16 -d 10.244.2.0/24 -j RETURN',
  '! -s 10.244.0.0/16 -d 10.244.0.0/16 -m comment --comment "flanneld masq" -j MASQUERADE',
];
const SITE = ['-s 172.18.0.0/16 -j MASQUERADE', '-s 172.19.0.0/16 -j MASQUERADE'];
const nat = (rules: readonly string[]): string =>
  ['*nat', '-A OUTPUT -j DOCKER', ...rules.map(rule => `-A POSTROUTING ${rule}`), 'COMMIT', ''].join('\n');

it.each([
  ['are deleted if nothing has changed', RULES, true],
  ['are deleted if rules were appended', [...RULES, ...SITE], true],
  ['stay if other rules have got their numbers', [...SITE, ...RULES], false],
  ['are not looked for by number if they were removed', SITE, false],
])("flannel's MASQUERADE rules %s since the probe", async (_, now, isDeleted) => {
  const host = new ResetHost();
  host.rules = nat(RULES);
  const step = podNetwork({ podSubnet: '10.244.0.0/16' });
  const [command] = step
    .plan(await step.probe(host))
    .flatMap(change => (change.kind === 'run' && change.title.endsWith('iptables') ? change.command : []));
  const root = temporaryDirectory();
  writeFileSync(`${root}/iptables-save`, `#!/bin/sh\nprintf %s '${nat(now)}'\n`, { mode: 0o755 });
  writeFileSync(`${root}/iptables-restore`, '#!/bin/sh\necho "$@"; cat\n', { mode: 0o755 });
  const { status, stdout } = spawnSync(command?.file ?? '', command?.args ?? [], {
    env: { PATH: `${root}:${process.env['PATH'] ?? ''}` },
    input: String(command?.input),
    encoding: 'utf8',
  });
  const deletion = '--noflush\n*nat\n-D POSTROUTING 5\n-D POSTROUTING 3\n';
  expect([status, stdout.slice(0, deletion.length)]).toEqual(isDeleted ? [0, deletion] : [1, '']);
});
