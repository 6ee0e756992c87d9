import type * as crypto from 'node:crypto';
import { promisify } from 'node:util';

/** How many different keys a test gets before they repeat. */
const KEYS = 16;

/** node:crypto with a generateKeyPair that reuses a few keys: generating an RSA key is slow, and tests that need hundreds check other things. */
export function withPooledKeys(real: typeof crypto): typeof crypto {
  const pool: crypto.KeyPairKeyObjectResult[] = [];
  let dealt = 0;
  const deal = (type: 'rsa', asked: crypto.RSAKeyPairKeyObjectOptions) => {
    // Only the usual type and size are pooled.
    if (asked.modulusLength !== 2048) return promisify(real.generateKeyPair)(type, asked);
    const key = pool[dealt % KEYS] ?? real.generateKeyPairSync('rsa', asked);
    pool[dealt % KEYS] = key;
    dealt += 1;
    return Promise.resolve(key);
  };
  const generateKeyPair = Object.assign(() => undefined, { [promisify.custom]: deal });
  return { ...real, generateKeyPair: generateKeyPair as unknown as typeof crypto.generateKeyPair };
}
