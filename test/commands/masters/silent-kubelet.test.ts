import { beforeAll, describe, expect, it } from 'vitest';
import { addRecipe, removeRecipe } from '../../../source/commands/masters/recipe';
import { readdRecipe } from '../../../source/commands/readd/recipe';
import type { Finding } from '../../../source/engine/check';
import type { Arguments, Recipe } from '../../../source/installer';
import { AlarmedHost } from '../readd/alarmed-host';
import { installed, type Installed } from '../readd/installed';
import { LEASE } from '../../fakes/api';
import { type ReaddHost } from '../readd/readd-host';
import { threeMasters } from './grow-host';
import { verdictCheck } from '../readd/recovery';

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** The node of master2 has had the status Unknown since then, and has it in that many more lists. */
function silent(host: ReaddHost, since = new Date(0), lists = Infinity): ReaddHost {
  const request = host.request.bind(host);
  let left = lists;
  host.request = async asked => {
    const answer = await request(asked);
    if (!asked.url.endsWith('/api/v1/nodes') || !('body' in answer) || (left -= 1) < 0) return answer;
    const status = `"status":"Unknown","lastTransitionTime":"${since.toISOString()}"`;
    return { ...answer, body: answer.body.replace(/("name":"master2".*?)"status":"True"/, `$1${status}`) };
  };
  return host;
}

const aboutKubelets = (findings: readonly Finding[]) =>
  findings.filter(({ level, message }) => level === 'fatal' || message.includes('kubelet'));

async function findingsOf(host: ReaddHost, recipe: Recipe, ...words: string[]) {
  const given = { command: recipe.command, answers: {}, words } as unknown as Arguments;
  const checks = await recipe.checks(made.settings, new Map(), given);
  const check = checks.find(({ id }) => ['quorum', 'recovery'].includes(id));
  return aboutKubelets((await check?.run(host)) ?? []);
}

const wiped = () => threeMasters(made).empty('master3');

describe('a remaining master with a healthy etcd and a silent kubelet', () => {
  it.each([
    ['readd-member', readdRecipe, wiped],
    ['masters remove', removeRecipe, wiped],
    ['masters add', addRecipe, () => threeMasters(made)],
  ])('is named by %s before anything is changed', async (_, recipe, hostOf) => {
    const [finding] = await findingsOf(silent(hostOf()), recipe, 'master3');
    expect(finding?.level).toBe('fatal');
    expect(finding?.message).toMatch(/kubelet on master2/);
    expect(finding?.fix).toContain('systemctl restart kubelet');
  });

  it('can be removed, together with a lost one', async () => {
    expect(await findingsOf(silent(wiped()), removeRecipe, 'master2', 'master3')).toEqual([]);
  });

  it.each([
    ['readd-member', 'warning'],
    ['certs renew', 'fatal'],
  ])('after an interrupted %s is a finding of the level %s', async (command, level) => {
    const host = silent(wiped());
    const metadata = { annotations: { 'kube-el7-install/command': command } };
    host.objects.set(LEASE, { metadata, spec: { holderIdentity: 'master1' } });
    expect(await findingsOf(host, readdRecipe)).toMatchObject([{ level }]);
  });

  it('is waited for if it has just become silent, but not for ever', async () => {
    const found = async (lists: number) =>
      aboutKubelets(await verdictCheck({}, 0).run(silent(wiped(), new Date(), lists)));
    expect(await found(5)).toEqual([]);
    expect(await found(Infinity)).toMatchObject([{ level: 'fatal' }]);
  });

  it('does not stop a run while etcd is full, because no kubelet can report then', async () => {
    const host = new AlarmedHost(made);
    host.alarms.push({ memberID: '161', alarm: 'NOSPACE' });
    expect(await findingsOf(silent(host.empty('master3')), readdRecipe)).toEqual([]);
  });
});
