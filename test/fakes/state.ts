/** Gives a Map or a Set copies of another one's entries. It stays the same object, because parts share it. */
export function refill<Kind extends Map<unknown, unknown> | Set<unknown>>(to: Kind, from: Kind): void {
  to.clear();
  for (const [key, value] of structuredClone(from).entries()) {
    if (to instanceof Map) to.set(key, value);
    else to.add(value);
  }
}

/** Copies the named fields, so that a change of one object does not reach the other. */
export function copyFields<Kind extends object>(
  to: Kind,
  from: Kind,
  ...names: readonly (keyof Kind)[]
): Kind {
  for (const name of names) {
    const field = to[name];
    if (field instanceof Map || field instanceof Set) refill(field, from[name] as typeof field);
    else to[name] = structuredClone(from[name]);
  }
  return to;
}
