import type { ShownValue } from '../engine/event';
import { MASK } from '../engine/secret';
import { isSecretName } from '../engine/secret-shapes';
import { shownValue, type Validator, type Fault } from './fields';
import { meaningOf } from './variable-forms';
import { limited, MOST_PROBLEMS, nearest, parseVariables } from './variables-file';
import type { Problem } from './settings';
import { type VariableName, FROM_ENVIRONMENT, VARIABLES, isVariable } from './variables';

/** The sources of variables, by priority, after the answers. */
export interface RawVariables {
  /** The answers in the wizard. */
  readonly answers: Readonly<Partial<Record<VariableName, string>>>;
  readonly flags: Readonly<Partial<Record<VariableName, string>>>;
  /** The flags that are not named after their variable. */
  readonly flagNames?: Readonly<Partial<Record<VariableName, string>>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** `isIncluded` if it comes with the program. */
  readonly file?: { readonly label: string; readonly text: string; readonly isIncluded?: true };
}

/** The value of a variable, and its source: "flag --kube-version", "environment", "variables:3". */
export interface Value {
  readonly value: string;
  readonly source: string;
  /** The text as it was given, if `value` is another form of it. */
  readonly given?: string;
}

export interface Resolved {
  readonly values: ReadonlyMap<VariableName, Value>;
  /** Known variables in the environment that are not used from there. */
  readonly ignored: readonly VariableName[];
  readonly problems: readonly Problem[];
}

/** KUBE_VERSION -> --kube-version */
function flagOf(name: VariableName): string {
  return `--${name.toLowerCase().replace(/_/g, '-')}`;
}

function valueOf(name: VariableName, given: string, source: string): Value {
  const value = meaningOf(name, given);
  return { value, source, ...(value === given ? {} : { given }) };
}

function overriding(raw: RawVariables): Map<VariableName, Value> {
  const values = new Map<VariableName, Value>();
  for (const name of VARIABLES) {
    const answer = raw.answers[name];
    const flag = raw.flags[name];
    const environment = raw.environment[name] ?? '';
    if (answer !== undefined) values.set(name, valueOf(name, answer, 'answer'));
    else if (flag !== undefined)
      values.set(name, valueOf(name, flag, `flag ${raw.flagNames?.[name] ?? flagOf(name)}`));
    else if (FROM_ENVIRONMENT.includes(name) && meaningOf(name, environment) !== '') {
      values.set(name, valueOf(name, environment, 'environment'));
    }
  }
  return values;
}

/** Its value is never repeated, because its meaning is unknown. */
function unknown(name: string, value: string, where: string): Problem {
  const wrong = 'is not a known variable';
  // A password in base64, wrapped onto a line of its own, reads as a name with its padding.
  if (/^=?$/.test(value) && /^(?=.*[a-z])(?=.*[A-Z])[A-Za-z0-9]{8,}$/.test(name))
    return { field: MASK, value: '', where, wrong, right: 'NAME=value, on one line' };
  return { field: name, value: value === '' ? '' : MASK, where, wrong, right: meant(name) };
}

function meant(name: string): string {
  if (/login/i.test(name)) return 'DOCKER_REGISTRY_USER and DOCKER_REGISTRY_PASSWORD_FILE';
  if (isSecretName(name)) {
    return /token/i.test(name)
      ? '--token-file FILE, a file with the token, mode 0600'
      : "DOCKER_REGISTRY_PASSWORD_FILE, the path of a file with the registry's password, mode 0600";
  }
  const known = nearest(name, VARIABLES);
  return known === undefined ? `one of ${VARIABLES.join(', ')}` : `${known}, if you meant that`;
}

/** Applies the priorities: answer, flag, environment, file; defaults are added during validation. An empty value in the environment or the file counts as not set. */
export function resolve(raw: RawVariables): Resolved {
  const values = overriding(raw);
  const problems: Problem[] = [];
  const ignored = VARIABLES.filter(
    name => (raw.environment[name] ?? '') !== '' && !FROM_ENVIRONMENT.includes(name),
  );
  if (raw.file === undefined) return { values, ignored, problems };
  const { label, text } = raw.file;
  const seen = new Map([...values].map(([name, value]) => [name, value.value] as [string, string]));
  const parsed = parseVariables(text, label, seen);
  problems.push(...parsed.problems);
  const fromFile = new Map<VariableName, Value>();
  const lines = new Map<VariableName, number>();
  for (const { name, value: given, line } of parsed.assignments) {
    const where = `${label}:${line}`;
    if (!isVariable(name)) {
      if (problems.length <= MOST_PROBLEMS) problems.push(unknown(name, given, where));
      continue;
    }
    const found = valueOf(name, given, where);
    const { value } = found;
    const before = fromFile.get(name);
    if (before !== undefined && before.value !== value) {
      problems.push({
        field: name,
        value: shownValue(name, value),
        where,
        wrong: `has another value in line ${lines.get(name) ?? 0}; a shell would use the value in this line`,
        right: 'one line for each variable',
      });
    }
    fromFile.set(name, found);
    lines.set(name, line);
  }
  const registry = (values.get('DOCKER_REGISTRY') ?? fromFile.get('DOCKER_REGISTRY'))?.value ?? '';
  for (const [name, found] of fromFile) {
    const { value } = found;
    // "$DOCKER_REGISTRY/etcd:3.4.13-0" names no image if no registry is set.
    if (registry === '' && name.endsWith('_IMAGE') && value.startsWith('/')) continue;
    if (value !== '' && !values.has(name)) values.set(name, found);
  }
  return { values, ignored, problems: limited(problems, label) };
}

/** Reads the resolved values, and collects all problems and the sources of the values. */
export class Collector {
  readonly problems: Problem[];
  readonly shown: ShownValue[] = [];
  readonly #faulty = new Set<VariableName>();

  constructor(private readonly resolved: Resolved) {
    this.problems = [...resolved.problems];
    // A variable whose line is a problem is not reported as missing, too.
    for (const { field } of this.problems) {
      const name = field.toUpperCase();
      if (isVariable(name) && !resolved.values.has(name)) this.#faulty.add(name);
    }
  }

  /** The given value, or the default. It is added to the plan, and validated unless it is empty and optional. */
  take(name: VariableName, fallback: string, check?: Validator): string {
    const resolved = this.find(name) ?? { value: fallback, source: 'default' };
    const ignored = this.resolved.ignored.includes(name);
    // Optional variables without a value are not shown.
    if (resolved.value !== '' || ignored || resolved.source !== 'default') {
      this.shown.push({
        name,
        value: shownValue(name, resolved.value),
        source: ignored ? `${resolved.source}; the environment's value is not used` : resolved.source,
      });
    }
    const fault = check?.(resolved.value);
    if (fault !== undefined) this.fault(name, resolved, fault);
    return resolved.value;
  }

  /** Like take, for an optional variable: undefined if it is not set. */
  optional(name: VariableName, check?: Validator): string | undefined {
    const value = this.take(name, '', text => (text === '' ? undefined : check?.(text)));
    return value === '' ? undefined : value;
  }

  find(name: VariableName): Value | undefined {
    return this.resolved.values.get(name);
  }

  /** Whether a variable has no problem so far: only then are its dependents validated. */
  sound(...names: readonly VariableName[]): boolean {
    return names.every(name => !this.#faulty.has(name));
  }

  /** Adds a problem with the current value of a variable; only the first one counts. */
  wrong(name: VariableName, value: string, fault: Fault): void {
    this.fault(name, { value, source: this.find(name)?.source ?? 'default' }, fault);
  }

  private fault(name: VariableName, resolved: Value, fault: Fault): void {
    if (this.#faulty.has(name)) return;
    this.#faulty.add(name);
    this.problems.push({
      field: name,
      // A message names the foreign characters of its value, which are not the cause if the value was read without them.
      value: shownValue(
        name,
        /^[ -~]+$/.test(resolved.given ?? '') ? (resolved.given ?? '') : resolved.value,
      ),
      where: resolved.source,
      wrong: fault.wrong,
      right: fault.right,
    });
  }
}
