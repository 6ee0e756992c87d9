import { beforeAll, expect, it } from 'vitest';
import { sha256 } from '../../../source/engine/digest';
import { withServer } from '../../../source/formats/kubeconfig';
import { keyOf } from '../../../source/kubernetes/masters/files';
import { apply, momentsOf } from '../../support/apply';
import { MASTERS } from '../install/etcd-host';
import type { Installed } from '../readd/installed';
import { madeHere, nextRun } from '../readd/next-run';
import { certified } from '../certs/certified';
import { backSteps, steps, UpgradeHost } from './upgrade-host';

const PATHS = ['controller-manager', 'scheduler'].map(name => `/etc/kubernetes/${name}.conf`);
const VIP = 'https://10.0.0.100:6443';
let installed: Installed;

beforeAll(async () => {
  installed = await certified({ age: 1 });
}, 600_000);

/** A cluster that was installed before 1.19.1. */
function early(servers: Readonly<Record<string, string>> = {}): UpgradeHost {
  const secrets = [...installed.secrets].map(([name, before]) => {
    const values = new Map(before);
    for (const key of PATHS.map(keyOf)) {
      const old = values.get(key) ?? '';
      const text = withServer(old, servers[name] ?? VIP);
      values.set(key, text).set('files', (values.get('files') ?? '').replace(sha256(old), sha256(text)));
    }
    return [name, values] as const;
  });
  return new UpgradeHost({ ...installed, secrets: new Map(secrets) });
}

async function beforeKubeadm(host: UpgradeHost) {
  const all = await steps(host);
  const kubeadm = all.findIndex(({ id }) => id === 'upgrade-apply');
  return all.slice(0, kubeadm);
}

function expectLocal(host: UpgradeHost): void {
  for (const { hostname } of MASTERS) {
    for (const path of PATHS) {
      const text = installed.secrets.get(hostname)?.get(keyOf(path)) ?? '';
      expect([host.disk(hostname, path), host.kept(hostname, path)]).toEqual([text, text]);
      expect(host.secrets.get(hostname)?.get('files')).toContain(`${sha256(text)} 600 ${keyOf(path)} `);
    }
  }
}

it('controllers use their own apiserver before any is upgraded, and no key is in a change', async () => {
  const host = early();
  await madeHere(host);
  const changes: string[] = [];
  await apply(await beforeKubeadm(host), host, change => void changes.push(JSON.stringify(change)));
  expectLocal(host);
  expect(host.starts).toEqual([]);
  const text = host.kept('master2', PATHS[0] ?? '');
  for (const secret of [text.slice(-80, -20), Buffer.from(text).toString('base64').slice(-80, -20)])
    expect(changes.join()).not.toContain(secret);
  await apply(await steps(host), host);
  expect(await apply(await steps(host), host)).toEqual([]);
  expect(await nextRun(host)).toEqual([]);
});

it('an interrupted run continues with the remaining masters', async () => {
  const whole = early();
  const moments = await momentsOf(
    () => whole.copy(),
    async before => apply(await beforeKubeadm(whole), whole, before),
  );
  const during = moments.filter(({ at }) => at.startsWith('upgrade-kubeconfigs'));
  expect(during.length).toBeGreaterThan(5);
  for (const { host } of during) {
    await apply(await beforeKubeadm(host), host);
    expectLocal(host);
  }
}, 600_000);

it('undo keeps the local address, which suits every version', async () => {
  const host = early();
  await apply(await beforeKubeadm(host), host);
  await apply(await backSteps(host), host);
  expectLocal(host);
});

it("a lost master gets the address, too; an operator's own server stays", async () => {
  const own = 'https://api.example.org:6443';
  const host = early({ master2: own });
  host.broken.add('master3');
  await apply(await beforeKubeadm(host), host);
  for (const path of PATHS) {
    expect(host.kept('master2', path)).toContain(`server: ${own}\n`);
    expect(host.kept('master3', path)).toContain('server: https://10.0.0.3:6443\n');
  }
});
