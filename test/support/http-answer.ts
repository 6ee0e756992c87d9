/** A server's answer. A body that is not a string becomes JSON. */
export function answer(body: unknown, status = 200) {
  const text = typeof body === 'string' ? body : JSON.stringify(body);
  return { status, headers: {}, roundTripMs: 1, body: text };
}

/** Nothing listens at the address. */
export const REFUSED = { error: 'connect ECONNREFUSED' };
