import { beforeAll, expect, it } from 'vitest';
import { recordOf } from '../../../source/cluster/record/record';
import { askCluster } from '../../../source/commands/doctor/cluster';
import { images } from '../../../source/commands/doctor/examinations/nodes';
import { kubeletLogin } from '../../../source/preflight/kubelet-login';
import { upgradeRecipe } from '../../../source/commands/upgrade/recipe';
import type { Arguments } from '../../../source/installer';
import { answer, authorization, there } from '../../registry/asking';
import type { Installed } from '../readd/installed';
import { certified } from '../certs/certified';
import { UpgradeHost } from './upgrade-host';

const DIFFER = /\/var\/lib\/kubelet\/config\.json.*\/root\/\.docker\/config\.json/;
let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

function withLogins(docker: string | undefined, kubelet: string | undefined): UpgradeHost {
  const host = new UpgradeHost(installed);
  const put = (path: string, key: string, login: string | undefined) => {
    if (login === undefined) return;
    host.put(path, JSON.stringify({ auths: { [key]: { auth: Buffer.from(login).toString('base64') } } }));
  };
  put('/root/.docker/config.json', 'https://10.0.0.5:5000', docker);
  put('/var/lib/kubelet/config.json', '10.0.0.5:5000', kubelet);
  host.respond(/\/v2\//, request => {
    const login = Buffer.from(authorization(request).replace('Basic ', ''), 'base64').toString();
    return login.endsWith('new') ? there : answer(401, { 'www-authenticate': 'Basic realm="site"' });
  });
  return host.answer(/^(yum|docker|crictl|containerd|rpm|systemctl cat) /, { code: 1 });
}

const examined = async (host: UpgradeHost) =>
  (await images.run(host, askCluster(host, await recordOf(host), new Date()))) ?? [];

it("doctor reports that the registry refuses the kubelet's login, and shows no login", async () => {
  const found = await examined(withLogins('a:canary-new', 'a:canary-old'));
  expect(found).toMatchObject([{ code: 'registry-silent', level: 'warning' }]);
  expect(found[0]?.message).toMatch(DIFFER);
  expect(JSON.stringify(found)).not.toMatch(/canary|YTpjYW5hcnk/);
});

it.each([
  ['a:new', 'a:new'],
  ['a:new', undefined],
  ['pusher:new', 'puller:new'],
])('doctor accepts the logins %s and %s', async (docker, kubelet) => {
  expect(await examined(withLogins(docker, kubelet))).toMatchObject([{ code: 'ok' }]);
});

it("the kubelet's login is not blamed if docker cannot pull either", async () => {
  const host = withLogins('a:old', 'a:older');
  expect(await kubeletLogin((await recordOf(host)).settings).run(host)).toMatchObject([
    { code: 'not-checked' },
  ]);
});

it('an upgrade warns of it on this host', async () => {
  const host = withLogins('a:new', 'a:old');
  const all = await upgradeRecipe.checks((await recordOf(host)).settings, new Map(), {} as Arguments);
  const found = await all.find(({ id }) => id === 'kubelet-login')?.run(host);
  expect(found).toMatchObject([{ level: 'warning' }]);
});

it('an upgrade warns of it on a worker over ssh', async () => {
  const worker = withLogins('a:new', 'a:old').answer('hostname', 'worker1\n');
  const { settings } = await recordOf(new UpgradeHost(installed));
  const all = await upgradeRecipe.checks(
    { ...settings, workers: [{ hostname: 'worker1', address: '10.0.0.11' }] },
    new Map([['worker1', worker]]),
    {} as Arguments,
  );
  const found = await all.find(({ id }) => id === 'ssh-worker1')?.run(new UpgradeHost(installed));
  expect(found?.map(({ message }) => message).join('\n')).toMatch(DIFFER);
});
