import { setTimeout as delay } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { alarms } from '../alarms';
import { installedCluster } from '../replaced';

const minute = 60_000;

const cluster = installedCluster({});

test(
  'doctor finds nothing for an hour on three masters in use, asked on each in turn',
  async () => {
    const until = Date.now() + 60 * minute;
    const heard = new Set<string>();
    while (Date.now() < until) {
      for (const master of cluster().masters) {
        for (const alarm of await alarms(master)) {
          console.log(`${new Date().toISOString()} ${alarm}`);
          heard.add(alarm);
        }
        await delay(minute / 2);
      }
    }
    expect([...heard]).toEqual([]);
    await cluster().expectKnownImages();
  },
  90 * minute,
);
