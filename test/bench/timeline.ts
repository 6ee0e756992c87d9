import type { Event } from '../../source/engine/event';

/** When a step ran, in seconds since the run began. */
interface Stretch {
  readonly step: string;
  readonly from: number;
  readonly to: number;
}

/** When each step ran, ordered by end time. Omits steps shorter than `least` seconds. */
function stretches(events: readonly Event[], least = 0.3): readonly Stretch[] {
  const startedAt = Date.parse(events[0]?.time ?? '');
  const seconds = (time: string): number => (Date.parse(time) - startedAt) / 1000;
  const starts = new Map<string, number>();
  return events.flatMap(event => {
    if (event.type === 'step-started') starts.set(event.step, seconds(event.time));
    if (event.type !== 'step-finished') return [];
    const [from, to] = [starts.get(event.step) ?? 0, seconds(event.time)];
    return to - from < least ? [] : [{ step: event.step, from, to }];
  });
}

function eventsIn(output: string): readonly Event[] {
  return output
    .split('\n')
    .filter(line => line !== '')
    .map(line => JSON.parse(line) as Event);
}

/** When the checks had ended, in milliseconds since 1970: --yes confirms there. Before, they wait for a new node to be Ready. */
export function confirmedAt(output: string): number {
  const checked = eventsIn(output).find(({ type }) => type === 'preflight-finished');
  if (checked === undefined) throw new Error('the checks have not finished');
  return Date.parse(checked.time);
}

/** Formats the installer's output as a timeline: the start, end and duration of each step. */
export function timeline(output: string): string {
  const number = (value: number): string => value.toFixed(1).padStart(6);
  return stretches(eventsIn(output))
    .map(({ step, from, to }) => `${number(from)} –${number(to)} ${number(to - from)} s  ${step}`)
    .join('\n');
}
