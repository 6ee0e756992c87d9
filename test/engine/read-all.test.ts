import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { changesOn } from '../../source/changes';
import { plan } from '../../source/engine/engine';
import { readAll } from '../../source/engine/read-all';
import { Redactor } from '../../source/engine/redact';
import { sequence } from '../../source/engine/schedule';
import { step } from '../../source/engine/step';
import { FakeHost } from '../support/fake-host';
import { gate, stage } from './run-fixture';

const numbers = Array.from({ length: 30 }, (_, at) => at);

it('a plan probes eight steps at a time, and lists them in their order', async () => {
  let [reading, most] = [0, 0];
  const probe = async (at: number) => {
    most = Math.max(most, (reading += 1));
    // Later ones answer sooner.
    for (let turn = at; turn < numbers.length; turn += 1) await setImmediate();
    reading -= 1;
  };
  const steps = numbers.map(at => step({ id: `${at}`, title: '', probe: () => probe(at), plan: () => [] }));
  const host = new FakeHost();
  const options = { host, changes: changesOn(host), redactor: new Redactor() };
  const planned = await plan([stage(...sequence(...steps))], options);
  expect(planned.map(({ id }) => Number(id))).toEqual(numbers);
  expect(most).toBe(8);
});

it('after a failure, no read begins; those under way end, and the first in the list is reported', async () => {
  const slow = gate();
  const begun: number[] = [];
  const read = readAll(numbers, async at => {
    begun.push(at);
    if (at !== 7) await slow.opened;
    if (at === 7 || at === 2) throw new Error(`read ${at}`);
  });
  await setImmediate();
  slow.open();
  await expect(read).rejects.toThrow('read 2');
  expect(begun).toEqual(numbers.slice(0, 8));
});
