/** Parses JSON; undefined if it is invalid. */
export function parsed(json: string): unknown {
  try {
    return JSON.parse(json) as unknown;
  } catch {
    return undefined;
  }
}

/** The position of the error in invalid JSON, in parentheses: " (line 3)". Empty if V8 does not report it. */
export function jsonFault(json: string): string {
  try {
    return isObject(JSON.parse(json)) ? '' : ' (it needs braces around it)';
  } catch (error) {
    const text = String(error);
    const at = /unexpected end/i.test(text) ? json.length : Number(/position (\d+)/.exec(text)?.[1]);
    if (at >= json.trimEnd().length) return ' (it ends too early)';
    return Number.isNaN(at) ? '' : ` (line ${json.slice(0, at).split('\n').length})`;
  }
}

export function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The fields of an object; none for other values. */
export function object(value: unknown): Readonly<Record<string, unknown>> {
  return isObject(value) ? value : {};
}

/** A list; empty for other values. */
export function list(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** The objects in a list; other items are left out. */
export function objects(value: unknown): readonly Readonly<Record<string, unknown>>[] {
  return list(value).filter(isObject);
}

/** A text; empty for other values. */
export function text(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** The texts in a list; empty for other values. */
export function texts(value: unknown): readonly string[] {
  return list(value).filter((one): one is string => typeof one === 'string');
}

/** Parses a JSON object; undefined for any other text. */
export function parseObject(json: string): Readonly<Record<string, unknown>> | undefined {
  const value = parsed(json);
  return isObject(value) ? value : undefined;
}
