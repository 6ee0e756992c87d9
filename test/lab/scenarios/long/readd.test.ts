import { describe, expect, test } from 'vitest';
import { installedCluster } from '../replaced';
import type { InstalledCluster } from '../replaced';
import { complaint, eventsOfType, install } from '../support';
import { Terminal, wrapped } from '../terminal';
import { killAfter } from '../under-way';

/** The first master differs from the others. Any two of a master, a loss and a way meet in one case. */
const cases = [
  ['master1', 'replaced', 'command'],
  ['master2', 'wiped', 'command'],
  ['master3', 'replaced', 'screen'],
  ['master1', 'wiped', 'screen'],
] as const;

describe('a master whose host was destroyed', () => {
  const cluster = installedCluster();

  test.each(cases)('is put back: %s, %s, by %s', async (name, how, way) => {
    const since = Date.now();
    await cluster().lose({ [name]: how });
    await cluster().join(name);
    if (way === 'command') expect(complaint(await cluster().putBack(name))).toBe('');
    else await byScreen(cluster(), name);
    await cluster().expectWhole(`${name}, ${how}, by ${way}`, since);
  });

  test('is put back even if its replacements fail too, at the same new address and then at another', async () => {
    const since = Date.now();
    const step = `etcd-swap-${cluster().lab.host('master2').name}`;
    for (const how of ['replaced', 'wiped'] as const) {
      await cluster().lose({ master2: how });
      await cluster().join('master2');
      // By then it is a voter and the other masters have its address, but the record does not.
      await killAfter(cluster().survivor('master2'), cluster().putBackCommand, step);
    }
    await cluster().lose({ master2: 'replaced' });
    await cluster().join('master2');
    expect(complaint(await cluster().putBack('master2'))).toBe('');
    await cluster().expectWhole('master2, three times', since);
    const peers = await cluster()
      .survivor('master2')
      .read('/etc/kubernetes/keepalived/keepalived.conf.template');
    expect(peers).toContain(`${cluster().lab.host('master2').address}\n`);
  });

  test('is left alone if the command names only another, healthy master', async () => {
    const since = Date.now();
    const master3 = cluster().lab.host('master3');
    await master3.powerCut();
    const { name } = cluster().lab.host('master2');
    const run = await install(cluster().survivor(), `readd-member --yes --output json ${name}`);
    expect(complaint(run)).toBe('');
    expect(run.stdout).toContain(`${name} needs no repair`);
    expect(eventsOfType(run.events, 'change-started')).toEqual([]);
    await master3.boot();
    await cluster().expectWhole('master3, off for a while', since);
  });
});

async function byScreen(cluster: InstalledCluster, name: string): Promise<void> {
  const host = cluster.lab.host(name);
  const terminal = await Terminal.openInstaller(cluster.survivor(name), 'readd-member');
  try {
    await terminal.shows(wrapped(`${host.name} can be replaced now`), 180_000);
    await terminal.press('y');
    await terminal.shows(wrapped(`${host.name} is back: etcd has 3 voters`), 600_000);
  } finally {
    await terminal.close();
  }
}
