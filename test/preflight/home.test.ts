import { expect, it } from 'vitest';
import { checks } from '../../source/preflight';
import { withOverrides, type HostReader } from '../../source/engine/host';
import { ADMIN_KUBECONFIG, JOIN_WORKER } from '../../source/hosts/paths';
import { FakeHost } from '../support/fake-host';
import { settingsWith } from '../steps/node/el7';

const refusing = (path: string, files: Record<string, string> = {}) =>
  new FakeHost({ '/root/.bashrc': '', ...files }).answer(/^test -w /, ({ args }) => ({
    code: args[1] === path ? 1 : 0,
  }));

async function refusals(host: HostReader, tiller = false) {
  const all = checks(await settingsWith({ tiller })).filter(({ id }) => id === 'home');
  const findings = (await Promise.all(all.map(one => one.run(host)))).flat();
  return findings.flatMap(({ level, message }) => (level === 'fatal' ? message : [])).join('\n');
}

it.each([
  ['/root', {}],
  ['/root/.kube', { [ADMIN_KUBECONFIG]: 'x' }],
  [ADMIN_KUBECONFIG, { [ADMIN_KUBECONFIG]: 'x' }],
])('an installation is refused if root cannot write to %s', async (path, files) => {
  expect(await refusals(refusing(path, files))).toContain(`root cannot write to ${path},`);
});

it('is refused if root cannot even look into its home', async () => {
  const denied = (path: string) =>
    path.startsWith('/root') ? Promise.reject(new Error('EACCES')) : Promise.resolve(undefined);
  const host = withOverrides(refusing('/root/.kube'), { list: denied, stat: denied });
  expect(await refusals(host)).toContain('/root/.kube');
});

it("needs helm's directory only with tiller", async () => {
  const host = refusing('/root', { [ADMIN_KUBECONFIG]: 'x' });
  expect(await refusals(host)).toBe('');
  expect(await refusals(host, true)).toContain('/root/.helm');
});

it('accepts a kubeconfig that was made immutable after the installation', async () => {
  const host = refusing(ADMIN_KUBECONFIG, { [ADMIN_KUBECONFIG]: 'x', [JOIN_WORKER]: 'x' });
  expect(await refusals(host)).toBe('');
});
