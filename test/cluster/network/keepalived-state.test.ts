import { beforeAll, describe, expect, it } from 'vitest';
import { awaitSuccessor } from '../../../source/cluster/network/keepalived-state';
import { recordOf } from '../../../source/cluster/record/record';
import { handVipOver } from '../../../source/steps/vip/hand-vip-over';
import { removeRecipe } from '../../../source/commands/masters/recipe';
import { resetRecipe } from '../../../source/commands/reset/recipe';
import { write } from '../../../source/engine/change';
import type { Arguments, Recipe } from '../../../source/installer';
import { threeMasters } from '../../commands/masters/grow-host';
import { installed, type Installed } from '../../commands/readd/installed';
import { markedStep, RunFixture, stage } from '../../engine/run-fixture';
import type { FakeHost } from '../../support/fake-host';
import { answer } from '../../support/http-answer';

const FAULT = '(kubernetes) entering FAULT state\n';
const BACKUP = `${FAULT}(kubernetes) Entering BACKUP STATE\n`;
const MASTER = `${BACKUP}(kubernetes) Entering MASTER STATE\n`;
const STOPPED = `${MASTER}Stopped Keepalived v2.2.7 (01/16,2022)\n`;
/** keepalived 1.3.5 starts as a backup. */
const OLD_FAULT = 'VRRP_Instance(k) Entering BACKUP STATE\nVRRP_Instance(k) Now in FAULT state\n';
/** 2.2.7 logs no state until its check has succeeded once. */
const NEVER_WELL = 'VRRP_Script(apiserver) failed (exited with status 1)\n';
const DENIED = undefined;

let made: Installed;

beforeAll(async () => {
  made = await installed();
}, 60_000);

/** The logs of master1, master2 and master3. */
function logging(host: FakeHost, logs: () => readonly (string | undefined)[]): FakeHost {
  return host.respond(/keepalived-master\d\/log/, ({ url }) => {
    const log = logs()[Number(/master(\d)/.exec(url)?.[1]) - 1];
    return answer(log ?? 'forbidden', log === undefined ? 403 : 200);
  });
}

describe('a hand-over of the VIP', () => {
  /** Runs its first change; the logs depend on the seconds of a fake clock. */
  async function waiting(logs: (seconds: number) => readonly (string | undefined)[]) {
    const fixture = new RunFixture();
    const seconds = () => Math.floor(fixture.clock.elapsed() / 1000);
    logging(fixture.host, () => [MASTER, ...logs(seconds())]);
    const record = await recordOf(threeMasters(made));
    const changes = [...handVipOver(record, record.here).slice(0, 1), write('/done/vip', '', 0o600)];
    expect(await fixture.run([stage(markedStep('vip', changes))])).toBe('succeeded');
    return { seconds: seconds(), reports: fixture.of('output').length };
  }

  it.each([FAULT, OLD_FAULT, STOPPED, '', DENIED])(
    'waits while the logs are %j, until one changes',
    async log => {
      expect(await waiting(at => [log, at < 6 ? log : BACKUP])).toEqual({ seconds: 6, reports: 0 });
    },
  );

  it('continues, and says so, if no other master is ready in time', async () => {
    expect(await waiting(() => [FAULT, DENIED])).toEqual({ seconds: 15, reports: 1 });
  });

  it('requires the pod of a single successor', async () => {
    const { here, settings } = await recordOf(threeMasters(made));
    const waits = awaitSuccessor(here, settings.others.slice(1));
    expect(waits.map(one => 'optional' in one)).toEqual([false, true]);
  });
});

describe('a master that leaves for good', () => {
  /** `owner` is the number of the master that has the VIP. */
  async function levelOf(recipe: Recipe, args: object, logs: readonly (string | undefined)[], owner: number) {
    const checks = await recipe.checks(made.settings, new Map(), args as Arguments);
    const check = checks.find(({ id }) => id === 'vip-successor');
    const neighbours = [100, owner].map(one => `10.0.0.${one} dev eth0 lladdr 02:01 REACHABLE\n`);
    const host = logging(threeMasters(made), () => logs).answer('ip -4 neigh show', neighbours.join(''));
    return (await check?.run(host))?.[0]?.level;
  }

  it.each([
    ['fatal', 'the others are in FAULT', [MASTER, FAULT, OLD_FAULT], 1],
    ['fatal', 'their checks have never succeeded', [MASTER, NEVER_WELL, NEVER_WELL], 1],
    ['fatal', 'the only readable log shows FAULT', [DENIED, DENIED, FAULT], 1],
    ['ok', 'one can take the VIP', [MASTER, FAULT, BACKUP], 1],
    ['warning', 'no log can be read', [DENIED, DENIED, DENIED], 1],
    ['ok', 'another one has the VIP', [BACKUP, DENIED, FAULT], 2],
    ['warning', 'nobody is known to have the VIP', [STOPPED, FAULT, FAULT], 0],
  ])('is %s if %s', async (level, _, logs, owner) => {
    expect(await levelOf(resetRecipe, {}, logs, owner)).toBe(level);
    expect(await levelOf(removeRecipe, { words: ['Master3'] }, [...logs].reverse(), 4 - owner)).toBe(level);
  });

  it('can be reset anyway with --accept-data-loss', async () => {
    expect(await levelOf(resetRecipe, { acceptDataLoss: true }, [MASTER, FAULT, FAULT], 1)).toBe('warning');
  });
});
