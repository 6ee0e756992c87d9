import { beforeAll, describe, expect, it } from 'vitest';
import { HOST_ROLES, type HostRole } from '../../source/cluster/record/role';
import { COMMANDS } from '../../source/commands';
import { recipeOf } from '../../source/commands/command';
import { loss, notChecked, type Findings } from '../../source/engine/check';
import type { Event } from '../../source/engine/event';
import { Failure } from '../../source/engine/failure';
import { APISERVER_CERTIFICATE, CLUSTER_CA, KUBELET_CONF } from '../../source/hosts/paths';
import type { Recipe } from '../../source/installer';
import { openInstaller } from '../../source/run/installation';
import { recipe } from '../../source/run/recipe';
import { HARMLESS } from '../../source/screens/menu/entries';
import { KUBEADM_FILES } from '../cluster/record/kubeadm-host';
import { stage } from '../engine/run-fixture';
import { FakeLease } from '../fakes/lease';
import { masterOf, runOn } from '../run/leased-run';
import { fileStep, given, portsOn } from '../run/ports';
import { FakeHost } from '../support/fake-host';
import { installed, type Installed } from './readd/installed';

const MASTER = ['master'] as const;
const ANY_MASTER = ['master', 'kubeadm master'] as const;
const NEW = ['blank', 'incomplete', 'master'] as const;

/** Every command with a run: its hosts, whether it needs the lease, and whether it may lose data. A new command needs a row. */
const TABLE: readonly (readonly [
  name: string,
  hosts: readonly HostRole[],
  leases: boolean,
  loses: boolean,
])[] = [
  ['install', NEW, true, false],
  ['plan', NEW, true, false],
  ['prepare', ['blank', 'incomplete', 'worker', 'master'], false, false],
  ['join-command', ['incomplete', 'master'], false, false],
  ['doctor', ANY_MASTER, false, false],
  ['readd-member', MASTER, true, true],
  ['masters add', MASTER, true, false],
  ['masters remove', MASTER, true, true],
  ['nodes add', MASTER, true, false],
  ['nodes remove', MASTER, true, true],
  ['certs renew', ANY_MASTER, true, false],
  ['certs rotate-ca', ANY_MASTER, true, false],
  ['upgrade', MASTER, true, true],
  ['runtime migrate', ['worker', 'master'], true, true],
  ['undo', HOST_ROLES, true, true],
  ['reset', HOST_ROLES, true, true],
  ['snapshot save', ANY_MASTER, false, false],
  ['snapshot restore', [...NEW, 'kubeadm master'], true, true],
  ['snapshot schedule', ANY_MASTER, false, false],
  ['bundle unpack', HOST_ROLES, false, false],
];

let made: Installed;

beforeAll(async () => {
  made = await installed();
});

const HOSTS: Record<HostRole, () => FakeHost> = {
  blank: () => new FakeHost(),
  incomplete: () => new FakeHost({ [CLUSTER_CA.certPath]: 'a CA' }),
  worker: () => new FakeHost({ [KUBELET_CONF]: 'kind: Config' }),
  master: () => new FakeLease().serve(masterOf(made)),
  'kubeadm master': () => new FakeHost(KUBEADM_FILES),
  'foreign worker': () => new FakeHost({ '/etc/systemd/system/k3s-agent.service': '[Unit]' }),
  'foreign master': () =>
    new FakeHost({ [KUBELET_CONF]: 'kind: Config', [APISERVER_CERTIFICATE]: 'a certificate' }),
};

/** The command's declaration, with a stand-in for its work: one file. */
async function declared(name: string, onPlan = (): unknown => undefined): Promise<Recipe> {
  const work = () => (onPlan(), Promise.resolve({ stages: [stage(fileStep('/etc/made', 'x'))] }));
  return { ...(await recipeOf(COMMANDS, name)), checks: () => [], work };
}

async function findingsOf(host: FakeHost, checked: Recipe) {
  const { installer } = await openInstaller(given, checked, portsOn(host));
  const events: Event[] = [];
  await installer.preflight(made.settings, event => events.push(event));
  return events.flatMap(event => (event.type === 'check-finished' ? event.findings : []));
}

it('the table has every command with a run', () => {
  const names = Object.keys(COMMANDS).filter(name => COMMANDS[name]?.recipe !== undefined);
  expect(TABLE.map(([name]) => name).sort()).toEqual(names.sort());
});

describe.each(TABLE)('%s', (name, hosts, leases, loses) => {
  it('changes only its hosts, and is refused on all others', async () => {
    for (const role of HOST_ROLES) {
      const host = HOSTS[role]();
      const { code } = await runOn(host, await declared(name), made.settings);
      const expected = hosts.includes(role) ? [undefined, 'x'] : ['no-master', undefined];
      expect([code, host.text('/etc/made')], role).toEqual(expected);
      if (hosts.includes(role)) continue;
      expect((await findingsOf(host, await declared(name)))[0], role).toMatchObject({ level: 'fatal', code });
    }
  });

  it(leases ? 'is planned under the lease, and refused without it' : 'needs no lease', async () => {
    const lease = new FakeLease();
    const holders: unknown[] = [];
    const own = await declared(name, () => holders.push(lease.holder));
    await runOn(lease.serve(masterOf(made)), own, made.settings);
    expect([...holders, lease.holder]).toEqual([leases ? `${own.command} on master1` : undefined, undefined]);
    lease.meanwhile = () => lease.hold();
    const { code } = await runOn(lease.serve(masterOf(made)), own, made.settings);
    expect(code).toBe(leases ? 'renewal-elsewhere' : undefined);
  });

  it(loses ? 'checks what it gives up, and is never preselected' : 'gives nothing up', async () => {
    const args = { ...given, acceptDataLoss: true as const };
    const checks = await (await recipeOf(COMMANDS, name)).checks(made.settings, new Map(), args);
    expect(checks.some(({ id }) => id === 'losses')).toBe(loses);
    if (loses) expect(HARMLESS).not.toContain(name);
  });
});

describe('the losses of a plan', () => {
  const losing = (examine: () => Promise<Findings>) =>
    recipe<undefined, Findings>({
      ...{ command: 'reset', runsOn: HOST_ROLES, changes: 'host', destroys: ['volumes'] },
      ...{ request: () => undefined, checks: () => [], plan: () => ({ stages: [] }) },
      examine,
      losses: state => state,
    });

  it.each([
    ['data-loss', () => Promise.resolve(loss('a volume', 'Copy it.'))],
    ['not-checked', () => Promise.resolve(notChecked('volumes', 'the API is silent', 'Wait.'))],
    ['not-checked', () => Promise.reject(new Failure({ code: 'cluster-silent', message: 'No answer.' }))],
  ])('are warnings (%s), which the screens ask about', async (code, examine) => {
    expect(await findingsOf(new FakeHost(), losing(examine))).toMatchObject([
      { level: 'warning', code, confirm: true },
    ]);
  });
});
