import type { Event } from '../../source/engine/event';
import { Failure } from '../../source/engine/failure';
import type { Settings } from '../../source/inputs/settings';
import type { Recipe } from '../../source/installer';
import { openInstaller, type Ports } from '../../source/run/installation';
import type { Installed } from '../commands/readd/installed';
import { MASTERS } from '../fakes/etcd';
import { installedMaster } from '../fakes/installed-master';
import { FakeClock } from '../support/fake-clock';
import { FakeHost } from '../support/fake-host';
import { given, portsOn } from './ports';

/** One of three healthy masters. */
export function masterOf(made: Installed, place = 0): FakeHost {
  const here = MASTERS[place] ?? MASTERS[0];
  const host = new FakeHost({}, here.hostname);
  installedMaster(host, made, here);
  return host.answer(/^ip -4 -o addr show/, `2: eth0    inet ${here.address}/24 scope global eth0\n`);
}

/** Runs a recipe with the real runner. `code` is that of a refusal, or of the failure in the events. */
export async function runOn(host: FakeHost, recipe: Recipe, settings: Settings, ports: Partial<Ports> = {}) {
  const { installer } = await openInstaller(
    given,
    recipe,
    portsOn(host, { clock: new FakeClock(), ...ports }),
  );
  const events: Event[] = [];
  const listener = (event: Event) => void events.push(event);
  const { signal } = new AbortController();
  const result = await installer
    .run(settings, { listener, ask: question => Promise.resolve(question.otherwise), signal })
    .catch((error: unknown) => {
      if (error instanceof Failure) return error.report;
      throw error;
    });
  const [end] = events.flatMap(event => (event.type === 'run-finished' ? [event] : []));
  const failure = typeof result === 'string' ? end?.failure : result;
  return {
    outcome: typeof result === 'string' ? result : 'refused',
    code: failure?.code,
    message: failure?.message,
    changed: end?.changed,
    steps: events.flatMap(event => (event.type === 'step-started' ? [event.step] : [])),
    waits: events.flatMap(event => (event.type === 'wait-finished' ? [event.ms] : [])),
  };
}
