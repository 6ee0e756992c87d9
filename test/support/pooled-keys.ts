import type * as crypto from 'node:crypto';
import { promisify } from 'node:util';

/** How many different keys a test gets before they repeat. */
const KEYS = 16;

/** node:crypto with a generateKeyPair that reuses a few keys: generating an RSA key is slow, and tests that need hundreds check other things. */
export function withPooledKeys(real: typeof crypto): typeof crypto {
  const pool: { publicKey: string; privateKey: string }[] = [];
  let dealt = 0;
  const options = {
    modulusLength: 2048,
    publicKeyEncoding: { type: 'pkcs1', format: 'pem' },
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
  } as const;
  const deal = (type: 'rsa', asked: crypto.RSAKeyPairKeyObjectOptions) => {
    // A key like another one has its type and size.
    if (!('privateKeyEncoding' in asked)) return promisify(real.generateKeyPair)(type, asked);
    const key = pool[dealt % KEYS] ?? real.generateKeyPairSync('rsa', options);
    pool[dealt % KEYS] = key;
    dealt += 1;
    return Promise.resolve(key);
  };
  const generateKeyPair = Object.assign(() => undefined, { [promisify.custom]: deal });
  return { ...real, generateKeyPair: generateKeyPair as unknown as typeof crypto.generateKeyPair };
}
