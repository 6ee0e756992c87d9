import { flattened, type Nested } from '../../engine/nested';
import { ok, type Finding } from '../../engine/check';
import type { HostReader } from '../../engine/host';
import { runtimeOf } from '../../runtime';
import type { Runtime } from '../../runtime/runtime';
import type { Cluster } from './cluster';
import { CODES, type Code } from './codes';

const OK = 'ok';

/** A finding: a problem with its code, or `ok`. */
export interface Found extends Finding {
  readonly code: Code | typeof OK;
  /** Not a problem, but the menu shows it too. */
  readonly notice?: true;
}

/** The check of one subject. It changes nothing. */
export interface Examination {
  /** Its name in the report. */
  readonly id: string;
  readonly title: string;
  /** Undefined if the required data is not available. */
  run(host: HostReader, cluster: Cluster): Promise<readonly Found[] | undefined>;
}

interface Definition<Read> {
  readonly id: string;
  readonly title: string;
  readonly read: (host: HostReader, cluster: Cluster) => Promise<Read | undefined>;
  /** Must be a pure function. */
  readonly judge: (read: Read, runtime: Runtime) => Nested<Found>;
}

/** Creates an examination from a function that reads and a pure function that evaluates what was read. */
export function examination<Read>(
  definition: Definition<Read>,
): Examination & { readonly judge: (read: Read, runtime: Runtime) => readonly Found[] } {
  const { id, title, read } = definition;
  const judge = (seen: Read, runtime: Runtime): readonly Found[] =>
    flattened(definition.judge(seen, runtime));
  return {
    id,
    title,
    judge,
    run: async (host, cluster) => {
      const seen = await read(host, cluster);
      return seen === undefined ? undefined : judge(seen, runtimeOf(cluster.record.settings));
    },
  };
}

/** A healthy subject, summarized in a few words. */
export function well(message: string): Found {
  return { ...ok(message), code: OK };
}

/** Something that the masters have done by themselves, and that an operator should know. */
export function notice(message: string): Found {
  return { ...well(message), notice: true };
}

/** A problem: its effect, and the fix. */
export function problem(code: Code, message: string, fix: string): Found {
  return { code, level: CODES[code], message, fix };
}

/** Converts the problems that a preflight check has found. Its messages are not full sentences. */
export function problemsOf(
  findings: readonly Finding[],
  codeOf: (finding: Finding) => Code,
): readonly Found[] {
  return findings
    .filter(({ level }) => level !== 'ok')
    .map(one => problem(codeOf(one), sentence(one.message), one.fix ?? ''));
}

/** The problems, or an `ok` finding if there are none. */
export function orWell(found: Nested<Found>, message: string): readonly Found[] {
  const all = flattened(found);
  return all.length > 0 ? all : [well(message)];
}

function sentence(text: string): string {
  const capitalized = text.startsWith('/') ? text : text.slice(0, 1).toUpperCase() + text.slice(1);
  return /[.!?]$/.test(capitalized) ? capitalized : `${capitalized}.`;
}
